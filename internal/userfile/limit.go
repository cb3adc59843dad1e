package userfile

import (
	"fmt"
	"io"
	"io/fs"
	"os"
)

// Limit is the size in bytes of the largest file that [Read] accepts. The largest files in real use are the simulator's
// traces, at around 10 MB.
const Limit = 256 << 20

// ErrTooLarge is the error for a file of more than [Limit] bytes.
var ErrTooLarge = fmt.Errorf("the file is larger than raftlab's limit of %d MiB; check that it is the right one", Limit>>20)

// Read is like [os.ReadFile], but returns [ErrTooLarge] instead of running out of memory.
func Read(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	tooLarge := &fs.PathError{Op: "read", Path: name, Err: ErrTooLarge}
	if info, err := file.Stat(); err == nil && info.Size() > Limit {
		return nil, tooLarge
	}
	data, err := io.ReadAll(io.LimitReader(file, Limit+1)) // a pipe does not know its size
	if len(data) > Limit {
		return nil, tooLarge
	}
	return data, err
}
