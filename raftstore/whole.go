package raftstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"

	"github.com/containerd/errdefs"
	"golang.org/x/sys/unix"
)

// What bolt writes: a header on each page, and on the first two what the file is.
const (
	boltPageHeader  = 16
	boltMetaSize    = 64
	boltMagic       = 0xED0CDAED
	boltBranch      = 1
	boltLeaf        = 2
	boltBranchEntry = 16
	boltLeafEntry   = 16
	boltBucketSize  = 16 // before what an inline bucket holds
)

// errBolt says that a file is not as bolt leaves it.
var errBolt = errors.New("invalid bolt database structure")

// checkWhole refuses a bolt file that is damaged. bolt has a checksum on its
// first two pages only: with another one damaged, it would end the process, hide
// entries, or read in circles. And of the first two it takes the older one when
// the newer is damaged, without the last change.
//
// What the records hold is not looked at here: they are sealed, or have a sum.
func checkWhole(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	// After a write that failed, memory may hold what the disk does not.
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	info, err := f.Stat()
	if err != nil {
		return err
	}
	switch err := checkBolt(f, info.Size()); {
	case errors.Is(err, errBolt):
		return fmt.Errorf("%s is damaged: %w: %w", path, err, errdefs.ErrDataLoss)
	case err != nil:
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func checkBolt(r io.ReaderAt, size int64) error {
	b := &boltWalk{r: r, pageSize: int64(os.Getpagesize())}
	root, err := b.meta(size)
	if err != nil {
		return err
	}
	var names []string
	err = b.tree(root, nil, nil, func(name, bucket []byte, flags uint32) error {
		names = append(names, string(name))
		if flags != 1 || len(bucket) < boltBucketSize {
			return fmt.Errorf("%q is not a bucket: %w", name, errBolt)
		}
		if root := binary.NativeEndian.Uint64(bucket); root != 0 {
			return b.tree(root, nil, nil, boltRecords(string(name)))
		}
		page, err := parsePage(bucket[boltBucketSize:])
		if err == nil && (page.branch || page.used != len(bucket)-boltBucketSize) {
			err = errBolt
		}
		if err != nil {
			return fmt.Errorf("bucket %s: %w", name, err)
		}
		return page.each(boltRecords(string(name)))
	})
	if err == nil && !slices.Equal(names, []string{"conf", "logs"}) {
		return fmt.Errorf("unexpected buckets %q: %w", names, errBolt)
	}
	return err
}

// boltRecords refuses records that nobody would look for. Only by their names
// can be told that others are missing.
func boltRecords(bucket string) func(key, value []byte, flags uint32) error {
	return func(key, _ []byte, flags uint32) error {
		if flags != 0 || bucket == "logs" && len(key) != 8 || bucket == "conf" && !slices.Contains(stableKeys(), string(key)) {
			return fmt.Errorf("record %q in %s: %w", key, bucket, errBolt)
		}
		return nil
	}
}

// boltWalk is a bolt file as far as it has been walked through.
type boltWalk struct {
	r        io.ReaderAt
	pageSize int64
	seen     []bool // by page
}

// meta reads the first two pages. bolt writes them in turn, so they are one
// change apart. It returns the page where the newer one's tree begins.
func (b *boltWalk) meta(size int64) (root uint64, err error) {
	var changes [2]uint64
	var pages uint64
	for i := range changes {
		var m [boltMetaSize]byte
		if _, err := b.r.ReadAt(m[:], int64(i)*b.pageSize+boltPageHeader); errors.Is(err, io.EOF) {
			return 0, fmt.Errorf("unexpected size of %d bytes: %w", size, errBolt)
		} else if err != nil {
			return 0, err
		}
		order := binary.NativeEndian
		sum := fnv.New64a()
		_, _ = sum.Write(m[:56]) // never fails
		if order.Uint32(m[:]) != boltMagic || order.Uint64(m[56:]) != sum.Sum64() || int64(order.Uint32(m[8:])) != b.pageSize {
			return 0, fmt.Errorf("page %d: %w", i, errBolt)
		}
		changes[i] = order.Uint64(m[48:])
		if i == 0 || changes[1] > changes[0] {
			root, pages = order.Uint64(m[16:]), order.Uint64(m[40:])
		}
	}
	if changes[0]+1 != changes[1] && changes[1]+1 != changes[0] {
		return 0, fmt.Errorf("meta pages have inconsistent transaction IDs %d and %d: %w", changes[0], changes[1], errBolt)
	}
	if need := int64(pages) * b.pageSize; size < need { //nolint:gosec // under the checksum
		return 0, fmt.Errorf("file is truncated to %d of %d bytes: %w", size, need, errBolt)
	}
	b.seen = make([]bool, pages)
	return root, nil
}

// tree walks through the tree that begins at a page, whose keys must be from low
// on and below high, if that is given.
func (b *boltWalk) tree(id uint64, low, high []byte, record func(key, value []byte, flags uint32) error) error {
	data, err := b.read(id)
	if err != nil {
		return err
	}
	page, err := parsePage(data)
	switch {
	case err != nil:
	case page.id != id || len(page.keys) == 0:
		err = errBolt
	case bytes.Compare(page.keys[0], low) < 0 || high != nil && bytes.Compare(page.keys[len(page.keys)-1], high) >= 0:
		err = fmt.Errorf("keys are outside the page's range: %w", errBolt)
	}
	if err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	if !page.branch {
		return page.each(record)
	}
	for i, key := range page.keys {
		next := high
		if i+1 < len(page.keys) {
			next = page.keys[i+1]
		}
		if err := b.tree(page.below[i], key, next, record); err != nil {
			return err
		}
	}
	return nil
}

// read returns a page with those that belong to it. Each is read once.
func (b *boltWalk) read(id uint64) ([]byte, error) {
	if id < 2 || id >= uint64(len(b.seen)) {
		return nil, fmt.Errorf("invalid reference to page %d: %w", id, errBolt)
	}
	at := int64(id) * b.pageSize //nolint:gosec // below the number of pages
	var header [boltPageHeader]byte
	if _, err := b.r.ReadAt(header[:], at); err != nil {
		return nil, err
	}
	end := id + 1 + uint64(binary.NativeEndian.Uint32(header[12:]))
	if end > uint64(len(b.seen)) {
		return nil, fmt.Errorf("page %d extends past the end of the file: %w", id, errBolt)
	}
	for i := id; i < end; i++ {
		if b.seen[i] {
			return nil, fmt.Errorf("page %d is referred to twice: %w", i, errBolt)
		}
		b.seen[i] = true
	}
	data := make([]byte, int64(end-id)*b.pageSize) //nolint:gosec // below the number of pages
	_, err := b.r.ReadAt(data, at)
	return data, err
}
