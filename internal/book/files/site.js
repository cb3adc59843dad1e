'use strict'
// What a page of the book can do: open the contents, search, and play a run beside the text.

const $ = id => document.getElementById(id)
const siteTop = new URL('.', document.currentScript.src)
const make = (name, fields, ...children) => { const e = Object.assign(document.createElement(name), fields); e.append(...children); return e }

// ---------------------------------------------------------------- the contents

function showContents (open) {
  document.body.classList.toggle('menu', open)
  $('menu').ariaExpanded = open
  const here = $('contents').querySelector('[aria-current]')
  if (here?.offsetTop > $('contents').clientHeight / 2) $('contents').scrollTop = here.offsetTop - 120
}
showContents(false)

// ---------------------------------------------------------------- the player

const wide = matchMedia('(min-width: 1100px)')

// showPlayer opens an address beside the text, or closes the player. The text gets another width, so
// it scrolls until the element that the reader looks at is in its old place.
function showPlayer (address, lookedAt) {
  const before = lookedAt.getBoundingClientRect().top
  $('player').querySelector('iframe')?.remove() // a new one adds no step to the browser's history
  if (address) $('player').append(make('iframe', { src: address, title: $('player').ariaLabel }))
  $('player').hidden = !address
  document.body.classList.toggle('playing', !!address)
  scrollBy(0, lookedAt.getBoundingClientRect().top - before)
}

function closePlayer () {
  const all = [...document.querySelector('main').children]
  showPlayer(null, all.find(e => e.getBoundingClientRect().top > 0) ?? all.at(-1))
}
$('close').onclick = wide.onchange = closePlayer

// ---------------------------------------------------------------- the search

let sections = null // a promise of all sections of all pages

// score says how well a section fits some words. It is 0 unless the section has all of them.
function score (section, words) {
  const [title, page, text] = section.lower ??= [section.Title, section.Page, section.Text].map(s => s.toLowerCase())
  if (!words.every(w => title.includes(w) || page.includes(w) || text.includes(w))) return 0
  const points = w => 8 * title.includes(w) + 2 * page.includes(w) + Math.min(4, text.split(w).length - 1)
  return [...words, words.join(' ')].reduce((sum, w) => sum + points(w), 0) * (section.Listed ? 2 : 1)
}

// excerpt returns the text around the first word, with the words marked.
function excerpt (text, words) {
  const pattern = new RegExp(`(${words.map(w => w.replace(/\W/g, '\\$&')).join('|')})`, 'i')
  const from = text.lastIndexOf(' ', Math.max(0, text.search(pattern) - 50)) + 1
  const to = text.indexOf(' ', from + 160)
  const cut = (from ? '… ' : '') + (to < 0 ? text.slice(from) : text.slice(from, to) + ' …')
  return cut.split(pattern).map((piece, i) => i % 2 ? make('mark', {}, piece) : piece)
}

async function search () {
  sections ??= fetch(new URL('search.json', siteTop)).then(answer => answer.json())
  const all = await sections.catch(() => { sections = null })
  const words = $('search').value.toLowerCase().split(/\s+/).filter(Boolean)
  $('found').hidden = !words.length
  if (!words.length) return
  const best = (all ?? []).map(s => [score(s, words), s]).filter(([points]) => points).sort((a, b) => b[0] - a[0]).slice(0, 20)
  const items = best.map(([, s]) =>
    make('a', { href: new URL(s.Address, siteTop) }, make('b', {}, s.Title === s.Page ? s.Page : `${s.Page} › ${s.Title}`), ...excerpt(s.Text, words)))
  if (!items.length) items.push(make('p', {}, all ? 'No page has all of these words.' : 'The index of the search did not load. The site needs a web server.'))
  $('found').replaceChildren(...items.map(item => make('li', {}, item)))
}
$('search').oninput = $('search').onfocus = search

// ---------------------------------------------------------------- mouse and keys

document.addEventListener('click', e => {
  const open = document.body.classList.contains('menu')
  if (open || e.target === $('menu')) showContents(!open)
  if (e.target !== $('search')) $('found').hidden = true
  const play = e.target.closest('a.play')
  if (!play || !wide.matches || e.ctrlKey || e.metaKey || e.shiftKey) return
  e.preventDefault()
  showPlayer(play.href, play)
})
addEventListener('keydown', e => {
  const links = $('found').hidden ? [] : [...$('found').querySelectorAll('a')]
  const step = { ArrowDown: 1, ArrowUp: -1 }[e.key]
  if (e.key === 'Escape') {
    $('found').hidden = true
    showContents(false)
  } else if (e.key === '/' && e.target !== $('search')) {
    e.preventDefault()
    $('search').focus()
  } else if (e.key === 'Enter' && e.target === $('search')) {
    links[0]?.click()
  } else if (step && links.length) {
    e.preventDefault();
    (links[links.indexOf(e.target) + step] ?? $('search')).focus()
  }
})
