// Command dist builds the archives of a release. `make dist` runs it in the root of the repository.
//
//	go run ./internal/dist [-out FOLDER] [linux/amd64 …]
//
// Each archive has raftkv, raftlab, a README, the licence, and the notices of all third-party code
// in the programs. The archives for Linux also have the systemd unit. The file SHA256SUMS has the
// checksums of the archives. The same commit and the same version of Go give the same bytes.
package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

var allSystems = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64", "windows/amd64"}

func main() {
	out := flag.String("out", "dist", "the folder for the archives")
	flag.Parse()
	systems := flag.Args()
	if len(systems) == 0 {
		systems = allSystems
	}
	if err := run(*out, systems); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(out string, systems []string) error {
	id, date, err := commit()
	if err != nil {
		return err
	}
	if err := refuseIgnoredSources(); err != nil {
		return err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	var sums bytes.Buffer
	for _, target := range systems {
		goos, goarch, ok := strings.Cut(target, "/")
		if !ok {
			return fmt.Errorf("unknown system %q; write it like %s", target, allSystems[0])
		}
		s := system{goos, goarch}
		files, err := contents(s, id)
		if err != nil {
			return err
		}
		name, pack := s.folder()+".tar.gz", packTar
		if goos == "windows" {
			name, pack = s.folder()+".zip", packZip
		}
		archive, err := pack(files, date)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(out, name), archive, 0o644); err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(archive), name)
		fmt.Println(filepath.Join(out, name))
	}
	return os.WriteFile(filepath.Join(out, "SHA256SUMS"), sums.Bytes(), 0o644)
}

// commit returns the abbreviated hash and the date of the commit that is checked out.
func commit() (id string, date time.Time, err error) {
	name, err := exec.Command("git", "describe", "--exclude=*", "--always", "--abbrev=12", "--dirty").Output()
	if err != nil {
		return "", date, fmt.Errorf("git describe: %w; run this in a clone", err)
	}
	when, err := exec.Command("git", "log", "-1", "--format=%cI").Output()
	if err == nil {
		date, err = time.Parse(time.RFC3339, strings.TrimSpace(string(when)))
	}
	return strings.TrimSpace(string(name)), date.UTC(), err
}

func packTar(files []file, date time.Time) ([]byte, error) {
	var archive bytes.Buffer
	zipped := gzip.NewWriter(&archive)
	w := tar.NewWriter(zipped)
	for _, f := range files {
		if err := w.WriteHeader(&tar.Header{Name: f.name, Mode: int64(f.mode), Size: int64(len(f.data)), ModTime: date}); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := errors.Join(w.Close(), zipped.Close())
	return archive.Bytes(), err
}

func packZip(files []file, date time.Time) ([]byte, error) {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	for _, f := range files {
		header := &zip.FileHeader{Name: f.name, Method: zip.Deflate, Modified: date}
		header.SetMode(f.mode)
		entry, err := w.CreateHeader(header)
		if err != nil {
			return nil, err
		}
		if _, err := entry.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return archive.Bytes(), err
}
