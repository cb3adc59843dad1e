package grade

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/gotool"
	"raftkv/internal/userfile"
)

// Limits for a submission.
const (
	maxFile     = 256 << 10 // bytes of a source file
	maxArchive  = 64 << 20  // bytes of an archive
	maxUnpacked = 256 << 20 // bytes that are unpacked in all
	maxDepth    = 4         // archives in archives
	maxEntries  = 20000     // files in one submission
	maxFolders  = 100       // folders around a file
	maxPath     = 4096      // bytes of a file's path
	maxAdded    = 20        // source files that a student has added
)

var (
	errIrregular = errors.New("it is not a regular file")
	errTooLarge  = errors.New("it is too large")
	errTooMuch   = fmt.Errorf("it unpacks to more than %d MB", maxUnpacked>>20)
	errTooMany   = fmt.Errorf("it has more than %d files", maxEntries)
	errTooDeep   = fmt.Errorf("it has a path with more than %d folders or %d bytes", maxFolders, maxPath)
)

// goEnding matches the end of the name of a source file. Notepad and mail programs add ".txt".
var goEnding = regexp.MustCompile(`(?i)\.go(\.txt)?$`)

// source is a Go file of a submission.
type source struct {
	name  string // its path, with slashes; an archive counts as a folder
	depth int    // how many archives it is nested in
	own   string // the name that the student chose, if a platform has added a prefix; otherwise ""
	when  int64  // orders the uploads: greater for a later upload; 0 if the order is unknown
	text  []byte
	err   error // why there is no text

	stored string // its path in its own archive; unlike name, it keeps any bytes that are not UTF-8

	upload upload // parsed from the first element of the path that a learning platform has named; can be zero
}

// unpacker collects the Go files of a submission, in memory. It writes nothing, so no archive
// can write outside of its folder or fill the disk.
type unpacker struct {
	opensAll bool // try every file as an archive, whatever its name

	sources []source
	broken  []string // a sentence for each archive, folder or needed file that could not be read
	others  []string // the names of other files
	links   []string // a sentence for each of the others that is not a regular file
	setup   error    // why this machine could not read an archive; then the submission must get no mark

	late      bool // the platform marks at least one upload as late
	unordered bool // the names of the uploads have dates, but these do not tell which upload is the latest

	entries  int
	unpacked int64
}

// unpack reads a submission. If the result has no Go files, then unpacker.broken and unpacker.others say
// what the submission contained.
func (s Submission) unpack() *unpacker { return s.unpackWith(&unpacker{}) }

func (s Submission) unpackWith(u *unpacker) *unpacker {
	for _, file := range append([]string{s.Path}, s.More...) {
		name := filepath.Base(file)
		open := func() (io.ReadCloser, error) { return os.Open(file) }
		info, err := os.Stat(file)
		before, folder := len(u.sources), ""
		if len(s.More) > 0 {
			folder = name
		}
		switch {
		case err != nil:
		case info.IsDir():
			err = u.folder(folder, file)
		case goEnding.MatchString(name):
			err = u.add("", 0, member{name, info.Mode(), open})
		case !info.Mode().IsRegular():
			err = errNoArchive
		case compressedOutput.MatchString(name) && !u.opensAll:
			u.others = append(u.others, name)
		default:
			if err = u.archive(folder, 1, open); errors.Is(err, errNoArchive) && !looksPacked(name) {
				u.others, err = append(u.others, name), nil
			}
		}
		if isLitter(folder) { // a backup among several uploads
			u.sources = u.sources[:before]
		}
		u.note(name, err)
		if e, ok := parseUpload(name); ok {
			u.late = u.late || e.late
			for i := before; i < len(u.sources); i++ {
				u.sources[i].upload = e
			}
		}
	}
	u.unordered = !orderUploads(u.sources)
	return u
}

func (u *unpacker) note(name string, err error) {
	if errors.Is(err, gotool.ErrSetup) {
		u.setup = err
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err // leave out the path, so that marks do not depend on the machine
	}
	if err != nil {
		u.broken = append(u.broken, cannotRead(name, err))
	}
}

func cannotRead(name string, err error) string {
	return fmt.Sprintf("%s cannot be read: %v", name, err)
}

