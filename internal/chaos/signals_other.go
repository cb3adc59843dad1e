//go:build !unix

package chaos

import (
	"errors"
	"os"
)

func stopProcess(*os.Process) error {
	return errors.New("this system cannot stop a process and continue it")
}

func continueProcess(*os.Process) error { return nil }
