package figure

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"raftkv/cmd/raftkv/page"
)

// The sizes are in pixels. The picture is narrow, so that its text is readable on a phone.
const (
	narrow     = 480
	wide       = 560 // for four columns or more
	columnMin  = 112
	letter     = 7 // the width of a letter, on average
	lineHeight = 16
	header     = 50
	margin     = 80 // the space for the servers' names, left of the logs
)

// drawing is an SVG picture that is built from top to bottom. y is its current height.
type drawing struct {
	strings.Builder
	lines    strings.Builder // the arrows of the messages, which are drawn behind the text
	boxes    strings.Builder // of the notes, which cover the arrows that pass them
	rails    rails
	width, y int
	margins  map[int]int // the extra room beside the outer columns: -1 for left, 1 for right
	columns  []int       // from left to right: a server's ID, or a negative number for a client
}

func (d *drawing) add(format string, args ...any) { fmt.Fprintf(d, format+"\n", args...) }

func (d *drawing) text(x, y int, class, text string) {
	d.add(`<text x="%d" y="%d" class="%s">%s</text>`, x, y, class, html.EscapeString(text))
}

func (d *drawing) x(column int) int {
	if column == 0 {
		return d.width / 2
	}
	return d.margins[-1] + (2*slices.Index(d.columns, column)+1)*d.inner()/(2*len(d.columns))
}

// inner returns the width that the columns share.
func (d *drawing) inner() int { return d.width - d.margins[-1] - d.margins[1] }

// addMargin widens a narrow picture if a rail passes a highlighted box in an outer column. The box can then
// stand beside the rail. If it covered the rail, the message would seem to come from that decision.
func (d *drawing) addMargin(rows []Row) {
	all, outer := d.railsOf(rows), map[int]int{d.columns[0]: -1, d.columns[len(d.columns)-1]: 1}
	for i, r := range rows {
		if way := outer[r.Column]; r.Decision && d.width < wide && all.width(i, r.Column, -way) > 0 {
			d.margins, d.width = map[int]int{way: wide - d.width}, wide
		}
	}
}

// clampX moves the centre x of a shape with this width so that the whole shape is inside the picture.
func (d *drawing) clampX(x, width int) int { return min(max(x, width/2+6), d.width-width/2-6) }

func colour(term int) string {
	if term == 0 {
		return "t0"
	}
	return fmt.Sprint("t", (term-1)%6+1)
}

// number matches the space before a number or an equals sign. wrap does not break a line there.
var number = regexp.MustCompile(` ([\d=])`)

// wrap breaks texts into lines that fit a width, and also returns the width of the longest line.
// If that takes no extra line, it breaks a text after its colon or before its parenthesis.
func wrap(width int, texts ...string) (lines []string, widest int) {
	for _, text := range texts {
		best := fill(width, text)
		if cut := clause.FindStringIndex(text); cut != nil && len(best) > 1 {
			space := cut[0] + strings.Index(text[cut[0]:], " ")
			if two := append(fill(width, text[:space]), fill(width, text[space+1:])...); len(two) <= len(best) {
				best = two
			}
		}
		lines = append(lines, best...)
	}
	for _, line := range lines {
		widest = max(widest, size(line))
	}
	return lines, widest
}

var clause = regexp.MustCompile(`: | \(`)

func size(text string) int { return letter * utf8.RuneCountInString(text) }

