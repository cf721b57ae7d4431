package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"shoal/internal/text/shellword"
)

// Problem is a reason why a host cannot be used, with its remedy.
type Problem struct {
	Host, Text string
}

// Check returns the problems of the hosts that the user has named. clusterID and members are those of the
// cluster that they will be in, and binaries are indexed by architecture.
func Check(hosts []Host, clusterID string, members []Member, binaries map[string]Binary) (problems []Problem) {
	for i, h := range hosts {
		texts := checkUnique(h, hosts[:i], members)
		if h.Member == nil {
			texts = append(texts, checkNew(h, clusterID, binaries)...)
		}
		for _, text := range texts {
			problems = append(problems, Problem{h.Name, text})
		}
	}
	return problems
}

func checkUnique(h Host, earlier []Host, members []Member) []string {
	const rename = "give it its own with 'hostnamectl set-hostname NAME'"
	for _, other := range earlier {
		if other.Identity == h.Identity {
			return []string{fmt.Sprintf("is the same host as %s: name each host once", other.Name)}
		}
	}
	for _, other := range earlier {
		if strings.EqualFold(other.Hostname, h.Hostname) {
			return []string{fmt.Sprintf("has the hostname %q, as %s does: %s", h.Hostname, other.Name, rename)}
		}
	}
	for _, m := range members {
		if h.ClusterID == "" && strings.EqualFold(m.Hostname, h.Hostname) {
			return []string{fmt.Sprintf("has the hostname %q, as node %s does: %s, or remove that node with 'shoal node rm %[2]s'", h.Hostname, m.ID, rename)}
		}
	}
	return nil
}

// leaveCommand is for the user's computer, where a plain `shoal leave` would reach another node.
func (h Host) leaveCommand() string {
	address := shellword.Quote("ssh://" + h.Name)
	if h.NeedsGroup() {
		return "ssh -t " + address + " sudo " + cmp.Or(h.Shoal.Path, "shoal") + " leave"
	}
	return "shoal --host " + address + " leave"
}

func checkNew(h Host, clusterID string, binaries map[string]Binary) (texts []string) {
	if text := checkBinary(h.Facts, binaries); text != "" {
		texts = append(texts, text)
	}
	if h.Kernel != "Linux" {
		return texts
	}
	switch {
	case h.ClusterID != "" && h.ClusterID == clusterID:
		texts = append(texts, "was removed from this cluster: run '"+h.leaveCommand()+" --force' first, which removes its containers")
	case h.ClusterID != "":
		texts = append(texts, fmt.Sprintf("is a node of another cluster (%s): add hosts to that one with 'shoal node add', or remove it with '%s'", h.ClusterID, h.leaveCommand()))
	case h.Shoal.HasState:
		texts = append(texts, "has the state of a cluster in /var/lib/shoal, but its daemon does not respond: start it with 'systemctl start shoal'")
	}
	if h.InSwarm {
		texts = append(texts, "is in a Docker Swarm: move its services with 'shoal migrate from-swarm', or run 'docker swarm leave' on it")
	}
	if text := checkEngine(h.Facts); text != "" {
		texts = append(texts, text)
	}
	return texts
}

func checkBinary(f Facts, binaries map[string]Binary) string {
	b, ok := binaries[f.Arch()]
	switch {
	case f.Kernel != "Linux" || f.Arch() == "":
		return fmt.Sprintf("runs %s on %s: a node needs Linux on amd64 or arm64", f.Kernel, f.Machine)
	case !ok:
		return fmt.Sprintf("needs shoal for linux/%s: run 'go run ./internal/install' in shoal's checkout, or pass --binary", f.Arch())
	}
	install := Replacement(f, b)
	if install.Upload && install.Format != "" && !slices.Contains(b.Packages, install.Format) {
		return fmt.Sprintf("has shoal %s from a %s package, which only a package can replace: build one with 'make dist', and pass --binary bin/dist",
			f.Shoal.Version, install.Format)
	}
	return ""
}

// installDockerCE is left to the user, because it trusts another repository.
const installDockerCE = `
    dnf -y install dnf-plugins-core
    dnf config-manager --add-repo https://download.docker.com/linux/rhel/docker-ce.repo
    dnf -y install docker-ce docker-ce-cli containerd.io`

func (f Facts) isLikeRHEL() bool {
	return f.has("dnf") && distributionOf(f).packages["dockerd"] == ""
}

// InstallHint returns the commands that install the unavailable programs, after a colon, or "".
func (f Facts) InstallHint() string {
	hasEPEL := slices.Contains(f.Distribution, "centos") && f.isLikeRHEL()
	if !hasEPEL {
		return ""
	}
	return ": dnf -y install epel-release && dnf -y install restic"
}

func checkEngine(f Facts) string {
	var major, minor int
	_, err := fmt.Sscanf(f.Engine, "%d.%d", &major, &minor)
	isTooOld := err == nil && (major < 20 || major == 20 && minor < 10)
	switch {
	case f.DockerIsSnap:
		return "has Docker from a snap, which is confined and cannot use shoal's socket and files: " +
			"run 'snap remove docker' on it, which also removes its containers and volumes, and then this command again"
	case isTooOld:
		return fmt.Sprintf("runs Docker Engine %s: install 20.10 or later", f.Engine)
	case f.Engine != "":
		return ""
	case !f.Systemd:
		return "runs neither Docker nor systemd: install and start Docker Engine 20.10 or later"
	case !f.hasEngine() && f.isLikeRHEL():
		return "has no Docker, and its distribution has no package. Install it from Docker's repository, as root:" + installDockerCE
	case !f.hasEngine() && distributionOf(f).packages["dockerd"] == "":
		return "has no Docker, and shoal knows no package of its distribution: install Docker Engine 20.10 or later, see https://docs.docker.com/engine/install/"
	}
	return ""
}

// Resumes reports whether a cluster was created from these hosts, so that `cluster create` may continue with it.
func Resumes(hosts []Host, members []Member) bool {
	return slices.ContainsFunc(members, func(m Member) bool {
		founders := strings.Split(m.Labels[FoundersLabel], ",")
		return !slices.ContainsFunc(hosts, func(h Host) bool { return h.Hostname == "" || !slices.Contains(founders, h.Hostname) })
	})
}

// IsOlder reports whether version precedes other. The first releases have no number, and are never compared.
func IsOlder(version, other string) bool {
	a, errA := semver.StrictNewVersion(strings.TrimPrefix(version, "v"))
	b, errB := semver.StrictNewVersion(strings.TrimPrefix(other, "v"))
	return errA == nil && errB == nil && a.LessThan(b)
}
