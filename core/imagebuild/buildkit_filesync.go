package imagebuild

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/containerd/errdefs"
)

// File is a regular file, directory or symbolic link. The engine stores it as root's.
type File struct {
	Name    string // relative, with slashes
	Mode    fs.FileMode
	Size    int64
	ModTime int64 // Unix nanoseconds
	Link    string
	Open    func() (io.ReadCloser, error)
	// hasWriteTime means that ModTime is that of the last write, so that no other content has had it.
	hasWriteTime bool
}

// Dir lists a directory tree in the order of filepath.WalkDir, including the parents of each file.
type Dir []File

// Fields and types of fsutil's Packet.
const (
	packetType, packetStat, packetID, packetData = 1, 2, 3, 4

	typeRequest, typeData, typeFinish, typeError = 1, 2, 3, 4
)

const chunkBytes = 32 << 10

// sendDir lists a directory, then sends the files that the engine requests by index.
func (s *Session) sendDir(call stream) error {
	name := call.r.Header.Get("Dir-Name")
	dir, ok := s.Dirs[name]
	if !ok {
		return fmt.Errorf("local directory %q: %w", name, errdefs.ErrNotFound)
	}
	// Other filters only save work, but this one comes with every build, in a request of its own.
	if only := call.r.Header.Values("Followpaths"); slices.Equal(only, []string{".dockerignore"}) {
		dir = slices.DeleteFunc(slices.Clone(dir), func(f File) bool { return f.Name != only[0] })
	}
	for _, f := range dir {
		if err := call.send(message{}.withBytes(packetStat, f.stat())); err != nil {
			return err
		}
	}
	if err := call.send(message{}); err != nil { // ends the list
		return err
	}
	return dir.serveRequests(call)
}

func (d Dir) serveRequests(call stream) error {
	for {
		packet, err := call.receive()
		if err != nil {
			return err
		}
		switch id := packet.number(packetID); packet.number(packetType) {
		case typeFinish:
			return call.send(message{}.withUint(packetType, typeFinish))
		case typeError:
			return errors.New(packet.text(packetData))
		case typeRequest:
			if id >= uint64(len(d)) || !d[id].Mode.IsRegular() {
				return fmt.Errorf("the engine requested unknown file %d", id)
			}
			if err := d[id].send(call, id); err != nil {
				return err
			}
		}
	}
}

func (f File) stat() message {
	const path, mode, size, modTime, linkname = 1, 2, 5, 6, 7
	return message{}.withString(path, f.Name).withUint(mode, uint64(f.syncMode())).withString(linkname, f.Link).
		withUint(size, uint64(f.Size)).withUint(modTime, uint64(f.ModTime)) //nolint:gosec // protobuf encodes int64 this way
}

// syncMode makes the engine request a file whose time does not identify its content. The engine keeps its earlier copy
// if the size, the time and the mode are equal. No copy has ModeTemporary, and neither an image nor a cache key gets it.
func (f File) syncMode() fs.FileMode {
	if f.Mode.IsRegular() && !f.hasWriteTime {
		return f.Mode | fs.ModeTemporary
	}
	return f.Mode
}

// send sends the content in chunks. An empty chunk ends it.
func (f File) send(call stream, id uint64) error {
	content, err := f.Open()
	if err != nil {
		return err
	}
	defer content.Close()
	chunk := make([]byte, chunkBytes)
	for {
		n, err := io.ReadFull(content, chunk)
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		err = call.send(message{}.withUint(packetType, typeData).withUint(packetID, id).withBytes(packetData, chunk[:n]))
		if err != nil || n == 0 {
			return err
		}
	}
}
