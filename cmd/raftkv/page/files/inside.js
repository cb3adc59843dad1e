'use strict'
// The pane that shows the inside of a student's server: its prints, its disk and its fields. insides has, by
// frame, an Inside of package explore for each step.

const shownPrints = 50; const longValue = 130

// stepsOf returns the steps of a server up to frame n, the latest one first. The id 0 stands for all servers.
function * stepsOf (insides, id, n) {
  for (let frame = n; frame >= 0; frame--) {
    for (const step of insides[frame]?.toReversed() ?? []) if (!id || step.Server === id) yield [frame, step]
  }
}

// groupsAt returns the groups of a server in a frame. A step that has changed nothing has none.
function groupsAt (insides, id, n) {
  for (const [, step] of stepsOf(insides, id, n)) if (step.Groups) return step.Groups
  return []
}

function drawPrints (insides, id, n) {
  const lines = []
  for (const [i, step] of stepsOf(insides, id, n)) {
    if (lines.length >= shownPrints) break
    lines.unshift(...(step.Prints ?? []).map(line => `<li><button data-frame="${i}">step ${i}</button>${i === n ? `<mark>${safe(line)}</mark>` : `<span>${safe(line)}</span>`}</li>`))
  }
  return lines.length ? `<h2>Your prints</h2><ol id="prints" tabindex="0">${lines.join('')}</ol>` : ''
}

// drawChange shows the old and the new value. If a list has only grown, it marks the new elements.
function drawChange (old, value) {
  const kept = old.slice(0, -1) + ' '
  if (old.length > 20 && value.startsWith(kept)) return `${safe(kept)}<mark>${safe(value.slice(kept.length))}</mark>`
  return `<del title="${safe(old)}">${safe(old.length > longValue ? '…' + old.slice(-longValue) : old)}</del> → <mark>${safe(value)}</mark>`
}

// drawGroup marks the fields that differ from the group before. Short fields share a line, and long ones come last.
function drawGroup ({ Name: name, Fields: fields }, before) {
  const items = (fields ?? []).toSorted((a, b) => (a.Value.length > longValue) - (b.Value.length > longValue)).map(({ Name: field, Value: value, Warning: warning }) => {
    const old = before?.Fields?.find(f => f.Name === field)?.Value ?? value
    const shown = old === value ? safe(value) : drawChange(old, value)
    const letters = field.length + value.length + (old === value ? 0 : old.length + 4) + (warning?.length ?? 0)
    return `<div class="${letters > 31 ? 'wide' : ''}"><dt>${safe(field)}</dt><dd>${shown}${warning ? ` <strong>${safe(warning)}</strong>` : ''}</dd></div>`
  })
  return `<h2>${safe(name)}</h2><dl>${items.join('')}</dl>`
}

// drawInside shows the latest step up to frame n of the server chosen, or of any server if chosen is 0.
function drawInside (box, frames, insides, n, chosen) {
  box.hidden = !insides
  if (!insides) return
  const [[step, { Server: id, What: what }] = [undefined, {}]] = stepsOf(insides, chosen, n)
  const servers = frames[n].World.Servers.filter(s => s.State !== 'scripted')
  const buttons = servers.length > 1 ? servers.map(s => `<button data-inside="${s.ID}" aria-pressed="${s.ID === chosen}" title="Stay with server ${s.ID}">S${s.ID}</button>`) : []
  const title = step === undefined ? 'No step yet' : `${serverName(id)} after step ${step}`
  const before = groupsAt(insides, id, step - 1)
  const pressed = document.activeElement?.dataset.inside
  box.innerHTML = `<p><b>${title}</b>${buttons.join('')}</p>` + (step === undefined
    ? ''
    : `<small tabindex="0">${safe(what)}</small>` + drawPrints(insides, id, step) +
      groupsAt(insides, id, step).map(g => drawGroup(g, before.find(old => old.Name === g.Name))).join(''))
  $('prints')?.scrollTo(0, $('prints').scrollHeight)
  if (pressed) box.querySelector(`[data-inside="${pressed}"]`)?.focus()
}
