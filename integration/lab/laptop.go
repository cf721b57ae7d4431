package lab

import (
	"context"
	"path/filepath"
	"strings"
)

const laptopHome = "/run/home/user"

// createUser takes GOROOT, GOMODCACHE, the checkout, GOCACHE and a directory on the host's disk.
// The user reads this machine's caches, so that a build only links, and can change none of them.
const createUser = `rm -f /usr/bin/docker /usr/local/bin/docker /run/shoal/shoal.sock
useradd --home-dir ` + laptopHome + ` laptop
mkdir ` + laptopHome + `
cd ` + laptopHome + `
mkdir -p sdk go/pkg/mod shoal .cache/go-build tmp "$5/cache" "$5/work"
mv ` + SSHHome + `/.ssh .
chown -R laptop: .
mount --bind -o ro "$1" sdk
mount --bind -o ro "$2" go/pkg/mod
mount --bind -o ro "$3" shoal
mount -t overlay -o "lowerdir=$4,upperdir=$5/cache,workdir=$5/work" overlay .cache/go-build
chown laptop: .cache/go-build .cache/go-build/*`

// Laptop is an ordinary user on a host without Docker or shoal. The user has Go, an SSH key, and this module in ~/shoal.
type Laptop struct {
	// PublicKey is for [System.StartSSH].
	PublicKey string

	host *Host
}

// NewLaptop prepares a host that runs no engine.
func NewLaptop(ctx context.Context, h *Host) (Laptop, error) {
	key, err := h.SSHClient(ctx, "")
	if err != nil {
		return Laptop{}, err
	}
	env, err := command(ctx, "", "go", "env", "GOROOT", "GOMODCACHE", "GOMOD", "GOCACHE")
	if err != nil {
		return Laptop{}, err
	}
	paths := strings.Split(env, "\n")
	err = h.changeSystem(ctx, createUser, paths[0], paths[1], filepath.Dir(paths[2]), paths[3], h.Dir)
	return Laptop{PublicKey: key, host: h}, err
}

// Shell runs a script in the user's home, until its first failure. It returns standard output and standard error.
func (l Laptop) Shell(ctx context.Context, script string) (string, error) {
	return l.host.Run(ctx, asLaptopUser(script)...)
}

// Start runs a script as Shell does, in the background.
func (l Laptop) Start(ctx context.Context, name, script string) (*Process, error) {
	return l.host.Start(ctx, name, asLaptopUser(script)...)
}

func asLaptopUser(script string) []string {
	return []string{
		"setpriv", "--reuid=laptop", "--regid=laptop", "--clear-groups",
		"env", "-i", "-C", laptopHome, "HOME=" + laptopHome, "TMPDIR=" + laptopHome + "/tmp", "GOPROXY=off",
		"PATH=" + laptopHome + "/go/bin:" + laptopHome + "/sdk/bin:/usr/bin", "sh", "-euc", "exec 2>&1\n" + script,
	}
}
