'use strict'
// What the demo and the player share for the keyboard and for screen readers: the focus, the sentence, the servers' menus and the shortcuts.

let focused = null // the browser forgets this element when the page removes it
addEventListener('focusin', e => { focused = e.target; closeMenus(e.target) })

// keepFocus gives the focus to a substitute if the page has removed or hidden the control that had it.
function keepFocus (substitute) {
  if (focused && !focused.checkVisibility({ visibilityProperty: true }) && document.hasFocus()) substitute.focus({ preventScroll: true })
}

// fill gives a box one child for each piece of HTML. A child that stays keeps its focus, and needs no new layout.
function fill (box, pieces) {
  const hadFocus = box.contains(document.activeElement)
  const old = new Map([...box.children].map(child => [child.source, child]))
  const wanted = pieces.map(html => {
    const child = old.get(html) ?? Object.assign(document.createElement('template'), { innerHTML: html }).content.firstChild
    old.delete(html)
    return Object.assign(child, { source: html })
  })
  for (const child of [...box.children]) if (!wanted.includes(child)) child.remove()
  wanted.forEach((child, i) => { if (box.children[i] !== child) box.insertBefore(child, box.children[i]) })
  if (hadFocus && !box.contains(document.activeElement)) box.querySelector('[aria-current]')?.focus()
}

// say shows a sentence. A screen reader reads each change, and also the same sentence of another line.
function say (text, bad, line) {
  if ($('said').textContent !== text || line !== say.line) $('said').textContent = text
  say.line = line
  $('said').classList.toggle('bad', !!bad)
}

// closeMenus closes the menus of the servers, except one that contains the element kept. It reports whether it has closed one.
function closeMenus (kept) {
  const menus = [...$('names').querySelectorAll('details[open]')].filter(menu => !menu.contains(kept))
  for (const menu of menus) {
    menu.open = false
    if (menu.contains(document.activeElement)) menu.firstChild.focus()
  }
  return menus.length > 0
}

// shortcut calls the action for a key, unless the element with the focus needs that key. A digit goes to a server.
function shortcut (e, actions) {
  const scrolls = e.key.startsWith('Arrow') && e.target === $('logs') && e.target.scrollWidth > e.target.clientWidth
  const presses = e.key === ' ' && e.target.closest('button, summary')
  const isOff = e.key.length === 1 && !$('letters').checked
  if (scrolls || presses || isOff || e.ctrlKey || e.altKey || e.metaKey || e.target.closest('input, select, dialog')) return
  const server = /^[1-9]$/.test(e.key) && document.querySelector(`[aria-label="Server ${e.key}"] button`)
  const action = server ? () => server.focus() : { '?': $('keys').onclick, a: () => $('key').focus(), ...actions }[e.key]
  if (action) { e.preventDefault(); action() }
}

// Speech input types letters, so the reader can turn their shortcuts off. The book uses the same setting.
$('keys').onclick = () => $('help').showModal()
$('letters').onchange = () => { try { localStorage.shortcuts = $('letters').checked } catch {} } // the browser can forbid the storage
try { $('letters').checked = localStorage.shortcuts !== 'false' } catch {}
