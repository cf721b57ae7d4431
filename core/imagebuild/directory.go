package imagebuild

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"shoal/api/volumespec"
)

const (
	ignoreName = ".dockerignore"
	// strangerName is that of a Dockerfile in the archive which is not in the
	// context.
	strangerName = ".shoal.Dockerfile"
)

// Directory is a build context on this machine.
type Directory struct {
	dir        string
	dockerfile string // its name in the archive
	text       []byte // of one that is not in dir; nil: it is
	ignore     []byte // what is left out; nil: nothing
	matcher    *patternmatcher.PatternMatcher
}

// IsRemote reports whether the engine fetches a context itself.
func IsRemote(context string) bool {
	for _, prefix := range []string{"http://", "https://", "git://", "git@", "github.com/"} {
		if strings.HasPrefix(context, prefix) {
			return true
		}
	}
	return false
}

// Open reads what says how a context is to be sent. dockerfile is below dir or anywhere, and inline is text instead of it.
func Open(dir, dockerfile, inline string) (*Directory, error) {
	s := &Directory{dir: dir, dockerfile: dockerfile}
	if info, err := os.Stat(s.dir); err != nil {
		return nil, fmt.Errorf("context: %w", err)
	} else if !info.IsDir() {
		return nil, fmt.Errorf("context %s is not a directory", s.dir)
	}
	if s.dockerfile == "" {
		s.dockerfile = DefaultDockerfile(dir)
	}
	dockerfile = s.dockerfile
	if err := s.findDockerfile(inline); err != nil {
		return nil, err
	}
	return s, s.readIgnore(dockerfile, inline)
}

// DefaultDockerfile returns the name of the Dockerfile in a context. As in Docker, it may be in lower case.
func DefaultDockerfile(dir string) string {
	_, errUpper := os.Lstat(filepath.Join(dir, "Dockerfile"))
	_, errLower := os.Lstat(filepath.Join(dir, "dockerfile"))
	if errUpper != nil && errLower == nil {
		return "dockerfile"
	}
	return "Dockerfile"
}

func (s *Directory) findDockerfile(inline string) error {
	if inline != "" {
		s.text, s.dockerfile = []byte(inline), strangerName
		return nil
	}
	file := s.dockerfile
	if !filepath.IsAbs(file) {
		file = filepath.Join(s.dir, file)
	}
	below, err := filepath.Rel(s.dir, file)
	if err == nil && filepath.IsLocal(below) {
		if _, err := os.Stat(file); err != nil {
			return fmt.Errorf("dockerfile: %w", err)
		}
		s.dockerfile = filepath.ToSlash(below)
		return nil
	}
	if s.text, err = os.ReadFile(file); err != nil {
		return fmt.Errorf("dockerfile: %w", err)
	}
	s.dockerfile = strangerName
	return nil
}

// readIgnore reads the Dockerfile's own list, if there is one, else that of the
// context.
func (s *Directory) readIgnore(own, inline string) error {
	names := []string{filepath.Join(s.dir, ignoreName)}
	if inline == "" {
		if !filepath.IsAbs(own) {
			own = filepath.Join(s.dir, own)
		}
		names = append([]string{own + ignoreName}, names...)
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		patterns, err := ignorefile.ReadAll(bytes.NewReader(text))
		if err == nil {
			s.matcher, err = patternmatcher.New(patterns)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		s.ignore = text
		return nil
	}
	return nil
}

// pack writes the context as an archive. What is left out of the image but
// needed to build it comes along: the builder removes it.
func (s *Directory) pack(w io.Writer) error {
	out := tar.NewWriter(w)
	if err := s.packFiles(out); err != nil {
		return err
	}
	return finishArchive(out, s.text, s.ignore)
}

// finishArchive adds a Dockerfile that is not in the context, and the list of what is left out. Both may be nil.
func finishArchive(out *tar.Writer, dockerfile, ignore []byte) error {
	extra := map[string][]byte{}
	if dockerfile != nil {
		extra[strangerName] = dockerfile
	}
	switch {
	case dockerfile != nil && ignore == nil: // neither of them is part of the image
		extra[ignoreName] = []byte(strangerName + "\n" + ignoreName + "\n")
	case dockerfile != nil:
		extra[ignoreName] = append(bytes.Clone(ignore), "\n"+strangerName+"\n"...)
	case ignore != nil:
		extra[ignoreName] = ignore
	}
	for _, name := range []string{strangerName, ignoreName} {
		text, ok := extra[name]
		if !ok {
			continue
		}
		if err := out.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644, Size: int64(len(text))}); err != nil {
			return err
		}
		if _, err := out.Write(text); err != nil {
			return err
		}
	}
	return out.Close()
}

