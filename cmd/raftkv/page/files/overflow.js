'use strict'
// Signs for log entries that are scrolled out of view. Without them, a short log beside long ones would look empty.

// An entry can lose this many pixels of its frame and still be read.
const harmlessClipping = 4

/**
 * markHiddenEntries gives each log the class more-left or more-right if it continues beyond that edge of the panel.
 * It measures all logs before it changes any, so that the browser lays out the page only once.
 * @param {HTMLElement} panel
 */
function markHiddenEntries (panel) {
  const rightEdge = panel.getBoundingClientRect().right
  const logs = [...panel.querySelectorAll('tbody')].flatMap(log => {
    const name = log.querySelector('th')
    const entries = log.querySelectorAll('.entry')
    if (!name || !entries.length) return []
    const leftEdge = name.getBoundingClientRect().right // the entries scroll behind the server's name
    return {
      log,
      hiddenLeft: leftEdge - entries[0].getBoundingClientRect().left,
      hiddenRight: entries[entries.length - 1].getBoundingClientRect().right - rightEdge
    }
  })
  for (const { log, hiddenLeft, hiddenRight } of logs) {
    log.classList.toggle('more-left', hiddenLeft > harmlessClipping)
    log.classList.toggle('more-right', hiddenRight > harmlessClipping)
  }
}

/**
 * watchHiddenEntries keeps the signs correct between drawings. The focus matters because it expands long entries.
 * @param {HTMLElement} panel
 */
function watchHiddenEntries (panel) {
  const update = () => markHiddenEntries(panel)
  for (const event of ['scroll', 'focus', 'blur']) panel.addEventListener(event, update)
  addEventListener('resize', update)
}
