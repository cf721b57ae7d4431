// Package debian unpacks Debian packages for the lab without installing them:
// no service starts on this machine, and maintainer scripts run only in the
// chroot of a System.
//
// Packages come from the mirror that apt is configured with. They are cached in
// $SHOAL_LAB_CACHE (default ~/.cache/shoal-lab), which all checkouts share.
// Delete that directory to get newer versions.
package debian

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// ErrDownload marks packages that are not cached while the mirror is unavailable. A wrong name is another error.
var ErrDownload = errors.New("could not be downloaded")

//go:embed download.sh
var downloadScript string

// Dependencies selects which dependencies are unpacked with a bundle's packages.
type Dependencies string

// The choices for Bundle.Dependencies.
const (
	NoDependencies      Dependencies = ""
	MissingDependencies Dependencies = "missing" // those not installed on this machine
	AllDependencies     Dependencies = "all"
)

// Bundle is a set of packages that are unpacked into one directory.
type Bundle struct {
	Name         string
	Suite        string // such as "trixie"; empty for this machine's release
	Packages     []string
	Dependencies Dependencies
	// Setup is a shell script that runs once, in the directory, after unpacking.
	Setup string
}

const unpackScript = `for deb in .apt/archives/*.deb; do dpkg-deb -x "$deb" .; done
rm -rf .apt
`

// Unpack returns the directory with the bundle's files, and downloads them on
// first use. Several processes may call it at once.
func (b Bundle) Unpack(ctx context.Context) (string, error) { return b.build(ctx, unpackScript) }

const repositoryScript = `mv .apt/archives/*.deb .
rm -rf .apt
for deb in *.deb; do
	file=${deb%%_*}.deb # versions can contain characters that a URL cannot
	mv "$deb" "$file"
	dpkg-deb --field "$file"
	printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$file" "$(stat -c %s "$file")" "$(sha256sum <"$file" | cut -d ' ' -f 1)"
done >Packages
`

// Repository returns a directory that apt can use as an unsigned, flat repository of the bundle's packages.
func (b Bundle) Repository(ctx context.Context) (string, error) {
	b.Name += "-repository"
	return b.build(ctx, repositoryScript)
}

// build downloads the packages into the bundle's directory, and runs script and Setup there.
func (b Bundle) build(ctx context.Context, script string) (string, error) {
	dir, err := b.dir()
	if err != nil {
		return "", err
	}
	lock, err := os.Create(dir + ".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", dir, err)
	}
	// Setup may record absolute paths, so the directory cannot be renamed into place.
	complete := filepath.Join(dir, ".complete")
	if _, err := os.Stat(complete); err == nil {
		return dir, nil
	}
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err != nil {
		return "", err
	}
	if err := b.download(ctx, dir); err != nil {
		return "", err
	}
	if err := shell(ctx, dir, script+b.Setup); err != nil {
		return "", fmt.Errorf("unpack %s: %w", b.Name, err)
	}
	return dir, os.WriteFile(complete, nil, 0o644)
}

func (b Bundle) download(ctx context.Context, dir string) error {
	const mirrorUnavailable = 75 // see download.sh
	err := shell(ctx, dir, downloadScript, append([]string{b.Suite, string(b.Dependencies)}, b.Packages...)...)
	if err == nil {
		return nil
	}
	if exit, hasExited := errors.AsType[*exec.ExitError](err); hasExited && exit.ExitCode() == mirrorUnavailable {
		return fmt.Errorf("%s %w: %w", b.Name, ErrDownload, err)
	}
	return fmt.Errorf("find the packages of %s: %w", b.Name, err)
}

// dir returns the bundle's place in the cache, which changes with its definition.
func (b Bundle) dir() (string, error) {
	cache := os.Getenv("SHOAL_LAB_CACHE")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("%w; set SHOAL_LAB_CACHE to a directory for downloads", err)
		}
		cache = filepath.Join(user, "shoal-lab")
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	sum := sha256.Sum256(fmt.Append(nil, b))
	return filepath.Abs(filepath.Join(cache, fmt.Sprintf("%s-%x", b.Name, sum[:4])))
}

func shell(ctx context.Context, dir, script string, args ...string) error {
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-euc", script, "sh"}, args...)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}
