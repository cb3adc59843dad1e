'use strict'
// The sequence diagram of a run. It uses the same rows, shapes and sizes as the figures in the chapters
// (package figure). Unlike those figures, it fits the width of the window, and it ends at the moment that
// the page shows.

const pastRows = 45; const comingRows = 6; const boxNotes = 6; const letter = 7; const lineHeight = 16

// wrap breaks texts into lines, and returns them with the width of the longest.
function wrap (width, texts) {
  const lines = []
  for (const text of texts) {
    text.replace(/ (\d)/g, '\u00a0$1').split(' ').forEach((word, i) => {
      if (i && letter * (lines.at(-1).length + 1 + word.length) <= width) lines[lines.length - 1] += ' ' + word; else lines.push(word)
    })
  }
  return [lines, letter * Math.max(...lines.map(line => line.length))]
}

// rowsAround returns the latest rows up to frame n, and the messages that are in flight in that frame. A
// quiet row, such as a heartbeat, is included only in its own frame, and only while playback is paused.
// Consecutive notes in a server's column are merged into one box.
function rowsAround (frames, rows, n, moves) {
  const now = frames[n].World.Now; const past = []; const coming = []
  const end = rows.findLastIndex(r => r.Frame <= n && !(r.Message?.Arrived > frames.at(-1).World.Now)) + 1
  const line = row => frames[row.Frame].Line?.Statement
  for (let i = end - 1; i >= 0 && past.length < pastRows; i--) {
    const row = rows[i]; const next = past[0]
    if (row.Notes && next?.Notes && row.Column === next.Column && !(row.Column < 0) && line(row) === line(next) && next.Notes.length < boxNotes) past[0] = { ...next, Notes: [...row.Notes, ...next.Notes] }
    else if (!row.Quiet || (row.Frame === n && !moves)) past.unshift(row)
  }
  for (let i = end; i < rows.length && coming.length < comingRows && frames[rows[i].Frame].World.Now < now + frames.slowest; i++) {
    if (rows[i].Message && !rows[i].Quiet && (rows[i].SentIn ?? 0) <= n) coming.push(rows[i])
  }
  return [past, coming]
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
  const arrows = []; const words = []
  const heights = [] // [frame, y]: where each row has ended
  let y = 0

  // part is the fraction of its path that the message has travelled, or null if it has arrived or is
  // lost.
  function arrow ({ Message: m, SentIn: sentIn = 0 }, part) {
    if (!columns.includes(m.From) || !columns.includes(m.To)) return
    const from = x(m.From); const to = x(m.To); const way = to < from ? -1 : 1; const far = way * (to - from)
    const [lines, wide] = wrap(Math.max(far - 24, 160), [m.Text])
    const middle = inside(from + way * Math.max(far / 2 + 4, wide / 2 + 16), wide)
    const left = heights.findLast(([frame]) => frame <= sentIn)?.[1] ?? 0
    const top = y + 6; const level = top + lines.length * lineHeight + 8
    y = level + 6
    const lost = part === null && !m.Arrived
    const end = part === null ? to - way * (lost ? 30 : 6) : from + way * (28 + Math.max(0, far - 44) * part)
    const tip = lost ? `<path class="lost" d="M${end - 6} ${level - 6}l12 12m0-12l-12 12"/>` : `<path class="tip" d="M${end} ${level}l${-way * 9} -4.5v9z"/>`
    const ahead = part === null ? '' : `<path class="ahead" d="M${end} ${level}H${to}"/>`
    arrows.push(`<g class="${color(m.Term)}"><path class="message" d="M${from} ${left}q${way * 10} 0 ${way * 10} 8V${level - 8}q0 8 ${way * 8} 8H${end - way * 2}"/>${tip}${ahead}</g>`)
    const takesOrders = part !== null && m.ID && m.Arrived
    words.push(`<g class="${part === null ? 'arrived' : 'coming'}" ${takesOrders ? `data-message="${m.ID}"` : ''}>${lines.map((line, i) => text(middle, top + (i + 1) * lineHeight, 'says', line)).join('')}</g>`)
  }

  function note ({ Frame: frame, Column: column, Notes: notes }) {
    if (column && !columns.includes(column)) return
    const server = serverIn(frame, column)
    const [lines, longest] = wrap(column ? 170 : width - 60, notes)
    const wide = longest + longest / 12 + 16 // the letters are bold
    const middle = inside(x(column), wide); const top = y + 10
    y = top + lines.length * lineHeight + 8
    words.push(`<g class="note ${color(server?.State === 'down' ? 0 : server?.Term)}"><rect class="box" x="${middle - wide / 2}" y="${top}" width="${wide}" height="${y - top}" rx="7"/>` +
      lines.map((line, i) => text(middle, top + (i + 1) * lineHeight, 'in', line)).join('') + '</g>')
  }

  const [past, coming] = rowsAround(frames, rows, n, moves)
  for (const row of past) {
    if (row.Message) arrow(row, null); else note(row)
    heights.push([row.Frame, y])
  }
  const nowAt = y += 14
  for (const [a, b] of world.Cut ?? []) {
    const gap = (x(a) + x(columns[columns.indexOf(a) + 1])) / 2
    y += 13
    arrows.push(`<g class="cut"><title>${serverName(a)} and ${serverName(b)} cannot reach each other</title><path d="M${x(a)} ${y}H${gap - 5}m-3 5l6 -10m4 10l6 -10m-3 5H${x(b)}"/></g>`)
  }
  for (const row of coming) {
    const { Sent: sent, Arrived: arrives } = row.Message
    arrow(row, arrives > sent ? Math.min(1, Math.max(0, (now - sent) / (arrives - sent))) : 0)
  }
  const height = Math.max(y + 44, svg.parentNode.clientHeight)

  // A lane's colour is the term, and its thickness is the role.
  const lanes = columns.map(column => {
    const look = frame => { const s = serverIn(frame, column); return s ? `${s.State} ${color(s.Term)}` : 't0' }
    const parts = []
    for (const [frame, from] of [[Math.max(0, (past[0]?.Frame ?? n) - 1), 0], ...heights, [n, nowAt]]) if (parts.at(-1)?.[0] !== look(frame)) parts.push([look(frame), from])
    return parts.map(([look, from], i) => `<path class="lane ${look}" d="M${x(column)} ${from}V${parts[i + 1]?.[1] ?? height}"/>`).join('')
  })
  const timers = world.Servers.filter(s => s.Timeout).map(s =>
    text(x(s.ID), height - 22, 'says soft', width / columns.length < 100 ? 'timer' : 'election timer') + text(x(s.ID), height - 8, 'says soft', `${Math.max(0, s.Timeout - now).toFixed(0)} ms`))
  svg.setAttribute('height', height)
  svg.innerHTML = [...lanes, `<path class="now" d="M0 ${nowAt}H${width}"/>`, ...arrows, text(6, nowAt - 4, 'says soft left', 'now'), ...words, ...timers].join('')
  svg.parentNode.scrollTop = height
}
