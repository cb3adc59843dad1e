package storage

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"raftkv/raft"
)

// The log is a sequence of files, its segments: log-0000000001, log-0000000002
// and so on. Only the last one is written to. A new segment is filled with zeros
// before it gets its name. So a later write does not change the size of the file,
// and one fdatasync is one write to the disk. For an exception, see largeBatch.
//
// A segment begins with a header. All numbers are little endian:
//
//	offset  0      8        12      16        24           32        48        64
//	        magic  format   header  sequence  number of    store id  reserved  first
//	               version  CRC     number    first batch            (zero)    record
//
// The header was durable before the file got its name. So a damaged header is
// never caused by a loss of power.
const (
	segmentMagic  = "raftkvlg"
	segmentHeader = 64 // bytes
	formatVersion = 1

	defaultSegmentBytes = 16 << 20
	maxSegmentBytes     = 1 << 30 // so that a foreign file cannot fill the memory
)

// segmentInfo is the content of a segment's header.
type segmentInfo struct {
	sequence   uint64
	firstBatch uint64 // the number of its first batch
	store      raft.StoreID
}

func segmentName(sequence uint64) string { return fmt.Sprintf("log-%010d", sequence) }

// segmentSequence returns the sequence number in the name of a segment.
func segmentSequence(name string) (sequence uint64, ok bool) {
	sequence, err := strconv.ParseUint(strings.TrimPrefix(name, "log-"), 10, 64)
	return sequence, err == nil && segmentName(sequence) == name
}

// headerCRC is the checksum of a header h of a segment or a snapshot, without the
// checksum itself. It is not seeded with the store id, because that id stands in
// the header.
func headerCRC(h []byte) uint32 {
	return checksum(checksum(0).of(h[:12])).of(h[16:])
}

func (s segmentInfo) encode() []byte {
	h := make([]byte, segmentHeader)
	copy(h, segmentMagic)
	binary.LittleEndian.PutUint32(h[8:], formatVersion)
	binary.LittleEndian.PutUint64(h[16:], s.sequence)
	binary.LittleEndian.PutUint64(h[24:], s.firstBatch)
	copy(h[32:], s.store[:])
	binary.LittleEndian.PutUint32(h[12:], headerCRC(h))
	return h
}

// parseSegment reads the header of segment b. Errors name the file.
func parseSegment(file string, b []byte) (segmentInfo, error) {
	if len(b) < segmentHeader || string(b[:8]) != segmentMagic {
		return segmentInfo{}, &CorruptError{file, 0, "it does not begin like a segment of the log"}
	}
	if headerCRC(b[:segmentHeader]) != binary.LittleEndian.Uint32(b[12:]) {
		return segmentInfo{}, &CorruptError{file, 0, "the checksum of the segment's header does not match"}
	}
	if v := binary.LittleEndian.Uint32(b[8:]); v > formatVersion {
		return segmentInfo{}, newerVersion(file, uint64(v))
	} else if v != formatVersion || !isZero(b[48:segmentHeader]) {
		return segmentInfo{}, &CorruptError{file, 8, "the header of the segment has an unknown value"}
	}
	return segmentInfo{
		sequence:   binary.LittleEndian.Uint64(b[16:]),
		firstBatch: binary.LittleEndian.Uint64(b[24:]),
		store:      raft.StoreID(b[32:48]),
	}, nil
}

func newerVersion(path string, version uint64) error {
	return fmt.Errorf("%s %w (format %d; this program knows formats up to %d)", path, ErrNewerVersion, version, formatVersion)
}

// If a batch of largeBatch bytes or more needs a new segment, the file system only
// reserves the room, which reads as zeros. Each sync in that segment costs a little
// more. But large batches fill it with few syncs, and the disk writes half as much.
const largeBatch = 12 << 10

// createSegment makes a segment of the given size, which begins with batch. The
// file and its name are durable when it returns. For reserveOnly, see largeBatch.
func createSegment(fsys FS, dir string, info segmentInfo, size int64, batch []byte, reserveOnly bool) error {
	return publish(fsys, dir, segmentTemp, segmentName(info.sequence), func(f File) error {
		begin := append(info.encode(), batch...)
		if _, err := f.WriteAt(begin, 0); err != nil {
			return err
		}
		if reserveOnly && allocate(f, size) {
			return nil
		}
		zeros := make([]byte, min(size, 1<<20))
		for at := int64(len(begin)); at < size; at += int64(len(zeros)) {
			if _, err := f.WriteAt(zeros[:min(int64(len(zeros)), size-at)], at); err != nil {
				return err
			}
		}
		return nil
	})
}

// A record in a segment. All numbers are little endian:
//
//	offset  0       4       8    9        12        16      24       28        32
//	        header  payload type reserved distance  batch   payload  reserved  payload,
//	        CRC     length       (zero)   from the  number  CRC      (zero)    zeros up to
//	                                      batch's                              a multiple
//	                                      start                                of 8 bytes
//
// A reader trusts the length only if the header's checksum is right, and the
// payload only if its own checksum is. Both are seeded with the store id, so
// records of another directory do not count.
const (
	recordHeader = 32 // bytes
	recordAlign  = 8  // bytes; a scan for records looks only at multiples of this
)

// recordType says what a payload is. No type is 0, because unused space is zero.
type recordType uint8

