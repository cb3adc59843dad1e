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
)

// Outputs names the files that marks are written to. Each name can be empty.
type Outputs struct {
	Part            string
	CSV, JSON, HTML string
	Gradescope      bool     // JSON is a folder, with a file for each student
	Some            bool     // the run marks only some of the class
	Logins          []string // of all submissions, also those that the run does not mark
}

// memory is the file in a folder of outputs that has its marks as JSON.
const memory = ".raftlab-marks"

// Book is the outputs with the marks of earlier runs. No run removes a mark from an output.
type Book struct {
	o        Outputs
	table    Table
	stores   map[string][]Mark // by the path of a file with a Class
	late     []Mark            // of a run that was interrupted
	aside    []string          // files that have something else than marks of this part
	progress *os.File          // has a line for each mark of this run; nil without stores
}

// OpenBook reads the outputs that are there.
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
		paths = append(paths, filepath.Join(dir, memory))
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
		return nil, fmt.Errorf("%s would lose the other students, because %s does not have their marks; run once without --only", index, o.HTML)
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
		return err // now, and not after all are marked
	}
	text, err := readIfThere(b.o.CSV)
	if err != nil {
		return err
	}
	if b.table, err = ReadTable(text, b.o.Part); err != nil {
		b.aside = append(b.aside, b.o.CSV)
	}
	return nil
}

func (b *Book) readStore(path string) error {
	b.stores[path] = nil
	text, err := readIfThere(path)
	if err != nil || text == nil {
		return err
	}
	class, err := ReadJSON(bytes.NewReader(plainText(text)))
	switch {
	case err == nil && class.Part == b.o.Part:
		b.stores[path] = class.Marks
	case path != b.o.JSON:
		b.aside = append(b.aside, path)
	case err != nil:
		return fmt.Errorf("%s was not written by raftlab grade, so choose another file: %w", path, err)
	default:
		return fmt.Errorf("%s has the marks of %s; choose another file", path, class.Part)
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
			b.late = append(b.late, m.Mark)
		}
	}
	b.progress, err = os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	return err
}

type progressLine struct {
	Mark
	Part string `json:"part"`
}

// Known returns the marks of earlier runs. A student can have several.
func (b *Book) Known() []Mark {
	var all []Mark
	for _, path := range slices.Sorted(maps.Keys(b.stores)) {
		all = append(all, b.stores[path]...)
	}
	return append(all, b.late...)
}

// Add notes a mark, so that it is known if this run is interrupted.
func (b *Book) Add(m Mark) error {
	if b.progress == nil {
		return nil
	}
	return json.NewEncoder(b.progress).Encode(progressLine{m, b.o.Part})
}

// Close closes the book. It writes no output.
func (b *Book) Close() {
	if b.progress != nil {
		_ = b.progress.Close() // Write can have closed it
	}
}

// latest returns the last mark of each student, in the order of the logins.
func latest(lists ...[]Mark) []Mark {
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

// Write adds the marks of a run to all outputs. It tells log of each file that it moves aside.
func (b *Book) Write(run Class, log io.Writer) error {
	for _, path := range b.aside {
		old := path + ".old"
		for n := 2; exists(old); n++ {
			old = fmt.Sprint(path, ".old", n)
		}
		if err := os.Rename(path, old); err != nil {
			return err
		}
		fmt.Fprintf(log, "%s did not have the marks of %s; it is now %s\n", path, b.o.Part, old)
	}
	logins := slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.o.Logins, loginsOf(run.Marks)))))
	b.rename(logins)
	b.table.adopt(slices.Concat(logins, without(loginsOf(latest(b.Known())), logins)))
	all := map[string]Class{}
	for path, own := range b.stores {
		class := run
		class.Marks = latest(b.Known(), own, b.late, run.Marks)
		all[path] = class
		if err := replaceFile(path, class.WriteJSON); err != nil {
			return err
		}
	}
	err := b.writeTable(run)
	if b.o.HTML != "" {
		err = errors.Join(err, all[filepath.Join(b.o.HTML, memory)].WriteHTML(b.o.HTML))
	}
	if b.o.Gradescope && b.o.JSON != "" {
		for _, m := range latest(b.late, run.Marks) {
			err = errors.Join(err, replaceFile(filepath.Join(b.o.JSON, m.Login+".json"), m.WriteGradescope))
		}
	}
	if err != nil || b.progress == nil {
		return err
	}
	b.Close() // Windows does not remove an open file
	return os.Remove(b.progress.Name())
}

// rename gives today's logins to the marks that are named after an earlier upload.
func (b *Book) rename(logins []string) {
	old := without(loginsOf(latest(b.Known())), logins)
	loginOf, _ := pair(logins, old, func(login, name string) bool { return isFormerLogin(name, login) })
	for _, marks := range append(slices.Collect(maps.Values(b.stores)), b.late) {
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
	for _, m := range latest(missing, b.late, run.Marks) {
		b.table.Set(b.o.Part, m)
	}
	return replaceFile(b.o.CSV, b.table.Write)
}

// replaceFile writes a file in one step: a reader sees the old file or the new one.
func replaceFile(path string, write func(io.Writer) error) error {
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name()) // fails if all went well
	if err := errors.Join(write(file), file.Chmod(0o644), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}
