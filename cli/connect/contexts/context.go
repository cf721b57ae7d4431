// Package contexts stores the clusters that a user has created or logged in to, under names. It owns
// shoal-login.json in Docker's configuration directory, and shoal's tokens in Docker's credential helper.
package contexts

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/connect/remote"
	"shoal/cli/connect/sshcluster"
	"shoal/internal/text/lazyregexp"
)

// Default is Docker's name for using no stored context.
const Default = "default"

var (
	namePattern    = lazyregexp.New(`^[a-zA-Z0-9][a-zA-Z0-9_.+-]{0,252}$`)
	invalidInNames = lazyregexp.New(`[^a-zA-Z0-9.]+`)
)

// CheckName refuses what cannot be the name of a stored context.
func CheckName(name string) error {
	if name == Default {
		return errors.New("this name is reserved")
	}
	if !namePattern.MatchString(name) {
		return errors.New("must be up to 253 letters, digits and _.+-, and start with a letter or digit")
	}
	return nil
}

// Context is a cluster that is reached either with a token or over SSH.
type Context struct {
	Name string
	Login
	// Node is the ssh:// address that the context was created with. Commands about "this node" use it.
	Node      string `json:",omitempty"`
	ClusterID string `json:",omitempty"`
	// Managers starts with the one that responded last.
	Managers []Manager `json:",omitempty"`
	// Builders has the address of the manager that last built a stack, by stack.
	Builders map[string]string `json:",omitempty"`
}

// Manager is a node that is reached over SSH.
type Manager struct {
	Address string
	NodeID  string `json:",omitempty"`
	// Published is the destination that the cluster gave for the node. Address follows when it changes.
	Published string `json:",omitempty"`
}

// OverSSH returns a context whose other managers are not known yet.
func OverSSH(address string) Context {
	return Context{Node: address, Managers: []Manager{{Address: address}}}
}

// Addresses returns those of the managers, in the order to try them.
func (c Context) Addresses() []string {
	addresses := slices.Clone(c.Hosts)
	for _, m := range c.Managers {
		addresses = append(addresses, m.Address)
	}
	return addresses
}

// Host returns the addresses as a value of --host.
func (c Context) Host() string { return strings.Join(c.Addresses(), ",") }

// Includes reports whether a value of --host names one of the managers.
func (c Context) Includes(host string) bool {
	return slices.ContainsFunc(client.SplitHosts(host), func(address string) bool { return slices.Contains(c.Addresses(), address) })
}

// SetBuilder records where a stack was built.
func (c *Context) SetBuilder(stack, address string) {
	if c.Builders == nil {
		c.Builders = map[string]string{}
	}
	c.Builders[stack] = address
}

// isSameAs reports whether two contexts reach the same cluster in the same way.
func (c Context) isSameAs(other Context) bool {
	areBothKnown := c.ClusterID != "" && other.ClusterID != ""
	if areBothKnown && c.ClusterID != other.ClusterID {
		return false
	}
	return c.Includes(other.Host()) // a cluster that was restored on other hosts has the same ID
}

// defaultName is that of the first host.
func (c Context) defaultName() string {
	var name string
	if u, err := url.Parse(cmp.Or(c.Node, client.SplitHosts(c.Host())[0])); err == nil {
		name = strings.Trim(invalidInNames.ReplaceAllString(u.Hostname(), "-"), "-.")
	}
	if CheckName(name) != nil {
		return "cluster"
	}
	return name
}

// Following returns the context with the managers that its cluster has now.
func (c Context) Following(found sshcluster.Membership) Context {
	own := slices.IndexFunc(found.Managers, func(n api.Node) bool { return n.ID == found.NodeID })
	used, err := url.Parse(found.Address)
	if err != nil || len(found.Managers) == 0 {
		return c
	}
	// The labels have the account of whoever set the hosts up, and a colleague has another.
	hasOwnAccount := own >= 0 && published(found.Managers[own], used).User != used.User.Username()
	var managers []Manager
	for _, n := range found.Managers {
		destination := published(n, used)
		m := Manager{NodeID: n.ID, Published: cmp.Or(n.Spec.Labels[remote.DestinationLabel], n.Status.Addr)}
		if hasOwnAccount {
			destination.User = used.User.Username()
		}
		if n.ID == found.NodeID {
			m.Address = found.Address
			managers = slices.Insert(managers, 0, m)
		} else if destination.Host != "" {
			m.Address = cmp.Or(c.knownAddress(m), destination.URL()+used.EscapedPath())
			managers = append(managers, m)
		}
	}
	if len(managers) > 0 {
		c.ClusterID = found.ClusterID
		c.Managers = managers
	}
	return c
}

// knownAddress returns the stored address of a manager that has not moved, or "".
func (c Context) knownAddress(current Manager) string {
	for _, m := range c.Managers {
		if m.NodeID == current.NodeID && m.Published == current.Published {
			return m.Address
		}
	}
	return ""
}

// published returns a node's SSH destination. One that was joined by hand is assumed to accept the same login as another.
func published(n api.Node, other *url.URL) remote.Destination {
	if d, err := remote.Parse(n.Spec.Labels[remote.DestinationLabel]); err == nil {
		return d
	}
	d, _ := remote.Parse(n.Status.Addr) // a node that has never connected has none
	return remote.Destination{User: other.User.Username(), Host: d.Host, Port: other.Port()}
}