func (s *Directory) packFiles(out *tar.Writer) error {
	return s.walk(func(file, name string, entry fs.DirEntry) error {
		if name == ignoreName && (s.ignore != nil || s.text != nil) {
			return nil // it comes last
		}
		return packOne(out, file, name, entry)
	})
}

// walk visits the files of the context that are not ignored. With the separator, the context may be a link.
func (s *Directory) walk(visit func(file, name string, entry fs.DirEntry) error) error {
	parents := map[string]patternmatcher.MatchInfo{}
	return filepath.WalkDir(s.dir+string(filepath.Separator), func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(s.dir, file)
		if err != nil || name == "." {
			return err
		}
		name = filepath.ToSlash(name)
		ignored, err := s.ignored(parents, file, name)
		if err != nil {
			return err
		}
		if ignored {
			return s.skip(entry, name)
		}
		return visit(file, name, entry)
	})
}

// ignored reports whether a file is left out. What was found for the directories
// above it decides too: they come first.
func (s *Directory) ignored(parents map[string]patternmatcher.MatchInfo, file, name string) (bool, error) {
	if filepath.Base(file) == volumespec.RecoveryFileName { // it opens all backups
		return true, nil
	}
	if s.matcher == nil || name == s.dockerfile {
		return false, nil
	}
	out, match, err := s.matcher.MatchesUsingParentResults(name, parents[filepath.Dir(file)])
	if err != nil {
		return false, fmt.Errorf("%s: %w", ignoreName, err)
	}
	parents[file] = match
	return out, nil
}

// skip leaves a file out, and with a directory all that is in it, unless
// something there may be wanted.
func (s *Directory) skip(entry fs.DirEntry, name string) error {
	hasExceptions := s.matcher != nil && s.matcher.Exclusions()
	if !entry.IsDir() || hasExceptions || strings.HasPrefix(s.dockerfile, name+"/") {
		return nil
	}
	return filepath.SkipDir
}

// packOne writes one file as root's: who owns it here must not matter, so that
// the builder's cache serves for everybody.
func packOne(out *tar.Writer, file, name string, entry fs.DirEntry) error {
	info, err := entry.Info()
	if err != nil {
		return err
	}
	return AddFile(out, file, name, info, func(h *tar.Header) { h.Uid, h.Gid, h.Uname, h.Gname = 0, 0, "", "" })
}

// AddFile writes a file, or what stands for a directory or a link, into an archive
// under a name; own may change its header, nil leaves it. Sockets are left out: they
// mean nothing elsewhere.
func AddFile(out *tar.Writer, file, name string, info fs.FileInfo, own func(*tar.Header)) error {
	if info.Mode()&fs.ModeSocket != 0 {
		return nil
	}
	link, err := "", error(nil)
	if info.Mode()&fs.ModeSymlink != 0 {
		if link, err = os.Readlink(file); err != nil {
			return err
		}
	}
	header, err := tar.FileInfoHeader(info, filepath.ToSlash(link))
	if err != nil {
		return err
	}
	header.Name = name
	if runtime.GOOS == "windows" { // it has no execute bits; Docker's client does the same
		header.Mode = header.Mode&0o755 | 0o111
	}
	if info.IsDir() {
		header.Name += "/"
	}
	if own != nil {
		own(header)
	}
	if err := out.WriteHeader(header); err != nil || !info.Mode().IsRegular() {
		return err
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := io.Copy(out, f); err != nil {
		return fmt.Errorf("%s changed while the build context was being sent: %w", file, err)
	}
	return nil
}
