package grade

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"raftkv/internal/userfile"
)

// Outputs names the files that marks are written to. If a name is empty, that file is not written.
type Outputs struct {
	Part            string
	CSV, JSON, HTML string
	Gradescope      bool     // if true, the field JSON names a folder, which gets a file for each student
	Some            bool     // if true, the run marks only a part of the class
	Logins          []string // the logins of all submissions, including those that this run does not mark
}

// marksFile is the name of the file, in an output folder, that stores the marks of the whole class as
// JSON. The HTML and Gradescope outputs cannot be read back, so a later run reads this file.
const marksFile = ".raftlab-marks"

// Book is a gradebook. It merges the marks of one run of raftlab grade into the output files, which can
// hold the marks of earlier runs. No run removes a student's mark from an output.
type Book struct {
	o           Outputs
	stores      map[string][]Mark // the marks in each JSON file, by the file's path
	interrupted []Mark            // marks from the progress file of an interrupted run
	otherFiles  map[string][]byte // the contents of each marksFile that does not hold this part's marks; Write keeps a copy
	progress    *os.File          // gets a line for each mark of this run; nil if there is no JSON file
}

// OpenBook reads the stored marks, and checks that the table can be read.
func OpenBook(o Outputs) (*Book, error) {
	b := &Book{o: o, stores: map[string][]Mark{}, otherFiles: map[string][]byte{}}
	for _, path := range []string{o.CSV, o.JSON} {
		// Reading a pipe or a terminal would never end, and userfile.Replace would replace a device.
		if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
			return nil, fmt.Errorf("%s is not a regular file; specify a file, because grade reads the earlier grades from it", path)
		}
	}
	if err := b.checkTable(); err != nil {
		return nil, err
	}
	var paths []string
	for _, dir := range b.folders() {
		if err := os.MkdirAll(dir, newFolderMode); err != nil {
			return nil, err
		}
		paths = append(paths, filepath.Join(dir, marksFile))
	}
	if o.JSON != "" && !o.Gradescope {
		paths = slices.Insert(paths, 0, o.JSON)
	}
	for _, path := range paths {
		if err := b.readStore(path); err != nil {
			return nil, err
		}
	}
	if index := filepath.Join(o.HTML, "index.html"); o.HTML != "" && o.Some && len(b.Known()) == 0 && userfile.Exists(index) {
		return nil, fmt.Errorf("%s would lose the other students, because %s does not have their grades; run once without --only", index, o.HTML)
	}
	if len(paths) == 0 {
		return b, nil
	}
	return b, b.openProgress(paths[0])
}

