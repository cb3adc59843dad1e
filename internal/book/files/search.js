'use strict'
// Which sections fit a query, and in which order. Nothing here touches the page; site.js shows the hits.
// search.go says what a section has.

// endings are the forms that count as one word: what a word ends with, and what can stand there instead.
const endings = [
  [/(?<=...)(abilit(y|ies)|ables?)$/, '(?:ability|abilities|ables?)'],
  [/(?<=....)(ency|ence|ent)s?$/, '(?:ency|ences?|ents?)'],
  [/(?<=.[^aeiou])(y|ies?)$/, '(?:y|ies?)'],
  [/(?<=ch|sh|ss|x)(es?)?$/, '(?:es?)?'],
  [/(?<=..[^su])s?$/, 's?'],
  [/$/, '']
]

// wordPattern matches a word in each of its forms. A hyphen or a space can stand anywhere in the word,
// so "prevote" finds "pre-vote". If the word is not finished, any letters can follow.
function wordPattern (word, isFinished) {
  const [ending, forms] = isFinished ? endings.find(([ending]) => ending.test(word)) : [/$/, '[\\p{L}\\p{N}]*']
  return [...word.replace(ending, '')].join(isFinished ? '[- ]?' : '-?') + forms
}

// filler are the words of a question that say nothing about its subject.
const filler = new Set(`a about an and are as at be between by can could did difference do does doesn don during explain for from get
  happen happens has have how i if in into is isn it its me mean means my need not of on or s should so t than that the their then there
  they this to versus vs was we what when where which who why will with would you`.split(/\s+/))

// stem returns what the forms of a word have in common: "persist" for "persisted" and "persistence".
const stem = word => word.replace(/ie[sd]$/, 'y').replace(/(?<=..[^su])s$/, '')
  .replace(/(?<=.{3})(ability|ing|ed)$|(?<=.{4})(able|enc[ey]|ent|ion|ly|ure)$/, '').replace(/(?<=.{4})ize?$|(?<=.{3})e$/, '').replace(/(?<=..)(.)\1$/, '$1')

// stemsOf returns the stems of a text, without filler. It splits a name such as commitIndex into its words.
const stemsOf = text => (text.replace(/(?<=[a-z])(?=[A-Z])/g, ' ').toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? []).filter(w => !filler.has(w)).map(stem)

// parseQuery returns the patterns for the whole phrase, and for the phrase or any of its stems. It returns
// null if the text has no word. The phrase can also be one word, so "read index" finds "ReadIndex".
function parseQuery (text, isFinished = true) {
  const words = text.toLowerCase().match(/[\p{L}\p{N}]+/gu)?.slice(0, 12)
  if (!words) return null
  const sources = words.map((word, i) => wordPattern(word, isFinished || i < words.length - 1))
  const whole = source => new RegExp(`(?<![\\p{L}\\p{N}])(${source})(?![\\p{L}\\p{N}])`, 'iu')
  const phrase = sources.join('[^\\p{L}\\p{N}\\n]?')
  return { typed: text.trim(), isFinished, phrase: whole(phrase), any: whole([phrase, ...stemsOf(text).map(s => s + (s.length > 2 ? '\\p{L}*' : ''))].join('|')) }
}

// The classes of hits, the best first: where the query stands, and in which kind of page.
// "name" is the phrase in a heading or as a bold term. Sections without the phrase follow all of these.
const classes = [
  'name chapter', 'name manual', 'phrase chapter', 'phrase manual', 'code chapter', 'name other', 'code manual', 'phrase other', 'code other'
]

// judge returns the hit for a section that has the phrase, or null. Points order the hits of one class.
function judge (section, query) {
  const { Page: page, Title: title, Text: text, Code: code = '', Terms: terms = [] } = section
  const has = s => query.phrase.test(s)
  const is = s => s.replace(query.phrase, '').replace(/^(the|an?) |^\d+b?\. /i, '').trim() === ''
  const count = pattern => Math.min(8, (text.split(pattern).length - 1) / 2)
  const hit = (place, points) => ({ section, query, place, points, rank: classes.indexOf(`${place} ${section.Kind}`) })

  const inHeading = has(title) ? (section.IsTop ? 70 : 30) + 20 * is(title) : 0
  const asTerm = Math.max(0, ...terms.filter(has).map(term => is(term) ? 45 : 10))
  const asTyped = 40 * [title, ...terms].some(s => has(s) && s.toLowerCase().includes(query.typed.toLowerCase()))
  if (inHeading || (asTerm && section.Kind === 'chapter')) return hit('name', inHeading + asTerm + asTyped + 5 * has(page) + count(query.phrase))
  if (has(text)) return hit('phrase', asTerm + 5 * has(page) + count(query.phrase))
  return has(code) ? hit('code', 0) : null
}

// spaced returns the stems of a text with a space around each, so that a search for a word or for several
// words in a row is a search for a substring.
const spaced = text => ` ${stemsOf(text).join(' ')} `

// stemmed returns the stems of a section. Its names are its heading, and the terms in bold.
const stemmed = section => section.stems ??= {
  page: spaced(section.Page), names: [section.Title, ...section.Terms ?? []].map(spaced), paragraphs: section.Text.split('\n').map(spaced), code: spaced(section.Code ?? '')
}

