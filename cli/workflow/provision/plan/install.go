package plan

import (
	"cmp"
	"slices"
	"strings"
)

const defaultPath = "/usr/local/bin/shoal"

// Binary is the shoal that is available for one architecture.
type Binary struct {
	SHA256  string
	Version string // empty if it is not known before it runs
	// Packages are the formats, deb and rpm, in which it is available too.
	Packages []string
}

// Install is what must be installed on a host.
type Install struct {
	// Installer is apt-get, dnf or zypper, which installs Packages.
	Installer string
	Packages  []string
	// Unavailable are optional programs that the host lacks, and that shoal cannot install there.
	Unavailable []string
	StartEngine bool
	// Upload means that shoal is installed at Path: as a package if Format is deb or rpm.
	Upload       bool
	Path, Format string
}

// distribution has the names of the packages for the programs that a node needs.
type distribution struct {
	installer string
	packages  map[string]string
}

func distributionOf(f Facts) distribution {
	with := func(installer, engine string) distribution {
		return distribution{installer, map[string]string{"dockerd": engine, "rsync": "rsync", "restic": "restic"}}
	}
	switch {
	case slices.Contains(f.Distribution, "debian"), slices.Contains(f.Distribution, "ubuntu"):
		return with("apt-get", "docker.io")
	case slices.Contains(f.Distribution, "suse"):
		return with("zypper", "docker")
	case slices.Index(f.Distribution, "fedora") == 0:
		return with("dnf", "moby-engine")
	case slices.Index(f.Distribution, "amzn") == 0 && f.has("dnf"):
		return distribution{"dnf", map[string]string{"dockerd": "docker", "rsync": "rsync"}}
	case f.has("dnf"): // RHEL and its relatives have neither Docker nor restic
		return distribution{"dnf", map[string]string{"rsync": "rsync"}}
	}
	return distribution{}
}

func (f Facts) hasEngine() bool { return f.Engine != "" || f.has("dockerd") }

// InstallFor returns what a host that is not yet a node lacks.
func InstallFor(f Facts, b Binary) Install {
	d := distributionOf(f)
	install := Replacement(f, b)
	install.Installer = d.installer
	install.StartEngine = f.Engine == ""
	if !f.hasEngine() && d.packages["dockerd"] != "" {
		install.Packages = append(install.Packages, d.packages["dockerd"])
	}
	for _, program := range []string{"rsync", "restic"} {
		switch {
		case f.has(program):
		case d.packages[program] == "":
			install.Unavailable = append(install.Unavailable, program)
		default:
			install.Packages = append(install.Packages, d.packages[program])
		}
	}
	return install
}

// Replacement returns how a host gets the binary. A package is replaced only by a package, so one
// of the same version stays if there is no other.
func Replacement(f Facts, b Binary) Install {
	isSame := f.Shoal.SHA256 == b.SHA256
	isSameRelease := f.Shoal.Package != "" && f.Shoal.Version == b.Version && !slices.Contains(b.Packages, f.Shoal.Package)
	return Install{Upload: !isSame && !isSameRelease, Path: cmp.Or(f.Shoal.Path, defaultPath), Format: f.Shoal.Package}
}

// Steps describes the installation, a phrase for each step.
func (i Install) Steps() (steps []string) {
	if len(i.Packages) > 0 {
		steps = append(steps, "install "+strings.Join(i.Packages, ", ")+" with "+i.Installer)
	}
	if i.StartEngine {
		steps = append(steps, "enable and start Docker")
	}
	if i.Upload && i.Format != "" {
		steps = append(steps, "install shoal's "+i.Format+" package")
	} else if i.Upload {
		steps = append(steps, "install "+i.Path)
	}
	return steps
}

// NeedsGroup reports whether the SSH user must join the docker group to use the daemon's socket.
func (h Host) NeedsGroup() bool {
	return h.SSH.User != "" && !h.SSH.Root && !slices.Contains(h.Groups, "docker")
}
