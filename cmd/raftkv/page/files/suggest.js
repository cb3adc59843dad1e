'use strict'
// What a lesson wants the reader to press next. The page offers that as its primary button.

const ordersIn = fields => [...(fields.get('do') ?? '').matchAll(/(\d+):([^;]*)/g)].map(m => [+m[1], m[2]])

// dueOrder returns the order of a lesson's way that is due in frame n. It returns nothing if time must pass first,
// or if the reader has left the way. With anyServer, the same action at another server stays on the way.
function dueOrder ({ Begin: begin, Way: way, Steps: steps }, { orders, awaited }, n, anyServer) {
  const action = words => words?.match(/^(crash|restart|isolate|timeout) \d|^message \w+|^(heal|cut|voters)/)?.[0] ?? 'request'
  const gist = words => anyServer ? action(words).replace(/ \d$/, '') : action(words)
  const done = orders.filter(([after]) => after < n); const planned = ordersIn(fieldsOf(way))
  if (done.some(([, words], i) => gist(words) !== gist(planned[i]?.[1]))) return
  const i = [...steps.keys()].filter(i => !awaited[i])[done.length - ordersIn(fieldsOf(begin)).length]
  if (i === undefined) return
  if (!awaited[i - 1] || awaited[i - 1].some(frame => frame > (done.at(-1)?.[0] ?? -1) && frame <= n)) return planned[done.length][1]
}

// buttonFor returns the button that gives an order, if the page has it. The only message that a lesson
// drops is the response to a client.
function buttonFor (words) {
  const to = words.match(/^[ABC] (\w+) .*( to \d)$/)
  if (to) words = (to[1] === 'get' ? 'read' : 'send') + to[2]
  if (words.startsWith('message ')) return $('talk').querySelector('[data-kind=answer] ~ [data-order^="message lose"]')
  if (words.startsWith('voters ')) return $('members').querySelector('button')
  return /^([ABC]|submit) /.test(words) ? $('ask').querySelector('button') : document.querySelector(`[data-order="${words}"]:not([hidden])`)
}

// labelOf returns a label for a button that is clear without the button's surroundings.
function labelOf (button) {
  const server = button.closest('[data-server]')?.dataset.server
  return server ? `S${server}: ${button.textContent}` : `${button.textContent} the response`
}

// atEveryServer returns the servers' buttons that give an order or the same order at another server, and the
// menus that contain them.
function atEveryServer (words) {
  const own = buttonFor(words)?.dataset.order ?? words
  const action = order => order.replace(/^cut \d/, 'cut').replace(/ \d$/, '')
  const buttons = [...$('names').querySelectorAll('[data-order]')].filter(b => action(b.dataset.order) === action(own))
  return [...buttons, ...buttons.flatMap(b => b.closest('details')?.firstChild ?? [])]
}

// suggest makes one button the primary one: that of the order, or else Next. Once a lesson is over, it is the button
// with the id exit.
// With anyServer, the reader chooses the server, so the order's action is primary at each of them.
function suggest (words, exit, anyServer) {
  const choices = words && anyServer && !exit ? atEveryServer(words) : []
  const button = !words || exit || choices.length ? null : buttonFor(words)
  const isFar = !!button && !$('orders').contains(button)
  Object.assign($('suggested'), { hidden: !isFar, textContent: isFar ? labelOf(button) : '', onclick: () => button.click() })
  const single = isFar ? $('suggested') : button ?? $(exit || 'next')
  const primary = choices.length ? choices : [single]
  for (const control of [...document.querySelectorAll('main .main'), ...primary]) control.classList.toggle('main', primary.includes(control))
}