func (u *unpacker) folder(as, dir string) error {
	root, err := os.OpenRoot(dir) // symbolic links cannot escape from a root
	if err != nil {
		return err
	}
	defer root.Close()
	var walk func(folder string) error // fs.WalkDir refuses names that are not UTF-8
	walk = func(folder string) error {
		if isTooDeep(folder) {
			return errTooDeep
		}
		f, err := root.Open(cmp.Or(folder, "."))
		if err != nil {
			return err
		}
		entries, err := f.ReadDir(-1)
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
		slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
		for _, e := range entries {
			name := path.Join(folder, e.Name())
			switch {
			case isLitter(e.Name()):
			case e.IsDir():
				err = walk(name)
			default:
				err = u.add(as, 0, member{name, e.Type(), func() (io.ReadCloser, error) { return root.Open(name) }})
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	before := len(u.sources)
	if err = walk(""); err != nil {
		u.sources = u.sources[:before]
	}
	return err
}

// archive adds the files of an archive as if they were in a folder. After an error it adds no file,
// because a mark for only some of the files would be wrong.
func (u *unpacker) archive(folder string, depth int, open func() (io.ReadCloser, error)) error {
	if depth > maxDepth {
		return fmt.Errorf("it is nested in %d other archives", maxDepth)
	}
	data, err := u.read(open, maxArchive)
	if err != nil && depth > 1 && !errors.Is(err, errTooLarge) {
		return damaged(err) // in the archive around this one
	}
	if err != nil || len(data) == 0 && depth > 1 { // tar czf lab.tgz . packs the empty beginning of lab.tgz too
		return err
	}
	before := len(u.sources)
	if err = eachMember(data, u.limit, func(m member) error { return u.add(folder, depth, m) }); err != nil {
		u.sources = u.sources[:before]
	}
	if !bytes.HasPrefix(data, []byte(magicZip)) { // if a zip has a name twice, nothing says which file counts
		u.sources = append(u.sources[:before], withoutReplaced(u.sources[before:], depth)...)
	}
	return err
}

// withoutReplaced returns the sources of the archive at this depth without those that a later version replaces.
// tar --update appends the new version of a file, and unpacking such an archive leaves only that version.
func withoutReplaced(sources []source, depth int) (left []source) {
	// An archive without folders can have two files named snapshot.go, which belong to different packages.
	key := func(s source) string { return packageOf(s.text) + " " + s.stored }
	last := map[string]int{}
	for i, s := range sources {
		if s.depth == depth && s.err == nil {
			last[key(s)] = i
		}
	}
	for i, s := range sources {
		if s.depth != depth || i >= last[key(s)] {
			left = append(left, s)
		}
	}
	return left
}

// add records one file of a folder or archive. It reads Go files, unpacks nested archives, and keeps
// only the names of other files. depth is the number of archives around the file.
func (u *unpacker) add(folder string, depth int, m member) error {
	if u.entries++; u.entries > maxEntries {
		return errTooMany
	}
	stored := strings.ReplaceAll(m.name, `\`, "/")
	name := strings.ToValidUTF8(stored, "?")
	if m.mode.IsDir() || strings.HasSuffix(name, "/") {
		return nil
	}
	if name == "" || name[0] == '/' || slices.Contains(strings.Split(name, "/"), "..") {
		return fmt.Errorf("it contains a path that is not allowed: %q", m.name)
	}
	if name = path.Join(folder, name); isTooDeep(name) || len(m.name) > maxPath {
		return errTooDeep
	}
	switch {
	case slices.ContainsFunc(strings.Split(stored, "/"), isLitter), ourTestData.MatchString(name):
	case goEnding.MatchString(name):
		s := source{name: name, stored: path.Clean(m.name), depth: depth, err: errIrregular}
		if e, ok := parseUpload(path.Base(name)); ok && goEnding.MatchString(e.own) {
			s.own = e.originalName()
		}
		for part := range strings.SplitSeq(name, "/") {
			if e, ok := parseUpload(part); ok {
				if part != path.Base(name) {
					e.number = 0 // a student's backup_2026_1130_raft.zip only looks like a numbered upload
				}
				s.upload = e
				break
			}
		}
		if m.mode.IsRegular() {
			var saved []byte
			saved, s.err = u.read(m.open, maxFile)
			s.text = userfile.Text(saved)
			u.unpacked += int64(max(0, len(s.text)-len(saved))) // a text can take more memory as UTF-8
			if depth > 0 && s.err != nil && !errors.Is(s.err, errTooLarge) {
				return damaged(s.err)
			}
		}
		u.sources = append(u.sources, s)
	case looksPacked(name) && m.mode.IsRegular():
		u.note(name, u.archive(name, depth+1, m.open))
	case looksPacked(name):
		u.note(name, errIrregular)
	case !m.mode.IsRegular():
		u.others, u.links = append(u.others, name), append(u.links, cannotRead(name, errIrregular))
	case u.opensAll:
		if err := u.archive(name, depth+1, m.open); !errors.Is(err, errNoArchive) {
			u.note(name, err)
		}
	default:
		u.others = append(u.others, name)
	}
	if u.unpacked > maxUnpacked {
		return errTooMuch
	}
	return nil
}

func isTooDeep(name string) bool { return len(name) > maxPath || strings.Count(name, "/") > maxFolders }

// read reads a file of at most maxBytes bytes. It counts the bytes itself, because the size that an
// archive declares can be false.
func (u *unpacker) read(open func() (io.ReadCloser, error), maxBytes int) ([]byte, error) {
	r, err := open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(u.limit(r), int64(maxBytes)+1))
	if len(data) > maxBytes {
		return nil, fmt.Errorf("%w; at most %d bytes are read", errTooLarge, maxBytes)
	}
	return data, err
}

// limit returns a reader that fails when the submission has unpacked too much.
func (u *unpacker) limit(r io.Reader) io.Reader { return limited{r, &u.unpacked} }

type limited struct {
	r     io.Reader
	total *int64
}

func (l limited) Read(p []byte) (int, error) {
	if *l.total > maxUnpacked {
		return 0, errTooMuch
	}
	n, err := l.r.Read(p)
	*l.total += int64(n)
	return n, err
}
