package debian

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// engineSetup links the engine's programs into engine/. A program that needs a
// newer libc than this machine has is patched to load the suite's. A wrapper
// script would not work, because runc executes /proc/self/exe.
const engineSetup = `mkdir engine
lib=$(dirname "$PWD"/usr/lib/*/libc.so.6)
loader=$(echo "$lib"/ld-linux*.so.*)
patchelf() { "$loader" --library-path "$lib" usr/bin/patchelf "$@"; }
for name in dockerd docker docker-proxy containerd containerd-shim-runc-v2 runc; do
	program=$(find "$PWD/usr" -type f -name "$name" -perm -100 | head -n 1)
	[ -n "$program" ] || { echo "the packages do not contain $name" >&2; exit 1; }
	if ldd "$program" 2>&1 | grep -q 'not found'; then
		patchelf --set-interpreter "$loader" "$program"
		patchelf --force-rpath --set-rpath "$lib" "$program"
	fi
	ln -s "$program" "engine/$name"
done
engine/dockerd --version >version
`

// Engine returns a directory with dockerd, docker, containerd and runc. The
// version is "26", "28" or "newest", which is whatever Debian forky contains.
// Tests must not ask for "28", because that suite moves on.
func Engine(ctx context.Context, version string) (string, error) {
	suite, ok := map[string]string{"26": "trixie", "28": "forky", "newest": "forky"}[version]
	if !ok {
		return "", fmt.Errorf("unknown engine %q: use installed, 26, 28, newest or the path of a directory that contains dockerd", version)
	}
	dir, err := Bundle{
		Name: "docker-" + suite, Suite: suite, Setup: engineSetup,
		Packages: []string{"docker.io", "docker-cli", "containerd", "runc", "libc6", "libseccomp2", "patchelf", "libstdc++6", "libgcc-s1"},
	}.Unpack(ctx)
	if err != nil {
		return "", fmt.Errorf("engine %s: %w", version, err)
	}
	found, err := os.ReadFile(filepath.Join(dir, "version"))
	if err != nil {
		return "", err
	}
	if version != "newest" && !strings.Contains(string(found), "version "+version+".") {
		return "", fmt.Errorf("engine %s: Debian %s now contains %s; use newest", version, suite, strings.TrimSpace(string(found)))
	}
	return filepath.Join(dir, "engine"), nil
}
