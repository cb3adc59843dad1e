'use strict'
// The sequence diagram of a run. It uses the same rows, shapes and sizes as the figures in the chapters
// (package figure). Unlike those figures, it fits the width of the window, and it ends at the moment that
// the page shows.

const pastRows = 45; const comingRows = 6; const boxNotes = 6; const letter = 7; const lineHeight = 16

// fillLines puts as many words on each line as fit.
function fillLines (width, text) {
  const lines = []
  text.replace(/ (\d)/g, '\u00a0$1').split(' ').forEach((word, i) => {
    if (i && letter * (lines.at(-1).length + 1 + word.length) <= width) lines[lines.length - 1] += ' ' + word; else lines.push(word)
  })
  return lines
}

// wrap breaks texts into lines, and returns them with the width of the longest. If that takes no extra line,
// it breaks a text after its colon or before its parenthesis.
function wrap (width, texts) {
  const lines = texts.flatMap(text => {
    const best = fillLines(width, text)
    const two = best.length > 1 && text.match(/^(.*?(?::| (?=\())) ?(.+)$/)?.slice(1).flatMap(part => fillLines(width, part.trim()))
    return two && two.length <= best.length ? two : best
  })
  return [lines, letter * Math.max(...lines.map(line => line.length))]
}

// rowsAround returns the latest rows up to frame n, and the messages that are in flight in that frame. A
// quiet row, such as a heartbeat, is included only in its own frame, and only while playback is paused.
// Consecutive notes in a server's column are merged into one box, unless a message leaves between them.
function rowsAround (frames, rows, n, moves) {
  const now = frames[n].World.Now; const past = []; const coming = []
  const end = rows.findLastIndex(r => r.Frame <= n && !(r.Message?.Arrived > frames.at(-1).World.Now)) + 1
  const line = row => frames[row.Frame].Line?.Statement
  for (let i = end; i < rows.length && coming.length < comingRows && frames[rows[i].Frame].World.Now < now + frames.slowest; i++) {
    if (rows[i].Message && !rows[i].Quiet && (rows[i].SentIn ?? 0) <= n) coming.push(rows[i])
  }
  const sendsBetween = (a, b) => [...past, ...coming].some(r => r.Message && a.Frame <= r.SentIn && r.SentIn < b.Frame)
  for (let i = end - 1; i >= 0 && past.length < pastRows; i--) {
    const row = rows[i]; const next = past[0]
    if (row.Notes && next?.Notes && row.Column === next.Column && row.Decision === next.Decision && !(row.Column < 0) && line(row) === line(next) && next.Notes.length < boxNotes && !sendsBetween(row, next)) past[0] = { ...next, Notes: [...row.Notes, ...next.Notes] }
    else if (!row.Quiet || (row.Frame === n && !moves)) past.unshift(row)
  }
  return [past, coming]
}

// railsOf gives each message a line of its own beside its sender's lane, as rails.go of package figure does.
// If a lane has very many, they move closer together, so that they take at most this much room.
function railsOf (rows, x, room) {
  const rails = []
  const beside = (row, column, way) => rails.filter(r => r.column === column && r.way === way && r.after < row && row <= r.row)
  for (let i = rows.length - 1; i >= 0; i--) {
    const { Message: m, SentIn: sentIn = 0 } = rows[i]
    if (!m) continue
    const after = rows.findLastIndex((r, j) => j < i && r.Frame <= sentIn && !(r.Message?.From === m.From && (r.SentIn ?? 0) === sentIn))
    const rail = { column: m.From, way: x(m.To) < x(m.From) ? -1 : 1, after, row: i, number: 0 }
    while (beside(i, m.From, rail.way).some(r => r.number === rail.number)) rail.number++
    rails[i] = rail
  }
  const gap = Math.min(9, Math.max(room - 20, 9) / Math.max(1, ...rails.flatMap(r => r.number)))
  rails.forEach(r => { r.offset = 20 + gap * r.number })
  return [rails, (row, column, way) => Math.max(0, ...beside(row, column, way).map(r => r.offset))]
}

// drawSequence draws a column for each client and server. Time runs down. rows are those of package figure.
function drawSequence (svg, frames, rows, now, moves) {
  const n = frameAt(frames, now); const { World: world } = frames[n]
  const columns = [...(world.Clients ?? []).map((c, i) => c.Column ?? -1 - i), ...world.Servers.map(s => s.ID)]
  const width = svg.clientWidth
  const x = column => column ? Math.round((columns.indexOf(column) + 0.5) * width / columns.length) : width / 2
  const inside = (middle, wide) => Math.min(Math.max(middle, wide / 2 + 6), width - wide / 2 - 6)
  const serverIn = (frame, id) => frames[frame].World.Servers.find(s => s.ID === id)
  const text = (x, y, look, words) => `<text x="${x}" y="${y}" class="${look}">${safe(words)}</text>`
  const name = column => column > 0 ? serverName(column) : clientName(world.Clients[columns.indexOf(column)])
  const boxes = []; const arrows = []; const words = []
  let gaps = '' // a path that hides the lines behind the messages' labels
  const heights = [] // [frame, y]: where each row has ended
  const hasColumns = ({ Message: m, Column: column }) => m ? columns.includes(m.From) && columns.includes(m.To) : !column || columns.includes(column)
  const [past, coming] = rowsAround(frames, rows, n, moves).map(some => some.filter(hasColumns))
  const [rails, railsWidth] = railsOf([...past, ...coming], x, width / columns.length - 40)
  let y = 0

  // labelRoom returns the longest stretch of an arrow that no rail crosses: its distance from the sender, and its length.
  function labelRoom (row, m, way) {
    const far = column => way * (x(column) - x(m.From))
    let near = railsWidth(row, m.From, way) + 6; let best = [near, 0]
    for (const column of columns.filter(c => far(c) > 0 && far(c) <= far(m.To)).sort((a, b) => far(a) - far(b))) {
      const before = railsWidth(row, column, -way); const after = railsWidth(row, column, way)
      const room = far(column) - before - 6 - near
      if (room > best[1]) best = [near, room]
      if (before || after) near = far(column) + after + 6
    }
    return best
  }

  // part is the fraction of its path that the message has travelled, or null if it has arrived or is
  // lost.
  function arrow (row, { Message: m }, part) {
    const { way, offset, after } = rails[row]
    const from = x(m.From); const to = x(m.To); const far = way * (to - from)
    const [near, room] = labelRoom(row, m, way)
    let [lines, wide] = wrap(Math.max(room, 120), [m.Text])
    if (lines.length > 3) [lines, wide] = wrap(Math.max(room, 160), [m.Text])
    const middle = inside(from + way * (near + Math.max(room, wide) / 2), wide)
    const left = (heights[Math.min(after, past.length - 1)]?.[1] ?? 0) + 4
    const lost = part === null && !m.Arrived
    const top = y + 2; const level = top + lines.length * lineHeight + (lost ? 11 : 7)
    y = level + 6
    gaps += `M${middle - wide / 2 + 4} ${top + 5}h${wide - 8}V${level - (lost ? 8 : 6)}h${8 - wide}z`
    const end = part === null ? to - way * (lost ? 30 : 6) : from + way * (offset + 18 + Math.max(0, far - offset - 34) * part)
    const tip = lost ? `<path class="lost" d="M${end - 6} ${level - 6}l12 12m0-12l-12 12"/>` : `<path class="tip" d="M${end} ${level}l${-way * 9} -4.5v9z"/>`
    const ahead = part === null ? '' : `<path class="ahead" d="M${end} ${level}H${to}"/>`
    const start = after < 0 && past.length // it was sent before the first row
      ? `<path class="message" d="M${from + way * offset} 0`
      : `<circle class="sent" cx="${from}" cy="${left}" r="3.5"/><path class="message" d="M${from} ${left}h${way * (offset - 8)}q${way * 8} 0 ${way * 8} 8`
    arrows.push(`<g class="${color(m.Term)}">${start}V${level - 8}q0 8 ${way * 8} 8H${end - way * 2}"/>${tip}${ahead}</g>`)
    const takesOrders = part !== null && m.ID && m.Arrived
    const about = `${name(m.From)} to ${name(m.To)}: “${safe(m.Text)}”${lost ? ', lost' : part === null ? '' : ', in flight'}`
    const role = takesOrders || m.Fields ? 'role="button" tabindex="-1"' : 'role="img"'
    words.push(`<g class="${part === null ? 'arrived' : 'coming'}" ${role} aria-label="${about}" ${takesOrders ? `data-message="${m.ID}"` : ''} ${m.Fields ? `data-fields="${safe(m.Fields)}"` : ''}>${lines.map((line, i) => text(middle, top + (i + 1) * lineHeight, 'says', line)).join('')}</g>`)
  }

  function note (row, { Frame: frame, Column: column, Notes: notes, Decision: decision }) {
    const server = serverIn(frame, column)
    const [lines, longest] = wrap(!column ? width - 60 : decision ? 190 : 170, notes)
    const wide = longest + longest / 8 + 16 // the letters are bold
    const fitsBeside = wide <= width / columns.length - 10 // a box that touched the next lane would seem to belong there too
    const aside = fitsBeside ? Math.sign(railsWidth(row, column, -1)) - Math.sign(railsWidth(row, column, 1)) : 0 // away from the rails
    const middle = inside(x(column) + aside * (wide / 2 - 6), wide); const top = y + 10
    const look = decision ? 't0 decision' : color(server?.State === 'down' ? 0 : server?.Term)
    y = top + lines.length * lineHeight + 8
    boxes.push(`<rect class="box ${look}" x="${middle - wide / 2}" y="${top}" width="${wide}" height="${y - top}" rx="7"/>`)
    words.push(`<g class="note ${look}" role="img" aria-label="${column ? name(column) + ': ' : ''}${safe(notes.join('; '))}">${lines.map((line, i) => text(middle, top + (i + 1) * lineHeight, 'in says', line)).join('')}</g>`)
  }

  for (const [i, row] of past.entries()) {
    if (row.Message) arrow(i, row, null); else note(i, row)
    heights.push([row.Frame, y])
  }
  const nowAt = y += 14
  for (const [a, b] of world.Cut ?? []) {
    const gap = (x(a) + x(columns[columns.indexOf(a) + 1])) / 2
    y += 13
    arrows.push(`<g class="cut" role="img"><title>${serverName(a)} and ${serverName(b)} cannot reach each other</title><path d="M${x(a)} ${y}H${gap - 5}m-3 5l6 -10m4 10l6 -10m-3 5H${x(b)}"/></g>`)
  }
  for (const [i, row] of coming.entries()) {
    const { Sent: sent, Arrived: arrives } = row.Message
    arrow(past.length + i, row, arrives > sent ? Math.min(1, Math.max(0, (now - sent) / (arrives - sent))) : 0)
  }
  const height = Math.max(y + 44, svg.parentNode.clientHeight)

  // A lane's colour is the term, and its thickness is the role.
  const lanes = columns.map(column => {
    const look = frame => { const s = serverIn(frame, column); return s ? `${s.State} ${color(s.Term)}` : 't0' }
    const parts = []
    for (const [frame, from] of [[Math.max(0, (past[0]?.Frame ?? n) - 1), 0], ...heights, [n, nowAt]]) if (parts.at(-1)?.[0] !== look(frame)) parts.push([look(frame), from])
    return parts.map(([look, from], i) => `<path class="lane ${look}" d="M${x(column)} ${from}V${parts[i + 1]?.[1] ?? height}"/>`).join('')
  })
  const timers = world.Servers.filter(s => s.Timeout).map(s => {
    const left = `${Math.max(0, s.Timeout - now).toFixed(0)} ms`; const title = width / columns.length < 100 ? 'timer' : 'election timer'
    return `<g role="img" aria-label="${name(s.ID)}: election timer ${left}">${text(x(s.ID), height - 22, 'says soft', title)}${text(x(s.ID), height - 8, 'says soft', left)}</g>`
  })
  svg.setAttribute('height', height)
  svg.innerHTML = [...lanes, `<path class="now" d="M0 ${nowAt}H${width}"/>`, ...arrows, `<path class="gaps" d="${gaps}"/>`, ...boxes, text(6, nowAt - 4, 'says soft left', 'now'), ...words, ...timers].join('')
  svg.parentNode.scrollTop = nowAt - Math.min(110, svg.parentNode.clientHeight / 2) // as far down as it goes, while the latest event stays in view
}
