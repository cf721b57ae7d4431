package remote

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"shoal/internal/text/lazyregexp"
)

// DestinationLabel is the label in which a node has its SSH destination.
const DestinationLabel = "shoal.ssh"

// Destination is a host as the user names it to ssh. Empty fields are left to ssh's configuration.
type Destination struct {
	User, Host, Port string
}

var userOrHost = lazyregexp.New(`^\w[\w.@-]*$`)

// Parse reads [ssh://][USER@]HOST[:PORT]. No part can be mistaken for an option of ssh.
func Parse(text string) (Destination, error) {
	var d Destination
	d.Host = strings.TrimPrefix(text, "ssh://")
	if user, host, hasUser := strings.CutLast(d.Host, "@"); hasUser {
		d.User = user
		d.Host = host
	}
	if strings.Contains(d.User, ":") {
		return Destination{}, fmt.Errorf("the destination for %s contains a password: use an SSH key instead", d.Host)
	}
	if host, port, err := net.SplitHostPort(d.Host); err == nil {
		d.Host = host
		d.Port = cmp.Or(port, "0")
	} else if strings.HasPrefix(d.Host, "[") && strings.HasSuffix(d.Host, "]") {
		d.Host = d.Host[1 : len(d.Host)-1]
	}
	addr, addrErr := netip.ParseAddr(d.Host)
	port, portErr := strconv.ParseUint(d.Port, 10, 16)
	isHost := userOrHost.MatchString(d.Host) || addrErr == nil && addr.Zone() == ""
	isUser := !strings.Contains(text, "@") || userOrHost.MatchString(d.User)
	isPort := d.Port == "" || portErr == nil && port > 0
	if !isHost || !isUser || !isPort {
		return Destination{}, fmt.Errorf("invalid host %q: use [USER@]HOST[:PORT], such as root@192.0.2.1", text)
	}
	return d, nil
}

// String returns the destination in the form that Parse reads.
func (d Destination) String() string {
	if d.User == "" {
		return d.hostPort()
	}
	return d.User + "@" + d.hostPort()
}

// URL returns the destination as a value of --host.
func (d Destination) URL() string {
	u := url.URL{Scheme: "ssh", Host: d.hostPort()}
	if d.User != "" {
		u.User = url.User(d.User)
	}
	return u.String()
}

func (d Destination) hostPort() string {
	switch {
	case d.Port != "":
		return net.JoinHostPort(d.Host, d.Port)
	case strings.Contains(d.Host, ":"):
		return "[" + d.Host + "]"
	}
	return d.Host
}

// args ends the options of ssh.
func (d Destination) args() (args []string) {
	if d.User != "" {
		args = append(args, "-l", d.User)
	}
	if d.Port != "" {
		args = append(args, "-p", d.Port)
	}
	return append(args, "--", d.Host)
}
