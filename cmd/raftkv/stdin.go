package main

import (
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/internal/kv/bom"
)

// readInput reads standard input, up to the size limit of a request. The argument what names the input in
// error messages, for example "the value".
func (f *clientFlags) readInput(cmd *cobra.Command, what string) (input []byte, _ error) {
	err := f.withinLimits(cmd, func(l api.Limits) error {
		left := int64(l.BodyBytes-len(input)) + 1
		more, err := untilSignal(cmd.Context(), 0, func() ([]byte, error) {
			return io.ReadAll(io.LimitReader(cmd.InOrStdin(), left))
		})
		if err != nil {
			return refused("nothing was sent: cannot read %s from standard input: %v", what, err)
		}
		if input = append(input, more...); len(input) > l.BodyBytes {
			return tooLarge("%s on standard input is longer than %d bytes, and the limit for a value is %d bytes; split it", what, l.BodyBytes, l.ValueBytes)
		}
		return nil
	})
	return input, err
}

// The values of --stdin.
const (
	stdinRaw    = "raw"
	stdinBase64 = "base64"
)

// readValue returns the value on standard input.
func (o *writeOptions) readValue(f *clientFlags, cmd *cobra.Command) (string, error) {
	if o.stdin != "" && o.stdin != stdinRaw && o.stdin != stdinBase64 {
		return "", refused("unknown --stdin %q; use raw or base64", o.stdin)
	}
	input, err := f.readInput(cmd, "the value")
	if err != nil {
		return "", err
	}
	// A command that fails before the | prints nothing, and docker exec without -i passes nothing on.
	if in, ok := cmd.InOrStdin().(*os.File); ok && canBlock(in) && len(input) == 0 && o.stdin == "" && cmd.Name() != "append" {
		return "", refused("nothing was sent: standard input is empty; check the command that should have written it, " +
			"or add --stdin raw to store an empty value")
	}
	value := string(input)
	if o.stdin == stdinRaw || o.stdin == "" && !o.base64 {
		return value, nil
	}
	decoded, err := decodeBase64(string(bom.Decode(input)))
	switch {
	case o.stdin == stdinBase64 && err != nil:
		return "", refused("nothing was sent: standard input is not valid padded base64; encode it, or omit --stdin base64")
	case o.stdin == stdinBase64:
		return decoded, nil
	case err == nil && decoded != "": // only a warning, because plain text such as "test\n" can be valid base64
		warn(cmd.ErrOrStderr(), "standard input looks like base64, but is stored unchanged: --base64 is only for arguments "+
			"and output; add --stdin base64 to decode it, or --stdin raw to store it as is")
	}
	return value, nil
}

// decodeBase64 ignores spaces and line ends, because the program base64 wraps its lines.
func decodeBase64(text string) (string, error) {
	return api.EncodingBase64.Decode(strings.Join(strings.Fields(strings.ReplaceAll(text, string(byteOrderMark), "")), ""))
}
