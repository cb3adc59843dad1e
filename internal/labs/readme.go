package labs

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// readme returns the README of a skeleton. The argument files maps each hole (a function that the student
// must write) to the name of its file.
func (l Lab) readme(files map[string]string) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "# Your %s: %s\n\nWrite these functions in `%s/`. Each says what it must do, and names its rule if the paper has one:\n\n", l.Part, l.Work, l.Dir)
	usual := len(files) == len(l.drops) && !slices.ContainsFunc(l.drops, func(d drop) bool { return files[d.name] == "" })
	if usual {
		for _, d := range l.drops {
			fmt.Fprintf(&b, "- %s", d.item(files[d.name]))
			if d.points > 0 {
				fmt.Fprintf(&b, ": up to here, %d points", d.points)
			}
			b.WriteString("\n")
		}
	} else {
		for _, name := range slices.Sorted(maps.Keys(files)) {
			fmt.Fprintf(&b, "- `%s` in %s\n", name, files[name])
		}
	}
	return []byte(b.String() + l.instructions())
}

// item names a hole in a README.
func (d drop) item(file string) string {
	if d.optional != "" {
		return fmt.Sprintf("`%s` in %s (optional: %s)", d.name, file, d.optional)
	}
	return fmt.Sprintf("`%s` in %s", d.name, file)
}

// readme returns the README of a lab with carried code.
func (c *carrier) readme() []byte {
	l := c.lab
	var holes, changes, breakages []string
	for _, d := range l.drops {
		if mine, file := c.find(d.name); mine != nil && mine.isHole() {
			holes = append(holes, d.item(file))
		}
	}
	for _, change := range l.changes {
		switch mine, file := c.find(change.Function); {
		case mine == nil:
			changes = append(changes, fmt.Sprintf("your code that replaces `%s`: %s", change.Function, change.Question))
		case !mine.isHole():
			changes = append(changes, fmt.Sprintf("`%s` in %s: %s", change.Function, file, change.Question))
		}
	}
	for _, b := range l.breakages {
		breakages = append(breakages, b.why)
	}

	var b strings.Builder
	fmt.Fprintf(&b, "# Your %s: %s\n\nThis folder has your own code from %s. You work in `%s/`.\n", l.Part, l.Work, c.previous().Part, l.Dir)
	for _, m := range c.moves {
		if m.to != l.Dir {
			fmt.Fprintf(&b, "\nYour Raft is in `%s/`. The tests and the program use it, and `raftlab check --part %s` checks it.\n"+
				"The marks of this lab are for your service on our Raft.\n", m.to, m.from.Part)
		}
	}
	section := func(title, intro string, items []string) {
		if len(items) > 0 {
			fmt.Fprintf(&b, "\n## %s\n\n%s- %s\n", title, intro, strings.Join(items, "\n- "))
		}
	}
	section("First make it compile", "", breakages)
	section("New holes", "Each says what it must do, and names its rule if the paper has one.\n\n", holes)
	section("Your functions that must change", "The question also stands above each function, as `TODO("+l.Part+")`. Delete it when you are done.\n"+
		"If you have moved the work into helpers of your own, the question is about those. Sometimes the answer is that your code can stay.\n\n", changes)
	section("What happened to your code", "", c.notes)
	return []byte(b.String() + "\n## Commands\n" + l.instructions())
}

// find returns the student's version of a function, and its file. The function is named as in the lab's
// description, cut.txt. find returns nil if the student's code has no such function.
func (c *carrier) find(function string) (mine *decl, file string) {
	for _, u := range c.upgrades {
		for _, f := range u.next {
			if i := slices.IndexFunc(f.decls, func(d *decl) bool { return d.is(function) }); i >= 0 {
				mine, file = u.mine.find(f.decls[i].names...)
			}
		}
	}
	return mine, strings.TrimPrefix(file, c.lab.Dir+"/")
}

