// Package setting parses flags and RAFTKV_… variables tolerantly, as people type them. All programs use
// it, with package flag or with pflag. These are its main parts:
//
//   - [AsTyped] wraps the [Value] of a flag. The wrapper removes stray spaces, and refuses text that
//     would be misread.
//   - [Variables] are the flags that a server has taken from RAFTKV_… variables.
//   - [Placeholder] names the value of a flag in the help.
package setting

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// isFiller reports whether r is white space or a byte order mark, which an editor or a shell can leave
// around a value.
func isFiller(r rune) bool { return unicode.IsSpace(r) || r == '\uFEFF' }

// Trim removes spaces, line ends and byte order marks around s.
func Trim(s string) string { return strings.TrimFunc(s, isFiller) }

// List returns the items of a list with commas, spaces or line ends between them.
func List(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || isFiller(r) })
}

// Value is the value of a flag. It has the methods of pflag.Value, so that this package need not import
// pflag.
type Value interface {
	String() string
	Set(string) error
	Type() string
}

// addressFlags are the flags that hold addresses. Spaces around their values are removed.
var addressFlags = []string{
	"endpoints", "http", "raft", "advertise-http", "advertise-raft", "metrics-http", "cluster", "join", "pprof",
}

// dataFlags hold keys, values and names, which can be any text.
var dataFlags = []string{"prefix", "after", "value", "idempotency-key", "cluster-name"}

// AsTyped wraps v, the value of the flag with this name. The result reads numbers as decimal, refuses a
// negative duration and a path with an unexpanded ~, and ignores spaces and line ends around numbers, durations and addresses.
func AsTyped(name string, v Value) Value {
	switch kind := v.Type(); {
	case isInteger(kind):
		return cleaned{v, Decimal, nil}
	case kind == "float64":
		return cleaned{v, Trim, checkFloat}
	case kind == "duration":
		return cleaned{v, Trim, checkDuration}
	case kind == "bool":
		return cleaned{v, Trim, checkBool}
	case name == "log-level":
		return cleaned{v, Trim, checkLogLevel}
	case slices.Contains(addressFlags, name):
		return cleaned{v, Trim, nil}
	case kind == "string" && !slices.Contains(dataFlags, name):
		return cleaned{v, func(s string) string { return s }, checkTilde}
	}
	return v
}

// checkTilde refuses a ~ that no shell has expanded, as in --data=~/x, unless a folder named ~ exists.
func checkTilde(path string) error {
	if first, _, _ := strings.Cut(filepath.ToSlash(path), "/"); first != "~" {
		return nil
	}
	if _, err := os.Lstat("~"); err != nil {
		return errors.New("no shell has expanded the ~; use $HOME, or the whole path")
	}
	return nil
}

func isInteger(kind string) bool {
	return slices.Contains([]string{"int", "int64", "uint", "uint64"}, kind)
}

type cleaned struct {
	Value
	clean func(string) string
	check func(string) error // can be nil
}

func (c cleaned) Set(s string) error {
	s = c.clean(s)
	if c.check != nil {
		if err := c.check(s); err != nil {
			return err
		}
	}
	return c.Value.Set(s)
}

var leadingZeros = regexp.MustCompile(`^([+-]?)0[0_]*(\d)`)

// Decimal removes leading zeros, which would make a number octal.
func Decimal(s string) string { return leadingZeros.ReplaceAllString(Trim(s), "$1$2") }

// SaysZero reports whether all digits in s are 0. Callers use it to refuse a tiny value that would be
// rounded to zero, because zero often means "no limit".
func SaysZero(s string) bool { return !strings.ContainsAny(s, "123456789") }

func checkFloat(s string) error {
	if f, err := strconv.ParseFloat(s, 64); err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return errors.New("use a number such as 100 or 0.5")
	}
	return nil
}

func checkDuration(s string) error {
	switch d, err := time.ParseDuration(s); {
	case err != nil, d == 0 && !SaysZero(s):
		return errors.New("use a number and its unit, such as 500ms, 1.5s, 10m or 48h")
	case d < 0:
		return errors.New("a duration cannot be negative")
	}
	return nil
}

func checkBool(s string) error {
	if _, err := strconv.ParseBool(s); err != nil {
		return errors.New("must be true or false")
	}
	return nil
}

func checkLogLevel(s string) error {
	if new(slog.Level).UnmarshalText([]byte(s)) != nil {
		return errors.New("use debug, info, warn or error")
	}
	return nil
}
