package gitsync

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/format/packfile"
	"github.com/go-git/go-git/v5/storage/memory"

	"shoal/api/gitspec"
)

const (
	// maxFileBytes is above what a stack can use, and above the archive of any usual chart.
	maxFileBytes = 16 << 20
	// minFileBytes is the size up to which files are never dropped.
	minFileBytes = 16 << 10
	// objectOverhead is the memory that an object takes besides its content.
	objectOverhead = 400
)

var errTooLarge = fmt.Errorf("even the small files of the commit need more than %d MiB: keep the files to deploy in a smaller repository", gitspec.MaxCheckoutBytes>>20)

// packReader keeps the objects of a pack in memory, without the largest files.
// The library's parser stores the whole pack, and loads each object whatever its size.
type packReader struct {
	objects  *memory.Storage
	byOffset map[int64]plumbing.Hash
	// early has the deltas whose base has not arrived, by that base.
	early map[plumbing.Hash][]delta

	freeBytes int64
	fileLimit int64
}

type delta struct {
	offset int64
	data   []byte
}

func readPack(pack io.Reader, maxBytes int64) (*memory.Storage, error) {
	p := &packReader{
		objects: memory.NewStorage(), byOffset: map[int64]plumbing.Hash{}, early: map[plumbing.Hash][]delta{},
		freeBytes: maxBytes, fileLimit: maxFileBytes,
	}
	scanner := packfile.NewScanner(pack)
	_, count, err := scanner.Header()
	for ; count > 0 && err == nil; count-- {
		err = p.next(scanner)
	}
	return p.objects, err
}

func (p *packReader) next(scanner *packfile.Scanner) error {
	header, err := scanner.NextObjectHeader()
	if err != nil {
		return err
	}
	if header.Length > maxFileBytes {
		_, _, err := scanner.NextObject(io.Discard)
		return err
	}
	var content bytes.Buffer
	if _, _, err := scanner.NextObject(&content); err != nil {
		return err
	}
	switch d := (delta{header.Offset, content.Bytes()}); {
	case header.Type == plumbing.OFSDeltaObject:
		return p.resolve(p.byOffset[header.OffsetReference], d)
	case header.Type != plumbing.REFDeltaObject:
		return p.add(header.Type, header.Offset, content.Bytes())
	case p.objects.Objects[header.Reference] != nil:
		return p.resolve(header.Reference, d)
	default:
		p.early[header.Reference] = append(p.early[header.Reference], d)
		return p.spend(header.Length)
	}
}

// resolve drops a delta whose base was dropped.
func (p *packReader) resolve(baseHash plumbing.Hash, d delta) error {
	base := p.objects.Objects[baseHash]
	_, baseSizeBytes := binary.Uvarint(d.data)
	size, _ := binary.Uvarint(d.data[max(baseSizeBytes, 0):])
	if base == nil || size > maxFileBytes {
		return nil
	}
	content, err := contentOf(base)
	if err == nil {
		content, err = packfile.PatchDelta(content, d.data)
	}
	if err != nil {
		return err
	}
	return p.add(base.Type(), d.offset, content)
}

func contentOf(o plumbing.EncodedObject) ([]byte, error) {
	reader, err := o.Reader()
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	return io.ReadAll(reader)
}

func (p *packReader) add(kind plumbing.ObjectType, offset int64, content []byte) error {
	if kind == plumbing.BlobObject && int64(len(content)) > p.fileLimit {
		return nil
	}
	o := &plumbing.MemoryObject{}
	o.SetType(kind)
	_, _ = o.Write(content) // it only appends
	hash, err := p.objects.SetEncodedObject(o)
	if err != nil {
		return err
	}
	p.byOffset[offset] = hash
	waiting := p.early[hash]
	delete(p.early, hash)
	for _, d := range waiting {
		if err := p.resolve(hash, d); err != nil {
			return err
		}
	}
	return p.spend(o.Size())
}

// spend makes room by dropping the largest files.
func (p *packReader) spend(size int64) error {
	p.freeBytes -= size + objectOverhead
	for p.freeBytes < 0 {
		if p.fileLimit /= 2; p.fileLimit < minFileBytes {
			return errTooLarge
		}
		for hash, blob := range p.objects.Blobs {
			if blob.Size() > p.fileLimit {
				p.freeBytes += blob.Size()
				delete(p.objects.Blobs, hash)
				delete(p.objects.Objects, hash)
			}
		}
	}
	return nil
}