func (b *Book) folders() []string {
	dirs := []string{b.o.HTML}
	if b.o.Gradescope {
		dirs = append(dirs, b.o.JSON)
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" })
}

// checkTable reports a missing folder or an unreadable table before the class is marked.
func (b *Book) checkTable() error {
	if b.o.CSV == "" {
		return nil
	}
	dir, _ := filepath.Split(userfile.FollowLinks(b.o.CSV))
	if _, err := os.Stat(cmp.Or(dir, ".")); err != nil {
		return fmt.Errorf("cannot write %s: %w", b.o.CSV, err)
	}
	_, err := readIfThere(b.o.CSV)
	return err
}

func (b *Book) readStore(path string) error {
	b.stores[path] = nil
	text, err := readIfThere(path)
	if err != nil || text == nil {
		return err
	}
	class, err := ReadJSON(bytes.NewReader(userfile.Text(text)))
	switch {
	case err == nil && class.Part == b.o.Part:
		b.stores[path] = class.Marks
	case path != b.o.JSON:
		b.otherFiles[path] = text
	case err != nil:
		return fmt.Errorf("%s was not written by raftlab grade, so choose another file: %w", path, err)
	default:
		return fmt.Errorf("%s has the grades for %s; choose another file", path, class.Part)
	}
	return nil
}

// openProgress reads and opens the progress file that belongs to a JSON file.
func (b *Book) openProgress(store string) error {
	path := store + ".progress"
	if !userfile.Exists(path) {
		return b.createProgress(path, store)
	}
	text, err := readIfThere(path)
	if err != nil {
		return err
	}
	for line := range bytes.Lines(text) {
		var m progressLine
		if json.Unmarshal(line, &m) == nil && (m.Part == "" || m.Part == b.o.Part) { // the last line can be incomplete
			b.interrupted = append(b.interrupted, m.Mark)
		}
	}
	b.progress, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	return err
}

// createProgress creates a progress file that is as private as its JSON file, because it holds the same marks.
func (b *Book) createProgress(path, store string) (err error) {
	if b.progress, err = userfile.CreateLike(path, store); err != nil {
		return err
	}
	info, err := b.progress.Stat()
	if err != nil || info.Mode()&0o200 != 0 {
		return err
	}
	return b.progress.Chmod(info.Mode() | 0o200) // the JSON file is read-only, but the next run must be able to append
}

type progressLine struct {
	Mark
	Part string `json:"part"`
}

// Known returns the marks of earlier runs. A student can appear several times, once for each JSON file.
func (b *Book) Known() []Mark { return append(b.stored(), b.interrupted...) }

// stored returns the marks in the JSON files as they were before this run.
func (b *Book) stored() []Mark {
	var all []Mark
	for _, path := range slices.Sorted(maps.Keys(b.stores)) {
		all = append(all, b.stores[path]...)
	}
	return all
}

// Add appends a mark to the progress file, so that the next run can reuse it if this run is interrupted.
func (b *Book) Add(m Mark) error {
	if b.progress == nil {
		return nil
	}
	return json.NewEncoder(b.progress).Encode(progressLine{m, b.o.Part})
}

// Close closes the book. It writes no output.
func (b *Book) Close() {
	if b.progress != nil {
		_ = b.progress.Close() // Write may have closed it already
	}
}

// latestMarks returns one mark for each student, sorted by login. A mark in a later list replaces a mark
// in an earlier list.
func latestMarks(lists ...[]Mark) []Mark {
	byLogin := map[string]Mark{}
	for _, m := range slices.Concat(lists...) {
		byLogin[m.Login] = m
	}
	var marks []Mark
	for _, login := range slices.Sorted(maps.Keys(byLogin)) {
		marks = append(marks, byLogin[login])
	}
	return marks
}

// Write adds the marks of a run to all outputs. If an output holds something other than this part's marks,
// or if something that the teacher has typed could get lost, Write first copies that file to NAME.old and
// reports this to log. If the run has marked only a part of the class, Write also reports how many earlier
// marks it has kept.
func (b *Book) Write(run Class, log io.Writer) error {
	logins := slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.o.Logins, loginsOf(run.Marks)))))
	b.rename(logins)
	all := map[string]Class{}
	for path, own := range b.stores {
		class := run
		class.Marks = latestMarks(b.Known(), own, b.interrupted, run.Marks)
		all[path] = class
		if err := b.writeStore(path, class, log); err != nil {
			return err
		}
	}
	table, err := b.writeTable(run, slices.Concat(logins, without(loginsOf(latestMarks(b.Known())), logins)), log)
	if b.o.HTML != "" {
		err = errors.Join(err, all[filepath.Join(b.o.HTML, marksFile)].WriteHTML(b.o.HTML))
	}
	if b.o.Gradescope && b.o.JSON != "" {
		for _, m := range latestMarks(b.interrupted, run.Marks) { // Gradescope shows each file to its student
			path := filepath.Join(b.o.JSON, m.Login+".json")
			err = errors.Join(err, userfile.Replace(path, m.withoutOwnSeeds(run.checks).WriteGradescope))
		}
	}
	if err == nil && b.o.Some {
		b.reportKept(run, table, log)
	}
	if err != nil || b.progress == nil {
		return err
	}
	b.Close() // Windows does not remove an open file
	return os.Remove(b.progress.Name())
}

func (b *Book) writeStore(path string, class Class, log io.Writer) error {
	previous, ok := b.otherFiles[path]
	if !ok {
		return userfile.Replace(path, class.WriteJSON)
	}
	old, err := userfile.ReplaceAndKeep(path, previous, class.WriteJSON)
	if err == nil {
		reportOtherFile(log, path, b.o.Part, old)
	}
	return err
}

func reportOtherFile(log io.Writer, path, part, old string) {
	fmt.Fprintf(log, "%s did not have the grades for %s; it is now %s\n", path, part, old)
}

// reportKept says how many students the outputs have besides those of this run. Their marks may come from another
// release, whose checks can give the same work different points.
func (b *Book) reportKept(run Class, table Table, log io.Writer) {
	stored := without(loginsOf(latestMarks(b.Known())), loginsOf(run.Marks))
	kept := max(len(stored), table.students(b.o.Part)-len(run.Marks))
	if kept == 0 {
		return
	}
	grades := fmt.Sprint(kept, " earlier grades")
	if kept == 1 {
		grades = "1 earlier grade"
	}
	fmt.Fprintf(log, "kept %s; after updating raftlab, regrade everyone by running grade without --only\n", grades)
}

// rename updates the logins of marks that release 0.3 has stored. That release used the file name of an
// upload as the login; rename replaces it with the student's current login.
func (b *Book) rename(logins []string) {
	old := without(loginsOf(latestMarks(b.Known())), logins)
	loginOf, _ := matchLogins(logins, old, func(login, name string) bool { return isFormerLogin(name, login) })
	for _, marks := range append(slices.Collect(maps.Values(b.stores)), b.interrupted) {
		for i, m := range marks {
			if login, ok := loginOf[m.Login]; ok {
				marks[i].Login = login
			}
		}
	}
}
