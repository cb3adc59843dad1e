//go:build !unix

package chaos

import (
	"errors"
	"os"
)

// killedExitCode is what os.ProcessState reports after Process.Kill on Windows.
const killedExitCode = 1

func stopProcess(*os.Process) error {
	return errors.New("this system cannot stop a process and continue it")
}

func continueProcess(*os.Process) error { return nil }
