// Package selfmount lets a container with an empty image run this program.
package selfmount

import (
	"debug/elf"
	"os"
	"slices"

	"github.com/docker/docker/api/types/mount"
)

// Path is where the container finds the program.
const Path = "/shoal"

// Mounts returns read-only mounts of the program and, for a build with cgo, of the host's libraries.
func Mounts() ([]mount.Mount, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return mountsOf(program), nil
}

func mountsOf(program string) []mount.Mount {
	mounts := []mount.Mount{{Type: mount.TypeBind, Source: program, Target: Path, ReadOnly: true}}
	if isStatic(program) {
		return mounts
	}
	for _, dir := range []string{"/lib", "/lib64", "/usr/lib", "/usr/lib64"} {
		if _, err := os.Stat(dir); err == nil {
			mounts = append(mounts, mount.Mount{Type: mount.TypeBind, Source: dir, Target: dir, ReadOnly: true})
		}
	}
	return mounts
}

func isStatic(program string) bool {
	file, err := elf.Open(program)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // it was only read
	return !slices.ContainsFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP })
}
