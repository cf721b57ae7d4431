package debian

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
)

//go:embed system.sh
var systemScript string

// System is a minimal Debian installation. Building one needs root and mmdebstrap.
type System struct {
	Name     string
	Suite    string
	Packages []string
	// Prepare and Setup are shell scripts that run before and after the packages are installed into ./root.
	Prepare, Setup string
}

// Install returns the directory in which Setup ran, and builds the system on first use.
func (s System) Install(ctx context.Context) (string, error) {
	variables := fmt.Sprintf("suite=%q packages=%q\n", s.Suite, strings.Join(s.Packages, ","))
	return Bundle{
		Name: "system-" + s.Name, Suite: s.Suite, Dependencies: AllDependencies,
		// With the base system, so that only the download can fail for lack of a mirror.
		Packages: append([]string{"?essential", "apt"}, s.Packages...),
		Setup:    variables + s.Prepare + systemScript + s.Setup,
	}.build(ctx, "umask 022\n")
}

// Patroni has the packages of the image of the chart postgres-ha, and no package sources, so that its Dockerfile
// builds without a network. Its directory holds rootfs.tar. It lacks the JIT compiler, which is a third of its size.
func Patroni() System {
	return System{
		Name: "patroni", Suite: "trixie",
		Packages: []string{"patroni", "python3-etcd", "python3-psycopg2", "postgresql-17", "etcd-server", "haproxy", "pgbackrest", "ca-certificates"},
		Setup: `rm -rf root/etc/apt/sources.list root/etc/apt/sources.list.d/* root/usr/lib/postgresql/*/lib/bitcode
rm -f root/usr/lib/postgresql/*/lib/llvmjit* root/usr/lib/*/libLLVM* root/usr/lib/*/libz3*
tar -C root --numeric-owner -cf rootfs.tar .
rm -rf root
`,
	}
}