// fill puts as many words on each line as fit.
func fill(width int, text string) (lines []string) {
	for i, word := range strings.Split(number.ReplaceAllString(text, "\u00a0$1"), " ") {
		if n := len(lines) - 1; i > 0 && size(lines[n]+" "+word) <= width {
			lines[n] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

func (s *selection) svg(rows []Row) []byte {
	d := &drawing{}
	for client := -3; client < 0; client++ {
		if slices.ContainsFunc(rows, func(r Row) bool { return r.Message != nil && r.Message.From == client }) {
			d.columns = slices.Insert(d.columns, 0, client)
		}
	}
	before, after := s.shown(s.first-1), s.shown(s.last)
	for _, server := range after {
		d.columns = append(d.columns, server.ID)
	}
	d.width = narrow
	if len(d.columns) > 3 {
		d.width = max(wide, columnMin*len(d.columns))
	}
	withLogs := !slices.Contains(s.hidden, "logs") && slices.ContainsFunc(after, hasCommands)
	if _, width := entryWidths(slices.Concat(before, after)); withLogs {
		d.width = max(d.width, width)
	}
	d.addMargin(rows)
	differ := slices.ContainsFunc(before, func(o page.Server) bool { return !slices.Equal(o.Log, before[0].Log) })
	if withLogs && differ && !slices.Contains(s.hidden, "before") {
		d.logs("Initial logs", before)
		d.add(`<path class="rule" d="M0 %dH%d"/>`, d.y, d.width)
	}
	d.names(before)

	// The lanes, which are the vertical lines of the columns, must be drawn first, behind the rows.
	// But the heights at which a lane changes its look are known only after the rows are laid out.
	// So the rows go into a separate drawing, which is added after the lanes.
	above := &drawing{width: d.width, margins: d.margins, y: d.y, columns: d.columns}
	top, heights := d.y, map[int]int{} // heights has the y coordinate of each frame's last row
	above.rails = d.railsOf(rows)
	ends := []int{top} // ends[i+1] is the y coordinate below row i
	for i, r := range rows {
		if r.Message != nil {
			above.arrow(i, *r.Message, ends[above.rails[i].after+1], r.SentIn < s.first)
		} else {
			above.note(i, r, s.server(r.Frame, r.Column))
		}
		ends = append(ends, above.y)
		if r.Message == nil || !s.isEffect(r) { // a server has its new role before it sends anything
			heights[r.Frame] = above.y
		}
	}
	d.y = above.y + 10
	s.lanes(d, heights, top)
	d.WriteString(above.lines.String() + above.boxes.String() + above.String())
	if hidden := s.hiddenServers(); hidden != "" {
		d.text(d.width/2, d.y+10, "soft", hidden)
		d.y += 20
	}
	if withLogs {
		d.add(`<path class="rule" d="M0 %dH%d"/>`, d.y, d.width)
		d.logs("Final logs", after)
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d">`+
		"\n%s"+`<rect class="sheet" x=".5" y=".5" width="%d" height="%d" rx="10"/>`+"\n%s</svg>\n", d.width, d.y, style, d.width-1, d.y-1, d.String())
}

// hiddenServers returns a sentence that names the servers without a column, or "". A majority can include them.
func (s *selection) hiddenServers() string {
	var ids []string
	for _, server := range s.frames[s.last].World.Servers {
		if !s.shows(server.ID) && IsVoter(server, server.ID) {
			ids = append(ids, fmt.Sprint(server.ID))
		}
	}
	switch n := len(ids) - 1; {
	case n < 0:
		return ""
	case n > 0:
		return fmt.Sprintf("Servers %s and %s are not shown.", strings.Join(ids[:n], ", "), ids[n])
	}
	return fmt.Sprintf("Server %s is not shown.", ids[0])
}

func hasCommands(s page.Server) bool {
	return slices.ContainsFunc(s.Log, func(e page.Entry) bool { return e.Text != page.EmptyEntry })
}

// shown returns the servers of a frame that have a column.
func (s *selection) shown(frame int) []page.Server {
	return slices.DeleteFunc(slices.Clone(s.frames[frame].World.Servers), func(o page.Server) bool { return !s.shows(o.ID) })
}

func (d *drawing) names(servers []page.Server) {
	for _, column := range d.columns {
		if column < 0 {
			d.text(d.x(column), d.y+24, "name", fmt.Sprintf("Client %c", 'A'-1-column))
		}
	}
	for _, s := range servers {
		d.text(d.x(s.ID), d.y+24, "name", fmt.Sprint("Server ", s.ID))
		state := fmt.Sprintf("%s, term %d", s.State, s.Term)
		if s.State == "down" || s.State == "starting" {
			state = "not running"
		}
		d.text(d.x(s.ID), d.y+41, "soft", state)
	}
	d.y += header
}

// lanes draws a vertical line for each column. For a server, the line's colour shows the term, and
// its thickness shows the role.
func (s *selection) lanes(d *drawing, heights map[int]int, top int) {
	for _, column := range d.columns {
		look, from, y := "t0", top, top
		for i := s.first - 1; i <= s.last && column > 0; i++ {
			y = max(y, heights[i])
			server := s.server(i, column)
			if now := server.State + " " + colour(server.Term); now != look {
				if y > from {
					d.add(`<path class="lane %s" d="M%d %dV%d"/>`, look, d.x(column), from, y)
				}
				look, from = now, y
			}
		}
		d.add(`<path class="lane %s" d="M%d %dV%d"/>`, look, d.x(column), from, d.y-4)
	}
}

// arrow draws the message of a row. left is the y coordinate at which it has left its sender. A dot marks
// that place, unless the message was sent earlier than the picture begins.
func (d *drawing) arrow(row int, m page.Message, left int, earlier bool) {
	from, to, way, offset := d.x(m.From), d.x(m.To), d.rails[row].way, d.rails[row].offset
	near, room := d.labelRoom(row, m.From, m.To)
	lines, width := wrap(max(room, 120), m.Text)
	if len(lines) > 3 {
		lines, width = wrap(max(room, 160), m.Text)
	}
	middle := d.clampX(from+way*(near+max(room, width)/2), width)
	d.y += 2
	for _, line := range lines {
		d.y += lineHeight
		d.text(middle, d.y, "says", line)
	}
	end, y := to-way*6, d.y+7
	if m.Arrived == 0 { // the cross needs more room than a tip
		end, y = to-way*30, y+4
	}
	d.y = y + 6
	start := fmt.Sprintf(`<circle class="sent" cx="%d" cy="%d" r="3.5"/><path d="M%[1]d %[2]dh%dq%d 0 %[4]d 8`, from, left+4, way*(offset-8), way*8)
	if earlier {
		start = fmt.Sprintf(`<path d="M%d %d`, from+way*offset, left)
	}
	fmt.Fprintf(&d.lines, `<g class="%s">%sV%dq0 8 %d 8H%d"/>`, colour(m.Term), start, y-8, way*8, end-way*2)
	if m.Arrived == 0 {
		fmt.Fprintf(&d.lines, `<path class="lost" d="M%d %dl12 12m0-12l-12 12"/></g>`+"\n", end-6, y-6)
	} else {
		fmt.Fprintf(&d.lines, `<path class="tip" d="M%d %dl%d-4.5v9z"/></g>`+"\n", end, y, -way*9)
	}
}

// note draws a box with the notes of a row.
func (d *drawing) note(row int, r Row, server page.Server) {
	maxWidth, look := 170, "t0"
	if r.Column == 0 {
		maxWidth = d.width - 60
	} else if r.Decision {
		maxWidth, look = 190, "t0 decision"
	} else if r.Column > 0 && server.State != "down" {
		look = colour(server.Term)
	}
	if r.Column != 0 {
		maxWidth = min(maxWidth, textWidth(d.room(r.Column, -1)+d.room(r.Column, 1)))
	}
	lines, width := wrap(maxWidth, r.Notes...)
	aside := min(d.rails.width(row, r.Column, -1), 1) - min(d.rails.width(row, r.Column, 1), 1) // away from the rails
	if room := d.room(r.Column, aside) + 6; aside != 0 && boxWidth(width) > room {
		if narrower, w := wrap(textWidth(room), r.Notes...); len(narrower) <= len(lines)+1 && boxWidth(w) <= room {
			lines, width = narrower, w
		} else { // the box covers the rails
			aside = 0
		}
	}
	width = boxWidth(width)
	if aside == 0 && d.rails.width(row, r.Column, -1)+d.rails.width(row, r.Column, 1) > 0 { // the rails shine through, so that no arrow seems to begin at the box
		look += " over"
	}
	x, top, height := d.clampX(d.x(r.Column)+aside*(width/2-6), width), d.y+10, len(lines)*lineHeight+8
	fmt.Fprintf(&d.boxes, `<rect class="box %s" x="%d" y="%d" width="%d" height="%d" rx="7"/>`+"\n", look, x-width/2, top, width, height)
	d.add(`<g class="%s">`, look)
	for i, line := range lines {
		d.text(x, top+(i+1)*lineHeight, "in says", line)
	}
	d.add("</g>")
	d.y = top + height
}

// boxWidth returns the width of a box for a text. The letters in a box are bold.
func boxWidth(text int) int { return text + text/8 + 16 }

// textWidth is the inverse of boxWidth.
func textWidth(box int) int { return (box - 16) * 8 / 9 }

// room returns how far a box can reach from a column's lane to one side. A box that touched the next lane
// would seem to belong to that server too.
func (d *drawing) room(column, way int) int {
	gap := d.inner() / len(d.columns)
	if next := slices.Index(d.columns, column) + way; next < 0 || next >= len(d.columns) {
		return d.margins[way] + gap/2 - 6
	}
	return gap - 16
}

// logs draws a row for each server and a column for each index.
func (d *drawing) logs(title string, servers []page.Server) {
	widths, _ := entryWidths(servers)
	d.text(12, d.y+21, "soft left", title+". A filled entry is one that the server knows to be committed.")
	x := margin
	for i, width := range widths {
		d.text(x+width/2, d.y+40, "soft", fmt.Sprint(i+1))
		x += width + 3
	}
	d.y += 46
	for _, s := range servers {
		d.text(12, d.y+22, "left", fmt.Sprint("Server ", s.ID))
		x = margin
		for i := range s.Log {
			d.entry(s, i, x, widths[i])
			x += widths[i] + 3
		}
		d.y += 39
	}
	d.y += 8
}

// entryWidths returns the width of the column for each log index, and the total width including the
// servers' names.
func entryWidths(servers []page.Server) (widths []int, total int) {
	for _, s := range servers {
		for i, e := range s.Log {
			if i == len(widths) {
				widths = append(widths, 50)
			}
			if e.Text != page.EmptyEntry { // an empty entry has a smaller font, and always fits
				widths[i] = max(widths[i], (letter+2)*utf8.RuneCountInString(e.Text)+12)
			}
			if e.By != "" {
				widths[i] = max(widths[i], 82) // for the request and the term
			}
			if i < s.Snapshot {
				widths[i] = max(widths[i], 66)
			}
		}
	}
	for _, width := range widths {
		total += width + 3
	}
	return widths, margin + total + 6
}

func (d *drawing) entry(s page.Server, i, x, width int) {
	e := s.Log[i]
	look, above, text, class := colour(e.Term), fmt.Sprint("term ", e.Term), e.Text, "in"
	if e.By != "" {
		above = e.By + " · " + above
	}
	if e.Text == page.EmptyEntry {
		class = "in small"
	}
	if e.Repeated {
		class += " again"
	}
	if i < s.Snapshot {
		look, above, text, class = "t0 gone", "in the", "snapshot", "in small"
	} else if i < s.Commit {
		look += " sure"
	}
	d.add(`<g class="%s"><rect class="box" x="%d" y="%d" width="%d" height="34" rx="5"/>`, look, x, d.y, width)
	d.text(x+width/2, d.y+13, "in small", above)
	d.text(x+width/2, d.y+28, class, text)
	d.add("</g>")
}
