package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// scale runs all measures of cmd/scale, and keeps what they print.
func (h *harness) scale(ctx context.Context) error {
	var printed strings.Builder
	c := exec.CommandContext(ctx, filepath.Join(h.programs, "scale"), "--raftkv", filepath.Join(h.programs, "raftkv"),
		"--data", h.scratch, "growth", "large", "expiry", "idempotency")
	c.Stdout, c.Stderr = io.MultiWriter(os.Stdout, &printed), os.Stderr
	if err := c.Run(); err != nil {
		return fmt.Errorf("scale: %w", err)
	}
	h.results.Scale = printed.String()
	return nil
}
