package check

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"shoal/api"
	"shoal/internal/host/hostinfo"
	"shoal/internal/net/nodeaddr"
	"shoal/overlay/tunnel"
)

// Port is one that shoal listens on.
type Port struct {
	Protocol string // tcp or udp
	Number   int
	For      string
}

// Ports are all that a node listens on.
func Ports(cluster, gossip, vxlan, tunnel int) []Port {
	var all []Port
	for _, p := range nodeaddr.Between(cluster, gossip, vxlan, tunnel) {
		all = append(all, Port{p.Protocol, p.Number, p.Purpose})
	}
	return all
}

func ports(wanted []Port) (found []api.Finding) {
	if len(wanted) == 0 {
		return nil
	}
	var free []string
	for _, p := range wanted {
		if err := tryPort(p); err == nil {
			free = append(free, p.String())
		} else {
			by, unknown := holder(p)
			found = append(found, held(p, errors.Join(err, unknown), by, linksOn(p)))
		}
	}
	if len(free) > 0 {
		found = append(found, ok("ports", "free: %s", strings.Join(free, ", ")))
	}
	return found
}

// String is the port as operators write it.
func (p Port) String() string { return fmt.Sprintf("%d/%s", p.Number, p.Protocol) }

func tryPort(p Port) error {
	addr := ":" + strconv.Itoa(p.Number)
	if p.Protocol == "udp" {
		c, err := net.ListenPacket("udp", addr)
		if err != nil {
			return err
		}
		return c.Close()
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	return l.Close()
}

// held says what it means that somebody has a port.
func held(p Port, err error, by process, links []string) api.Finding {
	check := "port " + p.String()
	const free = "stop the program that uses it, or move that program to another port"
	switch {
	case !errors.Is(err, unix.EADDRINUSE):
		return api.Finding{Check: check, Level: api.Bad, Detail: fmt.Sprintf("for %s: %v", p.For, err), Remedy: "run this as root"}
	case by.pid == os.Getpid() || by.name == "shoal":
		return ok(check, "held by shoal, for %s", p.For)
	case by.name == "dockerd":
		return api.Finding{Check: check, Level: api.Bad, Detail: fmt.Sprintf("for %s: held by dockerd (pid %d)", p.For, by.pid), Remedy: "if this host is in a Docker Swarm, give shoal other ports and run shoal migrate from-swarm, or run docker swarm leave"}
	case by.pid != 0:
		return api.Finding{Check: check, Level: api.Bad, Detail: fmt.Sprintf("for %s: held by %s (pid %d)", p.For, by.name, by.pid), Remedy: free}
	case len(links) > 0 && allOurs(links):
		return ok(check, "held by shoal's %s devices", p.For)
	case len(links) > 0:
		return api.Finding{Check: check, Level: api.Warn, Detail: fmt.Sprintf("for %s: VXLAN device %s uses it too, which works as long as the network identifiers differ", p.For, strings.Join(links, ", ")), Remedy: free}
	}
	return api.Finding{Check: check, Level: api.Bad, Detail: fmt.Sprintf("for %s: held by the kernel or by a process in another namespace (%v)", p.For, err), Remedy: free}
}

func allOurs(links []string) bool {
	for _, l := range links {
		if !strings.HasPrefix(l, "shoal") {
			return false
		}
	}
	return true
}

// linksOn are the devices whose packets come in on a UDP port.
func linksOn(p Port) (names []string) {
	if p.Protocol != "udp" {
		return nil
	}
	links, err := netlink.LinkList()
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return nil // then it is a port held by nobody we know
	}
	for _, l := range links {
		if v, ok := l.(*netlink.Vxlan); ok && v.Port == p.Number {
			names = append(names, v.Name)
		}
		// Unlike VXLAN, another program's WireGuard device cannot share the port.
		if w, ok := l.(*netlink.Wireguard); ok && allOurs([]string{w.Name}) && tunnel.KernelPort(w.Name) == p.Number {
			names = append(names, w.Name)
		}
	}
	return names
}

// process is one that holds a port; pid 0: nobody that is known.
type process struct {
	pid  int
	name string
}

// holder finds who has a port. An error says why nobody was found.
func holder(p Port) (by process, err error) {
	inodes := map[string]bool{}
	for _, table := range []string{p.Protocol, p.Protocol + "6"} {
		data, readErr := os.ReadFile("/proc/thread-self/net/" + table)
		if readErr != nil && !errors.Is(readErr, os.ErrNotExist) { // without IPv6 there is one table only
			err = errors.Join(err, readErr)
		}
		for _, inode := range socketsOn(string(data), p) {
			inodes["socket:["+inode+"]"] = true
		}
	}
	if len(inodes) == 0 {
		return process{}, err
	}
	return holderOf(inodes)
}

// socketsOn finds in a table of /proc/net the sockets that listen on a port.
func socketsOn(table string, p Port) (inodes []string) {
	for _, s := range hostinfo.ParseListeners(p.Protocol, table) {
		if int(s.Addr.Port()) == p.Number && s.Inode != "0" {
			inodes = append(inodes, s.Inode)
		}
	}
	return inodes
}

// holderOf looks at this process first, then at all others.
func holderOf(inodes map[string]bool) (process, error) {
	pids, err := filepath.Glob("/proc/[0-9]*") // the pattern is good
	for _, dir := range append([]string{"/proc/self"}, pids...) {
		open, readErr := os.ReadDir(filepath.Join(dir, "fd"))
		if readErr != nil && !errors.Is(readErr, os.ErrNotExist) && !errors.Is(readErr, unix.ESRCH) { // those that have gone in the meantime
			err = errors.Join(err, readErr)
		}
		for _, fd := range open {
			if target, _ := os.Readlink(filepath.Join(dir, "fd", fd.Name())); inodes[target] {
				pid, _ := strconv.Atoi(filepath.Base(dir))
				if dir == "/proc/self" {
					pid = os.Getpid()
				}
				name, _ := os.ReadFile(filepath.Join(dir, "comm")) // "" if it has gone
				return process{pid, strings.TrimSpace(string(name))}, nil
			}
		}
	}
	return process{}, err
}
