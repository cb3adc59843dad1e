package engine

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"

	"raftkv/internal/kv/daemon"
	"raftkv/internal/kv/setting"
)

// typedValue adapts a [flag.Value] to [setting.Value], by adding the method Type.
type typedValue struct {
	flag.Value
	kind string
}

func (v typedValue) Type() string { return v.kind }

func (v typedValue) Set(text string) error {
	err := v.Value.Set(text)
	if err != nil && v.kind == "uint" { // package flag says only "parse error"
		return errors.New("must be a non-negative integer")
	}
	return err
}

// printHelp prints the given text, and then the flags in the form of raftkv's help, as in --id N. Package
// flag would print -id uint.
func printHelp(flags *flag.FlagSet, text string) {
	out := flags.Output()
	fmt.Fprintf(out, "%s\n\nFlags:\n", text)
	flags.VisitAll(func(f *flag.Flag) {
		kind, _ := flag.UnquoteUsage(f)
		placeholder, usage := setting.Placeholder(f.Name, cmp.Or(kind, "bool"), f.Usage)
		if !slices.Contains([]string{"", "0", "false"}, f.DefValue) {
			usage += " (default " + f.DefValue + ")"
		}
		fmt.Fprintf(out, "  %s\n        %s\n", strings.TrimSpace("--"+f.Name+" "+placeholder), usage)
	})
}

// asTyped wraps each flag's value with [setting.AsTyped], so that, as in raftkv, numbers are decimal and
// spaces around them are ignored. Calling restore removes the wrappers. asTyped also sets flags.Usage
// to print text, followed by the list of flags.
func asTyped(flags *flag.FlagSet, text string) (restore func()) {
	own := map[*flag.Flag]flag.Value{}
	flags.VisitAll(func(f *flag.Flag) {
		if kind, _ := flag.UnquoteUsage(f); kind != "" && kind != "value" { // skip switches and custom values, which may take no argument
			own[f], f.Value = f.Value, setting.AsTyped(f.Name, typedValue{f.Value, kind})
		}
	})
	restore = func() {
		for f, value := range own {
			f.Value = value
		}
	}
	flags.Usage = func() {
		restore() // flag.UnquoteUsage can name a value's type only if the value is not wrapped
		printHelp(flags, text)
	}
	return restore
}

// readFlags parses the arguments of serve. It then sets the flags that are not among the arguments from
// their RAFTKV_… environment variables.
func readFlags(args []string) (setting.Variables, error) {
	defer asTyped(flag.CommandLine, "Serve runs one server until SIGINT or SIGTERM.\n\n"+daemon.VariablesHelp)()
	if err := flag.CommandLine.Parse(args); err != nil {
		return nil, err
	}
	if flag.NArg() > 0 {
		return nil, fmt.Errorf("unknown argument %q; see serve --help", flag.Arg(0))
	}
	var names, given []string
	flag.VisitAll(func(f *flag.Flag) { names = append(names, f.Name) })
	flag.Visit(func(f *flag.Flag) { given = append(given, f.Name) })
	return setting.Read(names, given, flag.Set)
}
