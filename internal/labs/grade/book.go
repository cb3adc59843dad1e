package grade

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"raftkv/internal/kv/disk"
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
	table       Table
	stores      map[string][]Mark // the marks in each JSON file, by the file's path
	interrupted []Mark            // marks from the progress file of an interrupted run
	toRename    []string          // outputs that do not hold this part's marks; Write renames them
	progress    *os.File          // gets a line for each mark of this run; nil if there is no JSON file
}

// OpenBook reads the outputs that already exist.
func OpenBook(o Outputs) (*Book, error) {
	b := &Book{o: o, stores: map[string][]Mark{}}
	if err := b.readTable(); err != nil {
		return nil, err
	}
	var paths []string
	for _, dir := range b.folders() {
		if err := os.MkdirAll(dir, 0o755); err != nil {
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
	if index := filepath.Join(o.HTML, "index.html"); o.HTML != "" && o.Some && len(b.Known()) == 0 && exists(index) {
		return nil, fmt.Errorf("%s would lose the other students, because %s does not have their grades; run once without --only", index, o.HTML)
	}
	if len(paths) == 0 {
		return b, nil
	}
	return b, b.openProgress(paths[0] + ".progress")
}

func (b *Book) folders() []string {
	dirs := []string{b.o.HTML}
	if b.o.Gradescope {
		dirs = append(dirs, b.o.JSON)
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" })
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func readIfThere(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

func (b *Book) readTable() error {
	if b.o.CSV == "" {
		return nil
	}
	if _, err := os.Stat(filepath.Dir(b.o.CSV)); err != nil {
		return err // report a missing folder before the class is marked
	}
	text, err := readIfThere(b.o.CSV)
	if err != nil {
		return err
	}
	if b.table, err = ReadTable(text, b.o.Part); err != nil {
		b.toRename = append(b.toRename, b.o.CSV)
	}
	return nil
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
		b.toRename = append(b.toRename, path)
	case err != nil:
		return fmt.Errorf("%s was not written by raftlab grade, so choose another file: %w", path, err)
	default:
		return fmt.Errorf("%s has the grades for %s; choose another file", path, class.Part)
	}
	return nil
}

func (b *Book) openProgress(path string) error {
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
	b.progress, err = os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	return err
}

type progressLine struct {
	Mark
	Part string `json:"part"`
}

// Known returns the marks of earlier runs. A student can appear several times, once for each JSON file.
func (b *Book) Known() []Mark {
	var all []Mark
	for _, path := range slices.Sorted(maps.Keys(b.stores)) {
		all = append(all, b.stores[path]...)
	}
	return append(all, b.interrupted...)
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

// Write adds the marks of a run to all outputs. If an output holds something other than this part's
// marks, Write renames that file to NAME.old and reports this to log. If the run has marked only a part
// of the class, Write also reports how many earlier marks it has kept.
func (b *Book) Write(run Class, log io.Writer) error {
	for _, path := range b.toRename {
		old := path + ".old"
		for n := 2; exists(old); n++ {
			old = fmt.Sprint(path, ".old", n)
		}
		if err := disk.Rename(path, old); err != nil {
			return err
		}
		fmt.Fprintf(log, "%s did not have the grades for %s; it is now %s\n", path, b.o.Part, old)
	}
	logins := slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.o.Logins, loginsOf(run.Marks)))))
	b.rename(logins)
	b.table.adopt(slices.Concat(logins, without(loginsOf(latestMarks(b.Known())), logins)))
	all := map[string]Class{}
	for path, own := range b.stores {
		class := run
		class.Marks = latestMarks(b.Known(), own, b.interrupted, run.Marks)
		all[path] = class
		if err := replaceFile(path, class.WriteJSON); err != nil {
			return err
		}
	}
	err := b.writeTable(run)
	if b.o.HTML != "" {
		err = errors.Join(err, all[filepath.Join(b.o.HTML, marksFile)].WriteHTML(b.o.HTML))
	}
	if b.o.Gradescope && b.o.JSON != "" {
		for _, m := range latestMarks(b.interrupted, run.Marks) {
			err = errors.Join(err, replaceFile(filepath.Join(b.o.JSON, m.Login+".json"), m.WriteGradescope))
		}
	}
	if err == nil && b.o.Some {
		b.reportKept(run, log)
	}
	if err != nil || b.progress == nil {
		return err
	}
	b.Close() // Windows does not remove an open file
	return os.Remove(b.progress.Name())
}

// reportKept says how many students the outputs have besides those of this run. Their marks may come from another
// release, whose checks can give the same work different points. The table must have been updated already.
func (b *Book) reportKept(run Class, log io.Writer) {
	stored := without(loginsOf(latestMarks(b.Known())), loginsOf(run.Marks))
	kept := max(len(stored), b.table.students(b.o.Part)-len(run.Marks))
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

func (b *Book) writeTable(run Class) error {
	if b.o.CSV == "" {
		return nil
	}
	missing := slices.DeleteFunc(b.Known(), func(m Mark) bool { return b.table.Has(m.Login) })
	for _, m := range latestMarks(missing, b.interrupted, run.Marks) {
		b.table.Set(b.o.Part, m)
	}
	return replaceFile(b.o.CSV, b.table.Write)
}

// replaceFile writes a file atomically: a reader sees either the old file or the new file.
func replaceFile(path string, write func(io.Writer) error) error {
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name()) // the file is gone if the rename has succeeded
	if err := errors.Join(write(file), file.Chmod(0o644), file.Close()); err != nil {
		return err
	}
	if err = disk.Rename(file.Name(), path); disk.InUse(err) {
		return fmt.Errorf("%w; if a spreadsheet has the file open, close it and run the command again", err)
	}
	return err
}