const (
	// The first record of every batch: term and vote, 8 bytes each.
	recordState recordType = 1
	// An index of 8 bytes and the bytes of raft.LogEntry.AppendTo. The entry
	// replaces everything in the log from its index on.
	recordEntry recordType = 2
	// A Reset: an index and a term, 8 bytes each. It drops the log. The next
	// entry follows this place.
	recordReset recordType = 3
)

const (
	statePayload = 16 // bytes
	resetPayload = 16
)

// record is a record with correct checksums. Its payload shares memory with the
// buffer that it was read from.
type record struct {
	kind     recordType
	distance int // from the start of the batch, in bytes
	batch    uint64
	reserved bool // whether a reserved byte is not zero
	payload  []byte
}

// recordSize returns how many bytes a record with a payload of n bytes takes.
func recordSize(n int) int {
	return (recordHeader + n + recordAlign - 1) / recordAlign * recordAlign
}

// checksum is CRC32C, begun with the store id.
type checksum uint32

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func newChecksum(store raft.StoreID) checksum {
	return checksum(crc32.Checksum(store[:], castagnoli))
}

func (c checksum) of(b []byte) uint32 { return crc32.Update(uint32(c), castagnoli, b) }

// batchWriter encodes the records of one batch.
type batchWriter struct {
	sum    checksum
	number uint64
	bytes  []byte
}

func (w *batchWriter) state(term raft.Term, vote raft.ServerID) {
	at := w.begin()
	w.bytes = binary.LittleEndian.AppendUint64(w.bytes, uint64(term))
	w.bytes = binary.LittleEndian.AppendUint64(w.bytes, uint64(vote))
	w.end(at, recordState)
}

func (w *batchWriter) reset(to raft.LogPosition) {
	at := w.begin()
	w.bytes = binary.LittleEndian.AppendUint64(w.bytes, uint64(to.Index))
	w.bytes = binary.LittleEndian.AppendUint64(w.bytes, uint64(to.Term))
	w.end(at, recordReset)
}

func (w *batchWriter) entry(index raft.Index, e raft.LogEntry) {
	at := w.begin()
	w.bytes = binary.LittleEndian.AppendUint64(w.bytes, uint64(index))
	w.bytes = e.AppendTo(w.bytes)
	w.end(at, recordEntry)
}

// begin leaves room for the header of a record and returns its offset.
func (w *batchWriter) begin() (at int) {
	at = len(w.bytes)
	w.bytes = append(w.bytes, make([]byte, recordHeader)...)
	return at
}

// end fills in the header of the record that begins at offset at.
func (w *batchWriter) end(at int, kind recordType) {
	header := w.bytes[at : at+recordHeader]
	payload := w.bytes[at+recordHeader:]
	binary.LittleEndian.PutUint32(header[4:], uint32(len(payload)))
	header[8] = byte(kind)
	binary.LittleEndian.PutUint32(header[12:], uint32(at)) // w.bytes begins with the batch
	binary.LittleEndian.PutUint64(header[16:], w.number)
	binary.LittleEndian.PutUint32(header[24:], w.sum.of(payload))
	binary.LittleEndian.PutUint32(header[0:], w.sum.of(header[4:]))
	padding := recordSize(len(payload)) - recordHeader - len(payload)
	w.bytes = append(w.bytes, make([]byte, padding)...)
}

const endsWithinRecord = "the file ends within a record"

// read reads the record at the beginning of b. If there is none, damage says why.
func (c checksum) read(b []byte) (r record, damage string) {
	r, length, damage := c.readHeader(b)
	if damage != "" {
		return record{}, damage
	}
	r.payload = b[recordHeader : recordHeader+length : recordHeader+length]
	if c.of(r.payload) != binary.LittleEndian.Uint32(b[24:]) {
		return record{}, "the checksum of the record does not match"
	}
	if !isZero(b[recordHeader+length : recordSize(length)]) {
		return record{}, "the padding of the record is not zero"
	}
	return r, ""
}

// readHeader reads everything but the payload. If damage is "", the payload is
// within b.
func (c checksum) readHeader(b []byte) (r record, length int, damage string) {
	if len(b) < recordHeader {
		return record{}, 0, endsWithinRecord
	}
	header := b[:recordHeader]
	if header[8] == 0 {
		return record{}, 0, "there is no record"
	}
	if c.of(header[4:]) != binary.LittleEndian.Uint32(header) {
		return record{}, 0, "the checksum of the record's header does not match"
	}
	n := int64(binary.LittleEndian.Uint32(header[4:]))
	if n > maxSegmentBytes || recordSize(int(n)) > len(b) {
		return record{}, 0, endsWithinRecord
	}
	return record{
		kind:     recordType(header[8]),
		distance: int(binary.LittleEndian.Uint32(header[12:])),
		batch:    binary.LittleEndian.Uint64(header[16:]),
		reserved: !isZero(header[9:12]) || !isZero(header[28:32]),
	}, int(n), ""
}

// scan calls found for every record in b after offset from. It ends when found
// returns false.
func (c checksum) scan(b []byte, from int, found func(at int, r record) (more bool)) {
	for at := from; at+recordHeader <= len(b); {
		// A record is never empty, so its first 8 bytes, with the length, are not zero.
		if binary.LittleEndian.Uint64(b[at:]) != 0 {
			if r, damage := c.read(b[at:]); damage == "" {
				if !found(at, r) {
					return
				}
				at += recordSize(len(r.payload))
				continue
			}
		}
		at += recordAlign
	}
}

func isZero(b []byte) bool {
	for _, x := range b {
		if x != 0 {
			return false
		}
	}
	return true
}
