package grade

// The reader of 7z allocates what an archive's header asks for, and it has no option to limit that. An archive
// of a hundred bytes can ask for a gigabyte, and Go cannot recover if it runs out of memory. The reader of xz
// can need several times as much memory as the data that it unpacks. So these two formats are unpacked by a
// second process of this program, which has limits.

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"github.com/bodgit/sevenzip"
	"github.com/ulikunitz/xz"

	"raftkv/internal/gotool"
	"raftkv/internal/ulimit"
	"raftkv/rafttest/program"
)

// unpackerFlag is the only argument of the second process.
const unpackerFlag = "--unpack-archive"

// unpackerLimits leave room for a dictionary that holds all the unpacked data. It grows by doubling, so it takes
// twice its final size.
var unpackerLimits = program.Limits{CPU: time.Minute, Memory: 3 * maxUnpacked}

// exitRefused is the exit code of a second process that has printed why it cannot read the archive.
const exitRefused = 3

var errTooHard = errors.New("it is damaged, or needs too much memory or time to unpack")

// UnpackIfAsked must be the first call of a program that marks submissions. If the process was started to unpack
// an archive, it converts its standard input into a tar archive on its standard output, and exits.
func UnpackIfAsked() {
	if len(os.Args) != 2 || os.Args[1] != unpackerFlag {
		return
	}
	out := bufio.NewWriter(os.Stdout)
	if err := cmp.Or(writeTar(out, os.Stdin), out.Flush()); err != nil {
		fmt.Fprint(os.Stderr, err)
		os.Exit(exitRefused)
	}
	// Linux lets one allocation pass the limit if Go has reserved its addresses before, and refuses only the
	// next one. Whether a next one comes is chance, and a mark must not depend on chance.
	var memory runtime.MemStats
	if runtime.ReadMemStats(&memory); runtime.GOOS == "linux" && memory.Sys > unpackerLimits.Memory {
		os.Exit(1)
	}
	os.Exit(0)
}

func writeTar(w io.Writer, archive io.Reader) error {
	data, err := io.ReadAll(archive)
	if err != nil {
		return err
	}
	if bytes.HasPrefix(data, []byte(magic7z)) {
		return damaged(convert7z(tar.NewWriter(w), bytes.NewReader(data)))
	}
	data = bytes.TrimRight(data, "\x00") // a stream ends with "YZ", so zeros are padding
	// The dictionary grows with the data, so every size that xz writes can be allowed.
	r, err := xz.ReaderConfig{DictCap: math.MaxInt32}.NewReader(bytes.NewReader(data))
	if err == nil {
		_, err = io.Copy(w, r)
	}
	return damaged(err)
}

func convert7z(w *tar.Writer, packed *bytes.Reader) error {
	z, err := sevenzip.NewReader(packed, packed.Size())
	if err != nil {
		return err
	}
	for _, f := range z.File {
		if f.UncompressedSize > maxUnpacked {
			return errTooMuch
		}
		switch {
		case f.Mode().IsRegular():
			err = copy7z(w, f)
		case !f.Mode().IsDir():
			err = w.WriteHeader(&tar.Header{Name: f.Name, Typeflag: tar.TypeSymlink})
		}
		if err != nil {
			return err
		}
	}
	return w.Close()
}

// copy7z compares the checksum, because the 7z reader does not. An archive without checksums has zeros.
func copy7z(w *tar.Writer, f *sevenzip.File) error {
	if err := w.WriteHeader(&tar.Header{Name: f.Name, Size: f.FileInfo().Size()}); err != nil {
		return err
	}
	r, err := f.Open()
	if err != nil {
		return err
	}
	sum := crc32.NewIEEE()
	if _, err = io.Copy(io.MultiWriter(w, sum), r); err == nil && f.CRC32 != 0 && f.CRC32 != sum.Sum32() {
		err = fmt.Errorf("%s has the wrong checksum", f.Name)
	}
	return errors.Join(err, r.Close())
}

// eachOfConfined is eachMember for 7z and xz.
func eachOfConfined(data []byte, limit func(io.Reader) io.Reader, visit func(member) error) error {
	self, err := os.Executable()
	var said strings.Builder
	cmd := exec.Command(self, unpackerFlag)
	cmd.Stderr = &said
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err = errors.Join(err, inErr, outErr); err == nil {
		err = unpackerLimits.Start(cmd)
	}
	if err != nil {
		return fmt.Errorf("%w: the system cannot start the unpacker: %w", gotool.ErrSetup, err)
	}
	// The process gets the archive only when its limits are set. If it has died, Wait says so.
	_, _ = in.Write(data)
	_ = in.Close()
	stream := limit(out)
	err = eachOfTar(stream, visit)
	if _, rest := io.Copy(io.Discard, stream); rest != nil { // the submission has reached its limit
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return rest
	}
	switch failed := cmd.Wait(); {
	case failed == nil:
		return err
	case cmd.ProcessState.ExitCode() == exitRefused:
		return errors.New(said.String())
	}
	if lower := errors.Join(ulimit.Time(unpackerLimits.CPU), ulimit.Memory(unpackerLimits.Memory)); lower != nil {
		return fmt.Errorf("%w: the unpacker died (%v), and %w", gotool.ErrSetup, cmd.ProcessState, lower)
	}
	return errTooHard
}