// termsOf returns the terms of a query. Each term is a list of alternatives: what the reader has typed, and
// its synonyms. The glossary joins synonyms with "or", in the first cell of a row.
function termsOf (sections, text, mayGoOn) {
  const glossary = sections.find(s => s.Address?.endsWith('questions.html#glossary'))?.Text ?? ''
  const synonyms = [...glossary.matchAll(/^([^·\n]+ or [^·\n]+) · /gm)].map(row => row[1].split(' or ').map(spaced))
  const typed = spaced(text); const words = [...new Set(stemsOf(text))].slice(0, 12)
  const terms = words.map(word => [` ${word} `, ...synonyms.filter(all => all.some(s => s.includes(` ${word} `) && typed.includes(s))).flat()])
  const last = terms.at(-1)
  if (mayGoOn && last && !sections.some(s => stemmed(s).paragraphs.some(p => p.includes(last[0])))) last.push(last[0].trimEnd())
  return terms
}

// weightOf prefers the sections that teach one subject. Exercises and the like touch on many subjects.
const kindWeights = { chapter: 1, manual: 0.85, other: 0.6 }
const mixed = /^(Summary|Exercises|In the paper|Take a line out|Run it, and|What raft\/ adds|Further reading)/
const weightOf = section => kindWeights[section.Kind] * (mixed.test(section.Title) ? 0.75 : 1)

// hitsByWords returns the sections that have some words of the query, the best first. As in BM25, a rare word
// counts more than a common word, and repetitions count less and less. Words count extra in a name, in the
// page's title and in the code, and if one paragraph has them together.
function hitsByWords (sections, text, mayGoOn) {
  const has = (stems, term) => term.some(s => stems.includes(s))
  const terms = termsOf(sections, text, mayGoOn); const query = parseQuery(text)
  const counts = sections.map(s => terms.map(term => stemmed(s).paragraphs.filter(p => has(p, term)).length))
  const rarity = terms.map((_, t) => Math.log(1 + sections.length / (1 + counts.filter(c => c[t]).length)))
  const weigh = share => terms.reduce((sum, term, t) => sum + rarity[t] * share(term, t), 0)
  const pairs = terms.slice(1).map((term, t) => terms[t].flatMap(a => term.map(b => a + b.slice(1))))
  return sections.flatMap((section, i) => {
    const { page, names, paragraphs, code } = stemmed(section)
    if (!terms.some((term, t) => counts[i][t] || has(names[0], term))) return []
    const together = paragraphs.map(p => weigh((term, t) => has(p, term) + 0.5 * has(p, pairs[t] ?? [])))
    const best = Math.max(...together)
    const often = weigh((_, t) => counts[i][t] / (counts[i][t] + 1 + paragraphs.length / 10))
    const named = Math.max(...names.map(name => weigh(term => has(name, term))))
    const points = best + often + 0.6 * named + 0.3 * weigh(term => has(page, term) + has(code, term))
    return { section, query, place: 'words', paragraph: together.indexOf(best), points: points * weightOf(section) }
  }).sort((a, b) => b.points - a.points)
}

// findSections returns the hits for what the reader has typed, the best first. If few texts have the
// phrase, the last word may be half typed, so words that begin with it count, too. That does not hold
// after a space, or for an abbreviation such as CAP.
function findSections (sections, text) {
  const hitsOf = query => sections.map(s => judge(s, query)).filter(Boolean).sort((a, b) => a.rank - b.rank || b.points - a.points)
  if (!parseQuery(text)) return []
  const whole = hitsOf(parseQuery(text))
  const inProse = whole.filter(hit => hit.place === 'name' || hit.place === 'phrase')
  const mayGoOn = inProse.length < 5 && !/\s$|\b[A-Z]{3,}$/.test(text)
  const hits = [...mayGoOn ? [...inProse, ...hitsOf(parseQuery(text, false))] : [], ...whole, ...hitsByWords(sections, text, mayGoOn)]

  // A section stands once in the list, and one page cannot fill the top of the list.
  const [first, later, seen, perPage] = [[], [], new Set(), new Map()]
  for (const hit of hits) {
    if (seen.has(hit.section)) continue
    seen.add(hit.section)
    perPage.set(hit.section.Page, (perPage.get(hit.section.Page) ?? 0) + 1)
    const list = perPage.get(hit.section.Page) <= 3 ? first : later
    list.push(hit)
  }
  return [...first, ...later]
}

// excerpt returns the prose around a hit in pieces. Every second piece is a match. It stays inside one
// paragraph, and begins with a sentence if one begins shortly before the match.
function excerpt ({ section, query, paragraph }) {
  const paragraphs = section.Text.split('\n')
  const pattern = query.phrase.test(section.Text) ? query.phrase : query.any
  const text = paragraphs[paragraph] ?? paragraphs.find(p => pattern.test(p)) ?? paragraphs[0]
  const at = Math.max(0, text.search(pattern))
  const sentence = [...text.matchAll(/^|(?<=[.?!] )/g)].map(m => m.index).find(i => i <= at && at - i < 130)
  const from = sentence ?? text.lastIndexOf(' ', at - 60) + 1
  const to = text.indexOf(' ', from + 190)
  return ((sentence === undefined ? '… ' : '') + (to < 0 ? text.slice(from) : text.slice(from, to) + ' …')).split(pattern)
}