// tableOfDifferences leads a reader of the posts to the table in the part's README, which a lab's folder lacks.
const tableOfDifferences = `
If you come from Eli Bendersky's posts, first read the table "Beside the post". It says where this lab
differs from the post, and what the post's way costs here. The table is in %[1]s/README.md of
raftkv's sources. If you have no clone, run raftlab explore, and add this to the address that it prints:
%[1]s/index.html#beside-the-post
`

// malformedReply announces the one kind of message with which the checks leave the contract of messages.go.
const malformedReply = `
On purpose, the checks send your leader one kind of message that no correct follower sends: a reply that
confirms entries or a snapshot, and has the leader's Term, but an earlier AskedTerm. Ignore that reply.
`

// raceTest is the file of the test that calls a service from many goroutines, relative to Lab.Dir.
const raceTest = "kvservice/race_test.go"

// raceCommand returns a paragraph with the command that runs raceTest, or "" if the lab has no such test.
func (l Lab) raceCommand() string {
	if !slices.Contains(l.ships, l.Dir+"/"+raceTest) {
		return ""
	}
	return fmt.Sprintf(`
The checks miss most data races, so a test calls your service from many
goroutines. It gives no points. Run it in the folder that has go.mod:

    go test -race -cpu 4 ./%s/kvservice

On Linux and Windows, -race needs a C compiler. Without -race, the test finds
only some of the races.
`, l.Dir)
}

// RaceAdvice tells the student whose code is in dir how to look for data races. The text begins with an
// empty line. It is "" if the lab has no test for races.
func (l Lab) RaceAdvice(dir string) string {
	advice := l.raceCommand()
	if _, err := os.Stat(filepath.Join(l.folderIn(l.Locate(dir)), raceTest)); err == nil || advice == "" {
		return advice
	}
	return fmt.Sprintf(`
The checks miss most data races, and your folder lacks the test that looks for
them. To get it, write a new folder with raftlab skeleton %s --out FOLDER,
and copy %s/%s from there.
The comment in that file has the command.
`, l.Part, l.Dir, raceTest)
}

// instructions returns the end of a README: the commands and the rules.
func (l Lab) instructions() string {
	posts, table := "", ""
	if slices.Contains(l.ships, l.Dir+"/posts_test.go") {
		posts = "; posts_test.go has those of the posts"
		table = fmt.Sprintf(tableOfDifferences, l.Dir)
	}
	if slices.Contains([]string{"part2", "part3", "part6", "part7", "part8"}, l.Part) {
		table += malformedReply
	}
	table += l.raceCommand()
	next := ""
	if i := slices.Index(Parts(), l.Part) + 1; i < len(Parts()) {
		next = fmt.Sprintf("\nWhen you are done, take your code into the next lab:\n\n    raftlab skeleton %s --from . --out ../mine%d\n", Parts()[i], i+1)
	}
	return fmt.Sprintf(`
    raftlab check                   # what is right, and what is missing
    raftlab check --watch           # check again each time you save
    raftlab hint %-18[1]s # a hint; add --level 2 or --level 3 for more
    raftlab hint --take FUNCTION    # if you are stuck: our version of one function
    go test ./%-20[2]s  # tests that you can read and change%[5]s
%[7]s
You can change these files, and add functions and fields to them: %[3]s.
You can add files beside them. All these files can import: %[4]s.
Keep the names that are there: the other files use them. raftlab checks your files with its own copy
of the others.

Start three servers of your code, each in its own terminal:

    go run ./%[2]sserve 1
    go run ./%[2]sserve 2
    go run ./%[2]sserve 3

Each server prints what you can type, and its process id for kill -9. If it reaches a function that
you have not written yet, it panics with "write me".

To start afresh, stop all servers. From lab 3 on, also delete their .data files in the current folder.

If you share the machine with other students, work in your own folder and choose your own ports.
Otherwise your servers and theirs can join one cluster. Give all three servers the same list, such as
-ports 6001,6002,6003. From lab 4 on, also give each server its own port for clients, such as -http 6011.
%[6]s`, l.Checks[0].ID, l.Dir+"/", strings.Join(l.Files, ", "), strings.Join(l.Allowed, ", "), posts, next, table)
}
