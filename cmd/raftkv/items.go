package main

import (
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

// itemPrinter prints a list of keys and values incrementally, page by page, for scan and watch.
type itemPrinter struct {
	out, stderr io.Writer
	format      string
	encoding    api.Encoding

	withTTL, keysOnly bool

	begun  bool // the start of the list has been printed
	items  int  // how many items of this list have been printed
	warned bool
}

func (f *clientFlags) itemPrinter(cmd *cobra.Command, inBase64 bool) *itemPrinter {
	return &itemPrinter{out: cmd.OutOrStdout(), stderr: cmd.ErrOrStderr(), format: f.format, encoding: wanted(inBase64)}
}

// print adds items to the list. In a table, the column widths are computed for each call separately.
func (p *itemPrinter) print(items []api.Item) error {
	var text bytes.Buffer
	var err error
	switch p.format {
	case formatJSON:
		err = p.asJSON(&text, items)
	case formatTable:
		err = p.asTable(&text, items)
	default:
		p.asLines(&text, items)
	}
	if err != nil {
		return err
	}
	p.begun = true
	p.items += len(items)
	return p.write(text.Bytes())
}

func (p *itemPrinter) asJSON(text *bytes.Buffer, items []api.Item) error {
	if !p.begun {
		text.WriteString(`{"Items":[`)
	}
	for i, item := range items {
		if p.items+i > 0 {
			text.WriteByte(',')
		}
		item.Value, item.Encoding = api.EncodeValue(item.Value, p.encoding)
		if err := p.itemAsJSON(text, item); err != nil {
			return err
		}
		text.Truncate(text.Len() - len("\n"))
	}
	return nil
}

func (p *itemPrinter) itemAsJSON(text *bytes.Buffer, item api.Item) error {
	if !p.keysOnly {
		return printJSON(text, item)
	}
	return printJSON(text, struct {
		Key       string
		Version   uint64
		TTLMillis uint64 `json:",omitzero"`
	}{item.Key, item.Version, item.TTLMillis})
}

// lastColumns returns the columns after the key: the TTL and the value, each only if the flags ask for it.
func (p *itemPrinter) lastColumns(ttl, value string) (columns []any) {
	if p.withTTL {
		columns = append(columns, ttl)
	}
	if !p.keysOnly {
		columns = append(columns, value)
	}
	return columns
}

func ttlOf(item api.Item) string { return ttlText(time.Duration(item.TTLMillis) * time.Millisecond) }

func (p *itemPrinter) asTable(text *bytes.Buffer, items []api.Item) error {
	var rows [][]any
	if !p.begun {
		rows = append(rows, append([]any{"KEY", "VERSION"}, p.lastColumns("TTL", "VALUE")...))
	}
	for _, item := range items {
		rows = append(rows, append([]any{strconv.Quote(item.Key), item.Version}, p.lastColumns(ttlOf(item), strconv.Quote(item.Value))...))
	}
	return printTable(text, rows...)
}

func (p *itemPrinter) asLines(text *bytes.Buffer, items []api.Item) {
	for _, item := range items {
		if p.encoding == api.EncodingBase64 {
			item.Value, _ = api.EncodeValue(item.Value, p.encoding)
		}
		if !p.warned && (strings.ContainsAny(item.Key, "\t\n") || strings.Contains(item.Value, "\n")) {
			p.warned = true
			warn(p.stderr, "the key %q or its value contains a newline or a tab, so the output is not one line per key; "+
				"use -w json, or --base64 for values", item.Key)
		}
		text.WriteString(item.Key)
		for _, column := range p.lastColumns(ttlOf(item), item.Value) {
			fmt.Fprintf(text, "\t%s", column)
		}
		text.WriteByte('\n')
	}
}

// endScan ends the list. last is the last page of the scan.
func (p *itemPrinter) endScan(last kvclient.ScanResult) error {
	if p.format != formatJSON {
		return nil
	}
	var rest bytes.Buffer
	err := printJSON(&rest, struct {
		Next         string `json:",omitzero"`
		Stale        bool   `json:",omitzero"`
		AppliedIndex uint64
		Server       string `json:",omitzero"`
	}{last.Next, last.Stale, last.AppliedIndex, last.Server})
	if err != nil {
		return err
	}
	return p.write(append([]byte("],"), bytes.TrimPrefix(rest.Bytes(), []byte("{"))...))
}

func (p *itemPrinter) write(text []byte) error {
	if len(text) == 0 {
		return nil
	}
	if _, err := p.out.Write(text); err != nil {
		return outputFailure("cannot print the keys", err)
	}
	return nil
}
