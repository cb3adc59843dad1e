// The criteria of WCAG 2.1 that a script can check on the page as it is. The value is a list of the faults.
(() => {
  const faults = new Set()
  const fault = (criterion, e, what) => faults.add(`${criterion}: <${e.localName} id="${e.id}" class="${e.getAttribute('class') ?? ''}"> ${what}`)
  const all = selector => [...document.querySelectorAll(selector)].filter(e => e.checkVisibility({ visibilityProperty: true }))
  const style = getComputedStyle

  const canvas = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true })
  const painted = new Map()
  // paint returns the colour of some layers, each [colour, opacity], with the lowest first.
  function paint (layers) {
    if (!painted.has(String(layers))) {
      for (const [colour, opacity = 1] of [['white'], ...layers]) Object.assign(canvas, { fillStyle: colour, globalAlpha: opacity }).fillRect(0, 0, 1, 1)
      painted.set(String(layers), [...canvas.getImageData(0, 0, 1, 1).data].slice(0, 3))
    }
    return painted.get(String(layers))
  }
  const luminance = rgb => rgb.map(v => v / 255).map(v => v <= 0.03928 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)
    .reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0.05)
  const opacity = e => e ? style(e).opacity * opacity(e.parentElement) : 1
  const paper = document.querySelector('svg > .sheet')
  const page = paper ? style(paper).fill : matchMedia('(prefers-color-scheme: dark)').matches ? '#121212' : 'white'
  const behind = e => e ? [...behind(e.parentElement), [style(e).backgroundColor, opacity(e)]] : [[page]]
  function shapesBehind (text) {
    const { x, y, width, height } = text.getBoundingClientRect()
    const covers = box => box.left < x + width / 2 && x + width / 2 < box.right && box.top < y + height / 2 && y + height / 2 < box.bottom
    const shapes = [...text.closest('#Election g, svg').querySelectorAll('rect, circle:not(.sent, .call)')].filter(s => style(s).fill !== 'none' && covers(s.getBoundingClientRect()))
    return shapes.map(s => [style(s).fill, style(s).fillOpacity])
  }
  function contrast (criterion, least, e, colour, layers) {
    const ratio = luminance(paint([...layers, [colour, opacity(e)]])) / luminance(paint(layers))
    if (Math.max(ratio, 1 / ratio) < least) fault(criterion, e, `has a contrast of ${Math.max(ratio, 1 / ratio).toFixed(2)}`)
  }
  const isActive = e => !e.closest(':disabled, [aria-disabled=true]')

  for (const e of all(':not(title, style, option, optgroup)').filter(isActive)) {
    if (![...e.childNodes].some(n => n.nodeType === Node.TEXT_NODE && n.data.trim()) || style(e).fontSize === '0px') continue
    if (e instanceof SVGElement) contrast('1.4.3', 4.5, e, style(e).fill, [...behind(e), ...shapesBehind(e)])
    else contrast('1.4.3', 4.5, e, style(e).color, behind(e))
  }
  for (const e of all('[placeholder]')) contrast('1.4.3', 4.5, e, style(e, '::placeholder').color, behind(e))
  for (const e of all('select, input:not([type=checkbox], [type=range]), .entry').filter(isActive)) contrast('1.4.11', 3, e, style(e).borderTopColor, behind(e.parentElement))
  for (const e of all('svg :is(.lane, path.message, .ahead, .lost, .wait, .now, .timer, .body)')) contrast('1.4.11', 3, e, style(e).stroke, behind(e))
  if (paper) return [...faults]

  for (const e of all('img:not([alt]), img[alt=""], svg:not([aria-label])')) fault('1.1.1', e, 'has no text')
  for (const e of all('div.entry:not(.gone)')) if (!/term \d/.test(e.innerText)) fault('1.4.1', e, 'shows its term only by colour')
  if (document.documentElement.scrollWidth > innerWidth) fault('1.4.10', document.documentElement, `is ${document.documentElement.scrollWidth} pixels wide`)
  for (const e of all('body *')) {
    const scrolls = (/auto|scroll/.test(style(e).overflowX) && e.scrollWidth > e.clientWidth) || (/auto|scroll/.test(style(e).overflowY) && e.scrollHeight > e.clientHeight)
    if (scrolls && !e.matches('[tabindex="0"]') && !e.querySelector('a, button')) fault('2.1.1', e, 'scrolls, but cannot get the focus')
  }
  if (!document.title) fault('2.4.2', document.documentElement, 'has no title')
  for (const e of all('[tabindex]')) if (e.tabIndex > 0) fault('2.4.3', e, 'leaves the order of the page')
  for (const e of all('button[aria-label], a[aria-label]')) if (!e.ariaLabel.includes(e.innerText)) fault('2.5.3', e, 'has a name without its words')
  if (document.documentElement.lang !== 'en') fault('3.1.1', document.documentElement, 'has no language')
  const ids = new Set()
  for (const e of document.querySelectorAll('[id]')) if (ids.size === ids.add(e.id).size) fault('4.1.1', e, 'shares its id')

  // The reader's own style sheet can add this much space, and no text must be cut off then.
  const spacing = new CSSStyleSheet()
  spacing.replaceSync('* { line-height: 1.5 !important; letter-spacing: .12em !important; word-spacing: .16em !important } p { margin-bottom: 2em !important }')
  document.adoptedStyleSheets = [spacing]
  const focused = document.activeElement
  if (!document.querySelector('#names details[open]')) document.getElementById('logs')?.focus({ preventScroll: true }) // which shows long entries whole
  for (const e of all('body :not(svg, svg *, input, select, progress)')) {
    const isCut = (style(e).overflowX === 'hidden' && e.scrollWidth > e.clientWidth + 1) || (style(e).overflowY === 'hidden' && e.scrollHeight > e.clientHeight + 3)
    if (isCut && style(e).clipPath === 'none') fault('1.4.12', e, 'cuts off its text')
  }
  document.adoptedStyleSheets = []
  if (focused === document.body) document.activeElement.blur(); else focused.focus({ preventScroll: true })
  return [...faults]
})()
