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
func checkWhole(path string, recovering bool) error {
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
	switch err := checkBolt(f, info.Size(), recovering); {
	case errors.Is(err, errBolt):
		return fmt.Errorf("%s is damaged: %w: %w", path, err, errdefs.ErrDataLoss)
	case err != nil:
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func checkBolt(r io.ReaderAt, size int64, recovering bool) error {
	b := &boltWalk{r: r}
	root, err := b.meta(size, recovering)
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

// boltMeta is a valid meta page; the zero value stands for an invalid one.
type boltMeta struct {
	pageSize          int64
	root, pages, txID uint64
}

func (b *boltWalk) readMeta(offset int64) (boltMeta, error) {
	var m [boltMetaSize]byte
	if _, err := b.r.ReadAt(m[:], offset+boltPageHeader); err != nil && !errors.Is(err, io.EOF) {
		return boltMeta{}, err
	}
	order := binary.NativeEndian
	sum := fnv.New64a()
	_, _ = sum.Write(m[:56]) // never fails
	pageSize := int64(order.Uint32(m[8:]))
	if order.Uint32(m[:]) != boltMagic || order.Uint64(m[56:]) != sum.Sum64() || offset != 0 && offset != pageSize {
		return boltMeta{}, nil
	}
	return boltMeta{pageSize, order.Uint64(m[16:]), order.Uint64(m[40:]), order.Uint64(m[48:])}, nil
}

// meta reads the first two pages. bolt writes them in turn, so they are one
// change apart. It returns the page where the newer one's tree begins.
func (b *boltWalk) meta(size int64, recovering bool) (root uint64, err error) {
	var older boltMeta
	newer, err := b.readMeta(0)
	// The page size is that of the kernel that created the file. Like bolt, search
	// for the second page, in case the first is damaged.
	for offset := int64(1 << 10); err == nil && older.pageSize == 0 && offset <= 16<<20; offset *= 2 {
		older, err = b.readMeta(offset)
	}
	if newer.pageSize == 0 || older.txID > newer.txID {
		newer, older = older, newer
	}
	need := int64(newer.pages) * newer.pageSize //nolint:gosec // under the checksum
	switch {
	case err != nil:
		return 0, err
	case newer.pageSize == 0:
		return 0, fmt.Errorf("no valid meta page: %w", errBolt)
	case size < need:
		return 0, fmt.Errorf("file is truncated to %d of %d bytes: %w", size, need, errBolt)
	case older.pageSize == 0 && recovering: // bolt's next commit overwrites the invalid page
	case older.pageSize == 0:
		return 0, fmt.Errorf("%w: %w", ErrMetaPage, errBolt)
	case older.txID+1 != newer.txID || older.pageSize != newer.pageSize:
		return 0, fmt.Errorf("meta pages of transactions %d and %d are inconsistent: %w", older.txID, newer.txID, errBolt)
	}
	b.pageSize, b.seen = newer.pageSize, make([]bool, newer.pages)
	return newer.root, nil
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
