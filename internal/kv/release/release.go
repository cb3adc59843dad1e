// Package release says which release of raftkv a binary was built from.
package release

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
)

// Number is the number of this release, and the first row of the table in CHANGELOG.md. It is a
// constant, so that a binary knows its release however it was built.
const Number = "0.28"

// Line returns what a program prints for --version, such as "raftkv 1.2 go1.27.0 linux/amd64".
func Line(program string) string {
	return fmt.Sprintf("%s %s %s %s/%s", program, Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// Version returns [Number] and the commit as one word: "1.2+1a2b3c4d5e6f", or "1.2+1a2b3c4d5e6f.dirty"
// if the clone had changes. If the go command has not recorded the commit, it returns only "1.2".
func Version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Number
	}
	return versionOf(info)
}

// pseudoVersion is how the go command names a commit of a module that it has downloaded.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

// versionOf returns the [Version] of the program that has this build information.
func versionOf(info *debug.BuildInfo) string {
	commit, dirty := "", ""
	if replaced := info.Main.Replace; replaced != nil {
		if m := pseudoVersion.FindStringSubmatch(replaced.Version); m != nil {
			commit = m[1]
		}
	}
	for _, setting := range info.Settings {
		switch {
		case setting.Key == "vcs.revision":
			commit = setting.Value
		case setting.Key == "vcs.modified" && setting.Value == "true":
			dirty = ".dirty"
		}
	}
	if commit == "" {
		return Number
	}
	return fmt.Sprintf("%s+%.12s%s", Number, commit, dirty)
}
