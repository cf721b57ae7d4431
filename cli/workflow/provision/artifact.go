package provision

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"debug/buildinfo"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	slashpath "path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"shoal/internal/docker/platform"
)

// maxBytes is several times the size of a binary with debug information.
const maxBytes = 1 << 30

// artifact is a Linux executable.
type artifact struct {
	Source string // the executable or archive that it was read from
	Arch   string // amd64 or arm64
	SHA256 string
	// Compressed returns it in gzip format.
	Compressed func() []byte
}

// givenArtifact reads the values of --binary: executables, archives from `make dist`, or directories of archives.
func givenArtifact(paths []string) (map[string]artifact, error) {
	binaries := map[string]artifact{}
	for _, given := range paths {
		files, err := expand(given)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			b, err := load(file)
			if err != nil {
				return nil, err
			}
			if other, ok := binaries[b.Arch]; ok && other.SHA256 != b.SHA256 {
				return nil, fmt.Errorf("%s and %s are both for %s: give only one", other.Source, file, b.Arch)
			}
			binaries[b.Arch] = b
		}
	}
	return binaries, nil
}

// ownArtifact returns the executable if it is for arch, or else the binary that internal/install has built with it,
// or the archive of its version that `make dist` has put near it.
func ownArtifact(executable, version, arch string) (artifact, bool) {
	// packaging/dist writes 1.2.0-rc.1 as 1.2.0~rc.1.
	archive := fmt.Sprintf("shoal_%s_linux_%s.tar.gz", strings.Replace(strings.TrimPrefix(version, "v"), "-", "~", 1), arch)
	dir := filepath.Dir(executable)
	client, _ := read(executable) // then no name matches
	installed := filepath.Join(dir, ".shoal-hosts", fmt.Sprintf("linux-%s-%.8x", arch, sha256.Sum256(client)))
	for _, file := range []string{
		executable, installed, filepath.Join(dir, archive), filepath.Join(dir, "dist", archive), filepath.Join(dir, "..", "dist", archive),
	} {
		if b, err := load(file); err == nil && b.Arch == arch {
			return b, true
		}
	}
	return artifact{}, false
}

// Package returns the path of the deb or rpm file that `make dist` has built with the binary's archive.
func (b artifact) Package(format string) (string, bool) {
	version, isArchive := strings.CutSuffix(strings.TrimPrefix(filepath.Base(b.Source), "shoal_"), "_linux_"+b.Arch+".tar.gz")
	name := fmt.Sprintf("shoal_%s-1_%s.deb", version, b.Arch)
	if format == "rpm" {
		name = fmt.Sprintf("shoal-%s-1.%s.rpm", version, platform.Machine(b.Arch))
	}
	file := filepath.Join(filepath.Dir(b.Source), name)
	_, err := os.Stat(file)
	return file, isArchive && err == nil
}

// compressArtifact returns data in gzip format.
func compressArtifact(data []byte) []byte {
	var compressed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&compressed, gzip.BestSpeed) // the level is valid
	_, _ = w.Write(data)                                     // a buffer accepts everything
	_ = w.Close()
	return compressed.Bytes()
}

func expand(given string) ([]string, error) {
	info, err := os.Stat(given)
	if err != nil || !info.IsDir() {
		return []string{given}, err
	}
	names, err := fs.Glob(os.DirFS(given), "shoal_*_linux_*.tar.gz")
	if err == nil && len(names) == 0 {
		return nil, fmt.Errorf("%s contains no shoal_*_linux_*.tar.gz: build them with 'make dist'", given)
	}
	for i, name := range names {
		names[i] = filepath.Join(given, name)
	}
	return names, err
}

func load(file string) (artifact, error) {
	data, err := read(file)
	if err != nil {
		return artifact{}, fmt.Errorf("read %s: %w", file, err)
	}
	program, err := elf.NewFile(bytes.NewReader(data))
	if err != nil || !slices.Contains([]elf.OSABI{elf.ELFOSABI_NONE, elf.ELFOSABI_LINUX}, program.OSABI) {
		return artifact{}, fmt.Errorf("%s is not for Linux: use a Linux binary, a .tar.gz from 'make dist', or the directory bin/dist", file)
	}
	arch, ok := map[elf.Machine]string{elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64"}[program.Machine]
	if !ok {
		return artifact{}, fmt.Errorf("%s is for %s: shoal runs on amd64 and arm64", file, program.Machine)
	}
	if build, err := buildinfo.Read(bytes.NewReader(data)); err != nil || build.Main.Path != "shoal" {
		return artifact{}, fmt.Errorf("%s is not shoal: use its binary, a .tar.gz from 'make dist', or the directory bin/dist", file)
	}
	return artifact{
		Source: file, Arch: arch, SHA256: fmt.Sprintf("%x", sha256.Sum256(data)),
		Compressed: sync.OnceValue(func() []byte { return compressArtifact(data) }),
	}, nil
}

// read returns the content of a file, or that of bin/shoal in an archive.
func read(file string) ([]byte, error) {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if !strings.HasSuffix(file, ".tar.gz") {
		return io.ReadAll(io.LimitReader(f, maxBytes))
	}
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	archive := tar.NewReader(unzipped)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil, errors.New("the archive contains no bin/shoal")
		}
		if err != nil {
			return nil, err
		}
		if isBinary, _ := slashpath.Match("*/bin/shoal", header.Name); isBinary { // the pattern is valid
			return io.ReadAll(io.LimitReader(archive, maxBytes))
		}
	}
}
