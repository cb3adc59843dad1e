package grade

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"regexp"

	"github.com/bodgit/sevenzip"
	"github.com/klauspost/compress/zstd"
	"github.com/nwaples/rardecode/v2"
	"github.com/ulikunitz/xz"
)

// archiveEnding matches the file extension of an archive. The extension only says that a file is an
// archive; the file's first bytes determine the format.
var archiveEnding = regexp.MustCompile(`(?i)(\.(zip|7z|rar|tar|tgz|tbz2?|txz|gz|bz2|xz|zst))+$`)

var (
	errNoArchive = errors.New("it is not a zip, tar, 7z or rar archive")
	errPassword  = errors.New("it has a password")
)

// member is a file in a folder or an archive.
type member struct {
	name string
	mode fs.FileMode
	open func() (io.ReadCloser, error)
}

// eachMember calls visit with each file of an archive. The function limit wraps a reader so that its bytes
// count against the submission's size limit. visit must also wrap each file that it reads with that
// function.
func eachMember(data []byte, limit func(io.Reader) io.Reader, visit func(member) error) error {
	begins := func(magic string) bool { return bytes.HasPrefix(data, []byte(magic)) }
	packed := bytes.NewReader(data)
	var stream io.Reader
	var err error
	switch {
	case len(data) > 262 && string(data[257:262]) == "ustar":
		stream = packed
	case begins("PK"):
		return eachOfZip(packed, visit)
	case begins("7z\xbc\xaf"):
		return eachOf7z(packed, visit)
	case begins("Rar!"):
		return eachOfRar(packed, limit, visit)
	case begins("\x1f\x8b"):
		stream, err = gzip.NewReader(packed)
	case begins("BZh"):
		stream = bzip2.NewReader(packed)
	case begins("\xfd7zXZ"):
		stream, err = xz.NewReader(packed)
	case begins("\x28\xb5\x2f\xfd"):
		decoder, err := zstd.NewReader(packed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxUnpacked))
		if err != nil {
			return err
		}
		defer decoder.Close()
		stream = decoder
	default:
		return errNoArchive
	}
	if err != nil {
		return err
	}
	return eachOfTar(tar.NewReader(limit(stream)), visit)
}

func eachOfZip(packed *bytes.Reader, visit func(member) error) error {
	z, err := zip.NewReader(packed, packed.Size())
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return err
	}
	for _, f := range z.File {
		if f.Flags&1 != 0 {
			return errPassword
		}
		if err := visit(member{f.Name, f.Mode(), f.Open}); err != nil {
			return err
		}
	}
	return nil
}

func eachOf7z(packed *bytes.Reader, visit func(member) error) error {
	z, err := sevenzip.NewReader(packed, packed.Size())
	if err != nil {
		return err
	}
	// To reach a file, the 7z reader decompresses the files before it, and those bytes are not counted
	// against the submission's size limit. So check the sizes that the archive declares instead.
	left := uint64(maxUnpacked)
	for _, f := range z.File {
		if f.UncompressedSize > left {
			return errTooMuch
		}
		left -= f.UncompressedSize
		if err := visit(member{f.Name, f.Mode(), f.Open}); err != nil {
			return err
		}
	}
	return nil
}

func eachOfRar(packed io.Reader, limit func(io.Reader) io.Reader, visit func(member) error) error {
	r, err := rardecode.NewReader(packed, rardecode.MaxDictionarySize(maxUnpacked))
	for err == nil {
		var h *rardecode.FileHeader
		if h, err = r.Next(); errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = visit(member{h.Name, h.Mode(), opener(r)})
		}
		if err == nil {
			_, err = io.Copy(io.Discard, limit(r)) // otherwise Next unpacks the rest without a limit
		}
	}
	return err
}

func eachOfTar(r *tar.Reader, visit func(member) error) error {
	for {
		h, err := r.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil && !errors.Is(err, tar.ErrInsecurePath):
			return err
		}
		mode := h.FileInfo().Mode()
		if h.Typeflag == tar.TypeLink {
			mode |= fs.ModeSymlink
		}
		if err := visit(member{h.Name, mode, opener(r)}); err != nil {
			return err
		}
	}
}

func opener(r io.Reader) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return io.NopCloser(r), nil }
}
