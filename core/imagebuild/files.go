package imagebuild

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
)

// Dockerfile implements Context.
func (s *Directory) Dockerfile() (text []byte, name string, err error) {
	if s.text != nil {
		return s.text, s.dockerfile, nil
	}
	if text, err = os.ReadFile(filepath.Join(s.dir, s.dockerfile)); err != nil {
		return nil, "", fmt.Errorf("dockerfile: %w", err)
	}
	return text, s.dockerfile, nil
}

func (s *Directory) withDockerfile(text []byte) Context {
	changed := *s
	changed.text = text
	changed.dockerfile = strangerName
	return &changed
}

func (s *Directory) key() string { return s.dir }

// Includes reports whether a path below the directory would be sent if it existed.
func (s *Directory) Includes(name string) bool {
	if s.matcher == nil {
		return true
	}
	isIgnored, err := s.matcher.MatchesOrParentMatches(name)
	return err != nil || !isIgnored
}

// Files implements Context.
func (s *Directory) Files() (files Dir, err error) {
	only := *s
	only.dockerfile = "" // it is sent separately, so .dockerignore applies to it
	listed := map[string]bool{".": true}
	var add func(name string) error
	add = func(name string) error {
		if listed[name] {
			return nil
		}
		listed[name] = true
		if err := add(path.Dir(name)); err != nil { // an ignored directory may contain exceptions
			return err
		}
		f, err := describe(filepath.Join(s.dir, name), name)
		if err == nil && f.Mode.Type()&^(fs.ModeDir|fs.ModeSymlink) == 0 {
			files = append(files, f)
		}
		return err
	}
	err = only.walk(func(_, name string, _ fs.DirEntry) error { return add(name) })
	return files, err
}

func describe(file, name string) (File, error) {
	info, err := os.Lstat(file)
	if err != nil {
		return File{}, err
	}
	f := File{Name: name, Mode: info.Mode(), ModTime: info.ModTime().UnixNano(), Open: func() (io.ReadCloser, error) { return os.Open(file) }}
	f.hasWriteTime = hasWriteTime(info)
	if runtime.GOOS == "windows" { // as in AddFile
		f.Mode = f.Mode&^0o022 | 0o111
	}
	if !info.IsDir() {
		f.Size = info.Size()
	}
	if f.Mode&fs.ModeSymlink != 0 {
		f.Link, err = os.Readlink(file)
	}
	f.Link = filepath.ToSlash(f.Link)
	return f, err
}

// hasWriteTime reports whether a file has the time of its last write, in fractions of a second. Programs can set that
// time, as reproducible builds do, but doing so gives the inode a later one.
func hasWriteTime(info fs.FileInfo) bool {
	modified := info.ModTime()
	return modified.Nanosecond() != 0 && modified.Equal(inodeTime(info))
}
