package volume

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"syscall"

	"github.com/docker/go-units"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
)

// fileSurvey compares the entries of a file restore with the live volume, before anything is written.
// It must get each directory before the entries in it.
type fileSurvey struct {
	live *os.Root
	// volume and trash are separate file systems, and both is one that has the two.
	volume, trash, both growth
}

// growth is how much more of a file system is in use while files are written and deleted.
type growth struct{ now, peak int64 }

func (g *growth) add(written, freed int64) {
	g.peak = max(g.peak, g.now+written)
	g.now += written - freed
}

func inBlocks(size int64) int64 { return (size + blockBytes - 1) / blockBytes * blockBytes }

// visit refuses an entry that the volume has as another type, and reports whether the volume has it.
func (s *fileSurvey) visit(f volumespec.File) (isPresent bool, _ error) {
	if isSpecial := f.Mode.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0; isSpecial {
		return false, nil
	}
	old, err := s.live.Lstat(f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		s.count(max(inBlocks(f.Size), blockBytes), 0, 0)
		return false, nil
	case err != nil:
		return false, err
	case old.IsDir() != f.Mode.IsDir():
		return true, apierr.Conflict("%q was a %s, and is a %s in the volume now; move that away, or add --download DIRECTORY",
			f.Path, typeName(f.Mode), typeName(old.Mode()))
	case old.IsDir():
		return true, nil
	}
	kept := inBlocks(old.Size())
	if seemsUnchanged := old.Size() == f.Size && old.ModTime().Sub(f.ModTime).Abs().Seconds() < 1; seemsUnchanged {
		kept = 0
	}
	s.count(inBlocks(f.Size), kept, freedBy(old))
	return true, nil
}

func (s *fileSurvey) count(written, kept, freed int64) {
	s.volume.add(written, freed)
	s.trash.add(kept, 0)
	s.both.add(written+kept, freed)
}

// freedBy returns the space that the removal of a file frees.
func freedBy(info fs.FileInfo) int64 {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || stat.Nlink > 1 {
		return 0
	}
	return stat.Blocks * 512
}

func typeName(mode fs.FileMode) string {
	switch mode.Type() {
	case fs.ModeDir:
		return "directory"
	case fs.ModeSymlink:
		return "symbolic link"
	default:
		return "file"
	}
}

// checkSpace takes the directory of the trash, or "" if there is none.
func (s *fileSurvey) checkSpace(trash string) error {
	volume := s.live.Name()
	if trash == "" {
		return checkRestoreSpace(volume, "the files", s.volume.peak)
	}
	volumeDevice, errVolume := deviceOf(volume)
	trashDevice, errTrash := deviceOf(trash)
	if err := errors.Join(errVolume, errTrash); err != nil {
		return err
	}
	if volumeDevice == trashDevice {
		return checkRestoreSpace(volume, "the files and those that they replace", s.both.peak)
	}
	if err := checkRestoreSpace(volume, "the files", s.volume.peak); err != nil {
		return err
	}
	return checkRestoreSpace(trash, "the files that go to the trash", s.trash.peak)
}

func checkRestoreSpace(dir, what string, need int64) error {
	s, err := space(dir)
	if err == nil && need > s.Free {
		return apierr.Precondition("not enough space in %s for %s: %s needed, %s free; free some space, restore a smaller --path, or add --download DIRECTORY",
			dir, what, units.BytesSize(float64(need)), units.BytesSize(float64(s.Free)))
	}
	return err
}

func (t snapshotTree) walkBelow(ctx context.Context, dir string, visit func(volumespec.File) error) error {
	return t.eachChild(ctx, dir, func(f volumespec.File) error {
		if err := visit(f); err != nil || !f.Mode.IsDir() {
			return err
		}
		return t.walkBelow(ctx, f.Path, visit)
	})
}

func (t backupTree) walkBelow(ctx context.Context, dir string, visit func(volumespec.File) error) error {
	var failure error
	err := t.ls(ctx, []string{dir}, func(f volumespec.File) {
		if failure == nil && isBelow(f.Path, dir) {
			failure = visit(f)
		}
	}, "--recursive")
	return cmp.Or(failure, err)
}

// isBelow takes clean, relative names.
func isBelow(name, dir string) bool {
	for name != "." {
		name = path.Dir(name)
		if name == dir {
			return true
		}
	}
	return false
}
