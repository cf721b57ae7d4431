package durable

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"os"
)

// copySuffix is where the copy of a file is that was written by Keep: the SHA-256 of
// the content, then the content.
const copySuffix = ".copy"

// Keep is Write for a small file that a node cannot do without, and that nobody else
// has: a copy with a sum is beside it, so that damage to either does no harm.
func Keep(path string, data []byte) error {
	sum := sha256.Sum256(data)
	if err := Write(path+copySuffix, append(sum[:], data...)); err != nil { // first: see Load
		return err
	}
	return Write(path, data)
}

// Load reads a file that was written by Keep, or by Write. The copy counts if it is
// whole: then a file that is another one is damaged, lost, or older, and replaced.
func Load(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	kept, copyErr := os.ReadFile(path + copySuffix)
	if copyErr != nil || len(kept) < sha256.Size {
		return data, err
	}
	sum := sha256.Sum256(kept[sha256.Size:])
	if !bytes.Equal(sum[:], kept[:sha256.Size]) {
		return data, err
	}
	kept = kept[sha256.Size:]
	if err == nil && bytes.Equal(data, kept) {
		return data, nil
	}
	return kept, Write(path, kept)
}

// Discard removes a file that was written by Keep, for good. One that is not there
// is fine.
func Discard(path string) error { return errors.Join(Remove(path+copySuffix), Remove(path)) }
