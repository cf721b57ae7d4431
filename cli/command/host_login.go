package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/cli/cli/config"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/connect/contexts"
	"shoal/cli/connect/sshcluster"
)

// LoginDomain ends the names of tokens in a credential helper. It can never be a registry.
const LoginDomain = contexts.LoginDomain

// ConfigDir returns Docker's configuration directory, which also has shoal's contexts.
func (s *Shell) ConfigDir() string { return dockerConfigDir(s.Getenv) }

// fromLogin selects the current context, or else Docker's host.
func (h Host) fromLogin(getenv func(string) string) (Host, error) {
	store, err := contexts.Load(dockerConfigDir(getenv))
	if err != nil {
		return h, err
	}
	if current := store.Current(); current != nil {
		return h.fromStored(current), nil
	}
	return h.fromDocker(getenv)
}

func (h Host) fromStored(c *contexts.Context) Host {
	h.Addr = c.Host()
	h.stored = c
	return h
}

// withStoredToken adds a stored token if it was stored for all of the host's addresses.
func (h Host) withStoredToken(getenv func(string) string) (Host, error) {
	store, err := contexts.Load(dockerConfigDir(getenv))
	c := store.At(h.Addr)
	if c == nil {
		return h, err
	}
	h.ca = cmp.Or(h.ca, c.CAFile)
	h.token, err = store.TokenOf(c.Login)
	return h, err
}

// AddContextName adds the flag that names the context which a command stores.
func (s *Shell) AddContextName(f *Flags) {
	f.Func(func(name string) error {
		s.newContextName = name
		return contexts.CheckName(name)
	}, "string", "name", "Name of the cluster in 'shoal context ls' and --context").Def("the first host")
}

// CheckContextName reports early if a context for the addresses could not be stored.
func (s *Shell) CheckContextName(addresses []string) error {
	store, err := contexts.Load(s.ConfigDir())
	if err != nil || s.newContextName == "" {
		return err
	}
	return store.CheckAvailable(s.newContextName, strings.Join(addresses, ","))
}

// Login checks a token with the managers at hosts, and stores both as the current context.
func (s *Shell) Login(ctx context.Context, hosts []string, token string) (caller access.Identity, err error) {
	s.Host.Addr, s.Host.token = strings.Join(hosts, ","), token
	api, err := s.Connect()
	if err != nil {
		return caller, err
	}
	caller, err = api.Whoami(ctx)
	if err != nil {
		return caller, err
	}
	login := contexts.Login{Hosts: hosts, Token: token}
	if s.connected.ca != "" {
		login.CAFile, err = filepath.Abs(s.connected.ca)
		if err != nil {
			return caller, err
		}
	}
	_, err = s.storeContext(contexts.Context{Login: login})
	return caller, err
}

// LoginOverSSH checks ssh:// addresses of one cluster's managers, and stores all its managers as the current context.
func (s *Shell) LoginOverSSH(ctx context.Context, addresses ...string) error {
	c := contexts.OverSSH(addresses[0])
	for _, address := range addresses {
		if err := (Host{Addr: address}).check("--host"); err != nil {
			return err
		}
		found, err := sshcluster.Identify(ctx, sshcluster.Config{Managers: []string{address}, MayPrompt: s.mayPrompt()})
		if err != nil {
			return err
		}
		if c.ClusterID != "" && c.ClusterID != found.ClusterID {
			return fmt.Errorf("%s and %s are in different clusters: log in to each separately", addresses[0], address)
		}
		c = c.Following(found)
	}
	name, err := s.storeContext(c)
	if err == nil {
		fmt.Fprintf(s.Out, "The default cluster is now %s (context %q)\n", c.Node, name)
	}
	return err
}

// ConnectAnonymously returns a client that has no credential. The hash or --tlscacert identifies the cluster.
func (s *Shell) ConnectAnonymously(hosts []string, caHash string) (*client.Client, error) {
	if caHash == "" && s.Host.ca == "" {
		return nil, &ExitError{Code: CodeFlag, Err: errors.New("--provider requires --ca-hash, which identifies the cluster: " +
			"an admin finds it with shoal provider ls --format '{{.CAHash}}'")}
	}
	s.Host.Addr = strings.Join(hosts, ",")
	s.connected = s.Host
	return client.New(client.Config{Host: s.Host.Addr, Anonymous: true, CAHash: caHash, CAFile: s.Host.ca, UserAgent: "shoal/" + s.Version, Dial: s.Dial})
}

// SetDefault stores an address as the current context, without connecting.
func (s *Shell) SetDefault(addr string) error {
	_, err := s.storeContext(contexts.OverSSH(addr))
	return err
}

func (s *Shell) storeContext(c contexts.Context) (name string, _ error) {
	c.Name = s.newContextName
	var previous string
	var replaced []contexts.Context
	err := contexts.Update(s.ConfigDir(), func(store *contexts.Store) (err error) {
		if current := store.Current(); current != nil {
			previous = current.Name
		}
		replaced = store.All()
		c, err = store.Add(c)
		if previous == c.Name || store.Find(previous) == nil {
			previous = ""
		}
		replaced = slices.DeleteFunc(replaced, func(old contexts.Context) bool { return store.Find(old.Name) != nil })
		return err
	})
	if err != nil {
		return "", err
	}
	if c.Token != "" {
		fmt.Fprintf(s.Err, "WARNING: the token is stored unencrypted in %s; to use a credential helper, set credsStore in %s\n",
			contexts.Path(s.ConfigDir()), filepath.Join(s.ConfigDir(), config.ConfigFileName))
	}
	for _, old := range replaced {
		fmt.Fprintf(s.Err, "This login replaces context %q, which had a token for the same address\n", old.Name)
	}
	if previous != "" {
		fmt.Fprintf(s.Err, "The previous cluster stays available with 'shoal context use %s'\n", previous)
	}
	s.WarnIfOverridden(c.Name)
	return c.Name, nil
}

// WarnIfOverridden warns if commands will not use a context that has just been selected.
func (s *Shell) WarnIfOverridden(name string) {
	store, _ := contexts.Load(s.ConfigDir()) // it has just been written
	c := store.Find(name)
	switch variable := s.Getenv("SHOAL_HOST"); {
	case c == nil || c.Includes(variable):
	case variable != "":
		fmt.Fprintln(s.Err, "WARNING: commands still use SHOAL_HOST, until you unset it")
	case hasLocalDaemon():
		fmt.Fprintf(s.Err, "WARNING: commands still use this machine's daemon, unless you pass --context %s or set SHOAL_HOST=%s\n", name, c.Host())
	}
}
