package imagebuild

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"shoal/internal/apierr"
)

// maxFiles bounds the memory for the index of an archive.
const maxFiles = 500_000

// WriteFiles writes the files of a context as the archive that a node receives.
func WriteFiles(w io.Writer, files Dir) error {
	out := tar.NewWriter(w)
	if err := addFiles(out, files); err != nil {
		return err
	}
	return out.Close()
}

func addFiles(out *tar.Writer, files Dir) error {
	for _, f := range files {
		// Only PAX keeps the fraction of a second, which a step such as make may compare.
		header := &tar.Header{Name: f.Name, Mode: int64(f.Mode.Perm()), ModTime: time.Unix(0, f.ModTime), Format: tar.FormatPAX}
		for mode, bit := range map[fs.FileMode]int64{fs.ModeSetuid: 0o4000, fs.ModeSetgid: 0o2000, fs.ModeSticky: 0o1000} {
			if f.Mode&mode != 0 {
				header.Mode |= bit
			}
		}
		switch {
		case f.Mode.IsDir():
			header.Typeflag = tar.TypeDir
		case f.Mode.IsRegular():
			header.Typeflag = tar.TypeReg
			header.Size = f.Size
		default:
			header.Typeflag = tar.TypeSymlink
			header.Linkname = f.Link
		}
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		if err := copyContent(out, f); err != nil {
			return err
		}
	}
	return nil
}

func copyContent(w io.Writer, f File) error {
	if !f.Mode.IsRegular() {
		return nil
	}
	content, err := f.Open()
	if err != nil {
		return err
	}
	defer content.Close()
	size, err := io.Copy(w, content)
	if errors.Is(err, tar.ErrWriteTooLong) || err == nil && size != f.Size {
		return fmt.Errorf("%s changed while the build context was being sent", f.Name)
	}
	return err
}

// Archive is a context that a node has received. It is never unpacked, so no name or link in it refers to the node's files.
type Archive struct {
	file       *os.File
	files      Dir
	dockerfile []byte
	name       string
}

// Receive stores an archive of WriteFiles in a temporary file in dir. name identifies the context across builds. Close it.
func Receive(dir, name string, dockerfile []byte, archive io.Reader) (*Archive, error) {
	file, err := os.CreateTemp(dir, ".shoal-context-")
	if err != nil {
		return nil, err
	}
	_ = os.Remove(file.Name()) // so that a crash leaves nothing; Close needs no name
	a := &Archive{file: file, dockerfile: dockerfile, name: name}
	if _, err = io.Copy(file, archive); err == nil {
		err = a.index()
	}
	if err != nil {
		a.Close()
		return nil, err
	}
	return a, nil
}

// Close frees the file.
func (a *Archive) Close() {
	_ = a.file.Close() // its content is not needed
}

func (a *Archive) index() error {
	if _, err := a.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	directories := map[string]bool{".": true}
	for in := tar.NewReader(a.file); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return apierr.Invalid("the build context is not a tar archive: %v", err)
		}
		f, err := a.describe(header)
		switch {
		case err != nil:
			return err
		case !fs.ValidPath(f.Name) || f.Name == "." || !directories[path.Dir(f.Name)]:
			return apierr.Invalid("invalid name %.200q in the build context: it must be relative, and follow its directory", f.Name)
		case len(a.files) == maxFiles:
			return apierr.Invalid("the build context has over %d files: list those that the build does not need in .dockerignore", maxFiles)
		}
		directories[f.Name] = f.Mode.IsDir()
		a.files = append(a.files, f)
	}
}

// describe is for the entry whose header was read last.
func (a *Archive) describe(header *tar.Header) (File, error) {
	if !slices.Contains([]byte{tar.TypeReg, tar.TypeDir, tar.TypeSymlink}, header.Typeflag) {
		return File{}, apierr.Invalid("%.200q in the build context is no file, directory or symbolic link", header.Name)
	}
	offset, err := a.file.Seek(0, io.SeekCurrent)
	size := header.Size
	f := File{
		Name: strings.TrimSuffix(header.Name, "/"), Mode: header.FileInfo().Mode(), Size: size, ModTime: header.ModTime.UnixNano(),
		Open: func() (io.ReadCloser, error) { return io.NopCloser(io.NewSectionReader(a.file, offset, size)), nil },
	}
	if header.Typeflag == tar.TypeSymlink { // for BuildKit, a regular file with a link is a hard link
		f.Link = header.Linkname
		f.Size = int64(len(f.Link))
	}
	return f, err
}

// Dockerfile implements Context.
func (a *Archive) Dockerfile() (text []byte, name string, _ error) {
	return a.dockerfile, strangerName, nil
}

// Files implements Context.
func (a *Archive) Files() (Dir, error) { return a.files, nil }

func (a *Archive) withDockerfile(text []byte) Context {
	changed := *a
	changed.dockerfile = text
	return &changed
}

func (a *Archive) key() string { return a.name }

func (a *Archive) pack(w io.Writer) error {
	out := tar.NewWriter(w)
	isIgnoreFile := func(f File) bool { return f.Name == ignoreName }
	if err := addFiles(out, slices.DeleteFunc(slices.Clone(a.files), isIgnoreFile)); err != nil {
		return err
	}
	return finishArchive(out, a.dockerfile, nil) // the client has applied its list
}
