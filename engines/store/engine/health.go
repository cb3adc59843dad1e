package engine

import (
	"context"
	"flag"
	"fmt"

	"raftkv/internal/kv/daemon"
	"raftkv/raft"
)

// health implements `raftkv health` for a container image that contains only this program.
func health(id raft.ServerID, args []string) error {
	probe := daemon.Probe{ID: id}
	flags := flag.NewFlagSet("health", flag.ExitOnError)
	probe.AddFlags(flags)
	defer asTyped(flags, daemon.ProbeHelp)()
	if err := flags.Parse(args); err != nil {
		return err
	}
	address := flags.Arg(0)
	if flags.NArg() > 1 { // package flag stops at the address
		if err := flags.Parse(flags.Args()[1:]); err != nil || flags.NArg() > 0 {
			return fmt.Errorf("unknown argument %q; see health --help", flags.Arg(0))
		}
	}
	if err := probe.Ask(context.Background(), address); err != nil {
		return err
	}
	fmt.Println("ok")
	return nil
}
