'use strict'
// The demo's timeline: one row for each server, with real time running from left to right.

const size = name => parseFloat(getComputedStyle(document.body).getPropertyValue(name))

// rolesIn returns, for each server, the spans of time in which its role and term stayed the same.
function rolesIn (frames, t0, now) {
  const spans = new Map()
  for (let i = frameAt(frames, t0); i <= frameAt(frames, now); i++) {
    for (const s of frames[i].World.Servers) {
      const all = spans.get(s.ID) ?? spans.set(s.ID, []).get(s.ID)
      const last = all.at(-1)
      if (last?.state === s.State && last.term === s.Term) continue
      if (last) last.to = frames[i].World.Now
      all.push({ state: s.State, term: s.Term, from: last ? frames[i].World.Now : Math.max(t0, frames[0].World.Now), to: now })
    }
  }
  return spans
}

// cutsIn returns the connections that were cut during a span of time, or earlier and are still cut, with the time of each cut.
function cutsIn (frames, t0, now) {
  const all = []; let open = new Map()
  for (const { World: world } of frames.slice(frameAt(frames, t0), frameAt(frames, now) + 1)) {
    open = new Map(world.Cut?.map(pair => [String(pair), open.get(String(pair)) ?? { pair, at: world.Now }]))
    all.push(...open.values())
  }
  return [...new Set(all)].filter(cut => cut.at > t0 || open.get(String(cut.pair)) === cut)
}

const steps = [1000, 2000, 5000, 10000]

function drawLanes (svg, frames, t0, now) {
  const { World: world } = frames[frameAt(frames, now)]
  const width = svg.clientWidth; const clients = world.Clients ?? []
  const clientHeight = size('--client'); const serverHeight = size('--server')
  const height = clients.length * clientHeight + world.Servers.length * serverHeight
  const y = id => {
    const client = id < 0 ? -id - 1 : clients.findIndex(c => c.ID === id)
    return client < 0 ? clients.length * clientHeight + (world.Servers.findIndex(s => s.ID === id) + 0.5) * serverHeight : (client + 0.5) * clientHeight
  }
  const x = t => +((t - t0) / (now - t0) * (width - 12)).toFixed(1)
  const out = []; const above = []

  const step = steps.find(s => x(t0 + s) > 64) ?? 20000
  for (let since = -Math.floor((now - t0) / step) * step; now + since < now; since += step) {
    const t = now + since
    const label = since ? `${-since / 1000} s ago` : ''
    if (x(t) > 30 && t >= 0) out.push(`<path class="tick" d="M${x(t)} 0V${height}"/><text class="time" x="${x(t)}" y="11">${label}</text>`)
  }
  for (const id of [...clients, ...world.Servers].slice(1).map(o => o.ID)) {
    const top = y(id) - (clients.some(c => c.ID === id) ? clientHeight : serverHeight) / 2
    out.push(`<path class="tick" d="M0 ${top}H${width}"/>`)
  }

  const paths = {} // one SVG path for all lines of the same style, which is quicker to draw
  const stroke = (look, line) => { paths[look] = (paths[look] ?? '') + line }
  const lastDrawn = {}
  for (const m of messagesIn(frames, t0, now)) {
    const faint = m.Kind === 'beat' || m.Kind === 'ack'
    const link = `${m.From} ${m.To} ${m.Kind}`; const x0 = x(m.Sent)
    if (m.Kind === 'ack' || ((faint || m.Kind === 'append') && x0 - lastDrawn[link] < 8)) continue // too many to tell apart
    lastDrawn[link] = x0
    const y0 = y(m.From); const y1 = y(m.To); const x1 = x(m.Arrived || m.Sent) + (m.Arrived ? 0 : 10)
    const part = m.Arrived ? Math.min(1, (now - m.Sent) / (m.Arrived - m.Sent || 1)) : 0.4
    const ex = x0 + (x1 - x0) * part; const ey = y0 + (y1 - y0) * part
    stroke(`message ${m.Kind} ${color(m.Term)}`, `M${x0} ${y0}L${ex.toFixed(1)} ${ey.toFixed(1)}`)
    if (!m.Arrived && !faint) stroke('cross', `M${ex - 4} ${ey - 4}l8 8m0-8l-8 8`)
  }
  for (const [look, lines] of Object.entries(paths)) out.push(`<path class="${look}" d="${lines}"/>`)

  for (const [id, spans] of rolesIn(frames, t0, now)) {
    for (const s of spans) {
      const x0 = x(s.from); const x1 = Math.max(x(s.to), x0 + 1.5)
      out.push(`<path class="lane ${safe(s.state)} ${color(s.term)}" d="M${x0} ${y(id)}H${x1}"/>`)
      const text = s.state === 'follower' ? '' : s.state === 'leader' ? 'leader, term ' + s.term : stateName(s.state)
      const last = s === spans.at(-1); const fits = x0 < width - 115
      if (!text || (!last && x1 - x0 < text.length * 8)) continue
      above.push(`<text class="role ${['down', 'paused', 'starting'].includes(s.state) ? 't0' : color(s.term)}" x="${fits ? Math.max(3, x0 + 2) : width - 16}" ${fits ? '' : 'text-anchor="end"'} y="${y(id) - 13}">${safe(text)}</text>`)
    }
  }

  for (const c of clients) {
    for (const call of c.Calls ?? []) {
      const end = Math.min(call.Ended || now, now); const x0 = x(call.Began); const x1 = x(end)
      if (x1 < 0 || call.Began > now) continue
      const way = call.Server && `<path class="call" d="M${x0} ${y(c.ID)}V${y(call.Server)}M${x1} ${y(call.Server)}V${y(c.ID)}"/><circle class="call" cx="${x1}" cy="${y(call.Server)}" r="3.5"/>`
      above.push(`<path class="wait" d="M${x0} ${y(c.ID)}H${Math.max(x1, x0 + 3)}"><title>${safe(call.Text)}: ${(end - call.Began).toFixed(0)} ms</title></path>${way || ''}`)
      if (call.Attempts > 1 && x1 - x0 > 4) above.push(`<text class="role t0" text-anchor="end" x="${x0 - 5}" y="${y(c.ID) + 4}">${call.Ended ? 'waited' : 'waiting'} ${(end - call.Began).toFixed(0)} ms</text>`)
    }
  }
  // A cut joins the two rows that cannot reach each other. An old cut that still holds stays at the left edge.
  cutsIn(frames, t0, now).forEach(({ pair: [a, b], at }, i) => {
    const cx = Math.max(x(at), 8 + 12 * i); const gap = y(a) + serverHeight / 2
    above.push(`<g class="cut" stroke="var(--bad)" stroke-width="2" fill="var(--bad)"><title>${serverName(a)} and ${serverName(b)} were disconnected</title>` +
      `<path d="M${cx} ${y(a)}V${gap - 6}m-6 3l12 -6m0 6l-12 6m6 -3V${y(b)}"/><circle cx="${cx}" cy="${y(a)}" r="2.5"/><circle cx="${cx}" cy="${y(b)}" r="2.5"/></g>`)
  })
  out.push(`<path class="now" d="M${x(now)} 0V${height}"/>`, ...above)
  svg.setAttribute('height', height)
  svg.innerHTML = out.join('')
}
