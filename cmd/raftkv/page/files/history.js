'use strict'
// Which frames the demo's page keeps. It receives at least ten a second for as long as it is open.

const recentFrames = 1000

// Slow motion needs the frames within this many milliseconds of an event. That covers the span that it shows,
// and the later frames that report the messages of that span.
const replayReach = 800

/**
 * thinOut returns the recent frames, and the older ones that slow motion needs for a recent or a listed event.
 * The size of the result does not depend on the age of the page.
 * @param {Frame[]} frames
 * @param {Set<number>} listed the times of the sentences that must stay
 * @returns {Frame[]}
 */
function thinOut (frames, listed) {
  const old = frames.slice(0, -recentFrames)
  const recent = frames.slice(-recentFrames)
  const events = [...listed, recent[0].World.Now]
  const needed = old.filter(frame => events.some(at => Math.abs(frame.World.Now - at) <= replayReach))

  // A neighbour of a listed event loses its sentence, because the frames for its own replay may be gone.
  const kept = needed.map(frame => listed.has(frame.World.Now) ? frame : { World: frame.World })
  return [...kept, ...recent]
}
