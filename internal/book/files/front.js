'use strict'
// The first page plays a recorded election. It only draws: all states, messages and sentences come from
// election.json, which has frames of package page.

// The README had this address, so a link can name one of its sections. So had the page of raftlab explore,
// whose links have fields such as lesson=1.
function forwardOldLink () {
  if (location.hash.includes('=')) location.replace($('try').href + location.hash)
  else if (location.hash && !$(location.hash.slice(1))) location.replace($('Readme').href + location.hash)
}
forwardOldLink()
addEventListener('hashchange', forwardOldLink)

// How many milliseconds the reader sees for one of the run: while a message of an election travels,
// while only heartbeats travel, and while the servers wait. And how long the run stops for a sentence.
const slowdown = { voting: 260, beating: 70, waiting: 18 }
const readingTime = 2200
const labels = { vote: 'RequestVote', yes: 'granted', no: 'refused' }

// script prepares frames for playing. Each step begins at a time of the reader, and stops for a while if it has news.
function script (frames) {
  const messages = frames.flatMap(f => f.World.Messages ?? []).filter(m => m.Arrived)
  const steps = []
  let time = 0
  let sentence = 'There is no leader yet. Each ring is an election timeout that runs out.'
  frames.forEach(({ World: world, Line: line }, i) => {
    const until = frames[i + 1]?.World.Now ?? world.Now
    const flying = messages.filter(m => m.Sent <= world.Now && m.Arrived > world.Now)
    const pace = flying.some(m => labels[m.Kind]) ? slowdown.voting : flying.length ? slowdown.beating : slowdown.waiting
    const isNews = i > 0 && !!line?.Turn
    if (isNews) sentence = line.Text.replace(/^.*”\. /, '') // the picture shows the message that it quotes
    const stop = isNews || i === frames.length - 1 ? readingTime : 0
    const timerSince = world.Servers.map((s, n) => s.Timeout === steps.at(-1)?.world.Servers[n].Timeout ? steps.at(-1)?.timerSince[n] : world.Now)
    steps.push({ world, flying, sentence, timerSince, until, pace, begins: time, moves: time + stop, turn: line?.Turn })
    time += stop + (until - world.Now) * pace
  })
  return { steps, length: time }
}

// picture returns the SVG of a step, at a time of the run.
function picture ({ world, flying, timerSince }, now) {
  const place = id => {
    const angle = 2 * Math.PI * (id - 1) / world.Servers.length
    return [220 + 162 * Math.sin(angle), 177 - 120 * Math.cos(angle)]
  }
  const colour = term => 't' + (term && (term - 1) % 3 + 1)
  const wires = world.Servers.flatMap(a => world.Servers.filter(b => a.ID < b.ID).map(b => `<path class="wire" d="M${place(a.ID)}L${place(b.ID)}"/>`))
  const messages = flying.filter(m => now > m.Sent).map(m => {
    const [from, to] = [place(m.From), place(m.To)]
    const rim = 42 / Math.hypot(to[0] - from[0], to[1] - from[1]) // it travels from the rim of a server to that of another
    const part = rim + (1 - 2 * rim) * (now - m.Sent) / (m.Arrived - m.Sent)
    const wide = 14 + 7 * labels[m.Kind]?.length
    const shape = labels[m.Kind] ? `<rect x="${-wide / 2}" y="-10" width="${wide}" height="20" rx="10"/><text y="4">${labels[m.Kind]}</text>` : '<circle r="5"/>'
    return `<g class="message ${m.Kind} ${colour(m.Term)}" transform="translate(${from.map((v, i) => v + (to[i] - v) * part)})">${shape}</g>`
  })
  const servers = world.Servers.map((s, n) => {
    const [x, y] = place(s.ID)
    const left = s.Timeout > now && s.State !== 'leader' ? (s.Timeout - now) / (s.Timeout - timerSince[n]) : 0
    return `<g class="server ${s.State} ${colour(s.Term)}" transform="translate(${x} ${y})">
      <circle class="timer" r="34" pathLength="1" stroke-dasharray="${left} 1" transform="rotate(-90)"/><circle class="body" r="29"/>
      <text class="name" y="1">S${s.ID}</text><text class="term" y="15">${s.State === 'down' ? '' : 'term ' + s.Term}</text>
      <text class="role" y="${y < 177 ? -42 : 51}">${s.State === 'down' ? 'crashed' : s.State}</text></g>`
  })
  return [...wires, ...servers, ...messages].join('')
}

function playElection (frames) {
  const { steps, length } = script(frames)
  const sentences = [...new Set(steps.map(s => s.sentence))].map(text => make('span', {}, text))
  $('Sentence').replaceChildren(...sentences)
  const calm = matchMedia('(prefers-reduced-motion: reduce)')
  let time = calm.matches ? steps.find(s => s.turn === 'leader').begins : 0
  let request = 0 // for the next animation frame; 0 while the run is paused

  function draw () {
    const step = steps.findLast(s => s.begins <= time)
    $('Election').querySelector('svg').innerHTML = picture(step, step.world.Now + Math.max(0, time - step.moves) / step.pace)
    for (const s of sentences) s.classList.toggle('now', s.textContent === step.sentence)
  }
  function advance (before) {
    request = requestAnimationFrame(now => {
      time = (time + Math.min(now - (before ?? now), 250)) % length // a hidden tab goes on where it was
      draw()
      advance(now)
    })
  }
  function setPlaying (plays) {
    cancelAnimationFrame(request)
    request = 0
    if (plays) advance()
    $('Pause').textContent = plays ? 'Pause' : 'Play'
  }
  $('Pause').onclick = () => setPlaying(!request)
  calm.onchange = () => calm.matches && setPlaying(false)
  $('Pause').hidden = false
  draw()
  setPlaying(!calm.matches)
}

if ($('Election')) {
  fetch('election.json').then(answer => answer.json())
    .then(playElection, () => { $('Sentence').textContent = 'The election did not load. The site needs a web server.' })
}
