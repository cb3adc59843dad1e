'use strict'
// What a lesson wants the reader to press next. The page offers that as its primary button.

const ordersIn = fields => [...(fields.get('do') ?? '').matchAll(/(\d+):([^;]*)/g)].map(m => [+m[1], m[2]])

// dueStep returns the step of a lesson that is due in frame n. It returns nothing if time must pass first,
// or if the reader has left the lesson's way. With anyServer, the same action at another server stays on the way.
function dueStep ({ Begin: begin, Way: way, Steps: steps }, { orders, frames }, n, anyServer) {
  const action = words => words?.match(/^(crash|restart|isolate|timeout) \d|^message \w+|^(heal|cut|voters)/)?.[0] ?? 'request'
  const gist = words => anyServer ? action(words).replace(/ \d$/, '') : action(words)
  const done = orders.filter(([after]) => after < n); const planned = ordersIn(fieldsOf(way))
  if (done.some(([, words], i) => gist(words) !== gist(planned[i]?.[1]))) return
  const actions = [...steps.keys()].filter(i => !steps[i].startsWith('Press Next until'))
  const i = actions[done.length - ordersIn(fieldsOf(begin)).length]
  const awaited = steps[i - 1]?.match(/the page says “(.+)”/)?.[1]
  if (!awaited || frames.slice((done.at(-1)?.[0] ?? -1) + 1, n + 1).some(f => f.Line?.Text.includes(awaited))) return steps[i]
}

// buttonFor returns the button that a step names, if the page has it, and a label that is clear without the
// button's surroundings.
function buttonFor (step) {
  const [, server, message, words] = step?.match(/^(?:At server (\d), p|Beside (“.+”), p|P)ress (?:••• and then )?(.+)\.$/) ?? []
  let place = $('orders'); let label = words
  if (server) [place, label] = [document.querySelector(`[aria-label="Server ${server}"]`), `S${server}: ${words}`]
  if (message) [place, label] = [[...$('talk').querySelectorAll('li')].find(li => li.textContent.includes(message)), words.replace(/( it)?$/, ' ' + message)]
  return [[...place?.querySelectorAll('button') ?? []].find(b => !b.hidden && b.textContent === words), label]
}

// atEveryServer returns the servers' buttons that do the action of a step, and the menus that contain them.
function atEveryServer (step) {
  const buttons = [...$('names').querySelectorAll('button')].filter(b => step?.startsWith('At server') && step.endsWith(` ${b.textContent}.`))
  return [...buttons, ...buttons.flatMap(b => b.closest('details')?.firstChild ?? [])]
}

// suggest makes one button the primary one: that of the step, or else Next, or in a solved lesson Next lesson.
// With anyServer, the reader chooses the server, so the step's action is primary at each of them.
function suggest (step, solved, anyServer) {
  const choices = anyServer && !solved ? atEveryServer(step) : []
  const [button, label] = solved || choices.length ? [] : buttonFor(step)
  const isFar = !!button && !$('orders').contains(button)
  Object.assign($('suggested'), { hidden: !isFar, textContent: label ?? '', onclick: () => button.click() })
  const single = isFar ? $('suggested') : button ?? $(solved ? 'onward' : 'next')
  const primary = choices.length ? choices : [single]
  for (const control of [...document.querySelectorAll('main .main'), ...primary]) control.classList.toggle('main', primary.includes(control))
}
