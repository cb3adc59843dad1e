package viewer

import (
	"slices"

	"raftkv/internal/explore"
	"raftkv/internal/trace"
)

// takeInside adds the inside of a server to the latest frame. In a scripted run, a box also says what the
// step has written to the disk, so that a missing write is visible in the diagram.
func (r *recording) takeInside(server int, inside *trace.Inside) {
	if inside == nil {
		return
	}
	if r.Insides == nil {
		r.Insides = map[int][]explore.Inside{}
	}
	r.Insides[len(r.Frames)-1] = []explore.Inside{{Server: server, What: r.Frames[len(r.Frames)-1].Line.Detail, Inside: *inside}}
	if !r.scripted || len(inside.Groups) == 0 || inside.Groups[0].Name != trace.Disk {
		return
	}
	for _, f := range inside.Groups[0].Fields {
		if r.disk != nil && !slices.ContainsFunc(r.disk, func(old trace.Field) bool { return old.Name == f.Name && old.Value == f.Value }) {
			text := "saves " + f.Name + " " + f.Value
			if f.Name == "log" {
				text = "saves its log"
			}
			r.effects = append(r.effects, r.box(server, text))
		}
	}
	r.disk = inside.Groups[0].Fields
}
