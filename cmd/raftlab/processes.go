package main

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/internal/bugs"
	"raftkv/internal/chaos"
	"raftkv/internal/userfile"
)

// processFlags are the flags of chaos for real processes.
type processFlags struct {
	on       bool
	duration time.Duration
	keep     string
	faults   []string
	shared   bool
	apps     bool
	kills    int
	binary   string
	etcd     string
}

func (f *processFlags) add(c *cobra.Command) {
	c.Flags().BoolVar(&f.on, "processes", false, "run three real servers on this machine")
	c.Flags().DurationVar(&f.duration, "duration", time.Minute, "with --processes: how long to run")
	c.Flags().StringVar(&f.keep, "keep", "", "with --processes: keep data and logs in this `DIR`")
	c.Flags().BoolVar(&f.shared, "shared-client", false, "with --processes: 64 goroutines share one client, and every call must be applied; lost results are counted")
	c.Flags().BoolVar(&f.apps, "applications", false, "with --processes: also run transfers, a lock, watches, a counter and a queue, and kill their clients")
	c.Flags().IntVar(&f.kills, "kills", 0, "with --processes: stop after this many kills instead of after --duration")
	c.Flags().StringVar(&f.binary, "binary", "", "with --processes: run this `PROGRAM` from engines/store instead of raftkv")
	c.Flags().StringVar(&f.etcd, "etcd", "", "with --binary raftkv-etcd: the `ADDRESSES` of an etcd test cluster; the run leaves keys named chaos-* in it")
	c.Flags().StringSliceVar(&f.faults, "faults", nil, "with --processes: a comma-separated `LIST` of the faults to inject (default all): "+faultNames(chaos.AllFaults))
}

func faultNames(faults []chaos.Fault) string {
	var names []string
	for _, fault := range faults {
		names = append(names, string(fault))
	}
	return strings.Join(names, ", ")
}

// run runs chaos on real processes. The seed decides the order of the faults, but two runs
// with one seed still differ.
func (f *processFlags) run(c *cobra.Command, seed uint64) error {
	known := chaos.AllFaults
	switch {
	case f.etcd != "" && f.binary == "":
		return fmt.Errorf("--etcd needs --binary with the path of raftkv-etcd")
	case f.etcd != "":
		known = chaos.GatewayFaults
	case f.binary != "":
		known = chaos.EngineFaults
	}
	var faults []chaos.Fault
	for _, name := range f.faults {
		if !slices.Contains(known, chaos.Fault(name)) {
			return fmt.Errorf("unknown fault %q for this program; choose from %s", name, faultNames(known))
		}
		faults = append(faults, chaos.Fault(name))
	}
	if faults == nil {
		faults = known
	}
	dir := f.keep
	if dir == "" {
		temp, err := os.MkdirTemp("", "raftlab-processes-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(temp)
		dir = temp
	}
	binary := f.binary
	if binary == "" {
		var err error
		if binary, err = buildProgram("raftkv/cmd/raftkv", dir); err != nil {
			return err
		}
	}
	var applications string
	if f.apps {
		var err error
		if applications, err = buildProgram("raftkv/internal/chaos/app/chaos-app", dir); err != nil {
			return err
		}
	}
	report, err := chaos.Run(c.Context(), chaos.Config{
		Binary:       binary,
		Etcd:         f.etcd,
		Dir:          dir,
		Duration:     f.duration,
		Seed:         seed,
		Faults:       faults,
		SharedClient: f.shared,
		Applications: applications,
		Kills:        f.kills,
		Log:          c.ErrOrStderr(),
	})
	fmt.Fprintln(c.OutOrStdout(), report)
	if err != nil {
		fmt.Fprintln(c.OutOrStdout(), "FAILED", err)
		return errFound
	}
	return nil
}

// buildProgram builds a main package of the sources into dir, and returns the program.
func buildProgram(mainPackage, dir string) (string, error) {
	name := path.Base(mainPackage)
	program, err := userfile.Abs(filepath.Join(dir, name))
	if err != nil {
		return "", err
	}
	if runtime.GOOS == "windows" {
		program += ".exe"
	}
	root, err := bugs.Root(".")
	if err != nil {
		return "", fmt.Errorf("cannot build %s: %w", name, err)
	}
	if out, err := bugs.Files(nil).Go(context.Background(), root, "build", "-o", program, mainPackage); err != nil {
		return "", fmt.Errorf("cannot build %s: %w: %s", name, err, out)
	}
	return program, nil
}
