package main

import (
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/api"
	"raftkv/internal/kv/setting"
)

// readVariables sets the flags of serve that are not on the command line from their RAFTKV_… variables.
// Hidden flags have no variable.
func (f *serveFlags) readVariables(cmd *cobra.Command) (err error) {
	var names, given []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed {
			given = append(given, flag.Name)
		}
		if !flag.Hidden && flag.Name != "help" {
			names = append(names, flag.Name)
		}
	})
	f.variables, err = setting.Read(names, given, func(name, value string) error {
		return errors.Unwrap(cmd.Flags().Set(name, value)) // the outer error names the flag
	})
	if err != nil {
		return &failure{code: api.ExitRefused, text: err.Error(), format: f.logFormat}
	}
	return nil
}

// explain adds to a failure of serve the names of the variables that supplied the wrong values, and makes
// the failure print in the format of the log.
func (f *serveFlags) explain(err error) error {
	if failed, ok := errors.AsType[*failure](err); ok {
		failed.text, failed.format = f.variables.Explain(failed.text), f.logFormat
	}
	return err
}
