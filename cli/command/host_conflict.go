package command

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"shoal/api/client"
	"shoal/cli/connect/contexts"
)

// announcement returns the line that names a resolved host before a change, or "" if no other cluster can be meant.
func (h Host) announcement(getenv func(string) string) string {
	store, _ := contexts.Load(dockerConfigDir(getenv)) // a damaged file offers no other cluster
	isOther := func(c contexts.Context) bool { return !c.Includes(h.Addr) }
	hasOthers := len(store.All()) > 1 || slices.ContainsFunc(store.All(), isOther)
	if !hasOthers && h.ignored == "" {
		return ""
	}
	return "Using the cluster at " + h.String() + "\n"
}

// ignoredSetting names the setting with which the docker CLI would connect elsewhere, or returns "".
func (h Host) ignoredSetting(getenv func(string) string) string {
	other, err := Host{}.fromDocker(getenv)
	if err != nil && getenv("DOCKER_CONTEXT") != "" {
		return "DOCKER_CONTEXT"
	}
	isSame := slices.ContainsFunc(client.SplitHosts(h.Addr), func(addr string) bool { return other.Addr == addr || other.Addr == addr+DefaultSocket })
	isEngineOfThisNode := h.stored == nil && other.Socket() != ""
	if h.origin != "" || isSame || isEngineOfThisNode || other.Addr == DefaultEngine {
		return ""
	}
	return other.origin
}

// ConfirmNode asks before a destructive command reaches a node that the user has not named. Advice to
// run a command "on the node" is easily pasted on a laptop. Scripts are not asked.
func (s *Shell) ConfirmNode(action string) error {
	stored := s.connected.stored
	if stored == nil || stored.Node == "" || !s.mayPrompt() {
		return nil
	}
	if s.Confirm(fmt.Sprintf("The node at %s will %s. Continue?", stored.Node, action)) {
		return nil
	}
	return errors.New("nothing was changed: select another node with --host ssh://USER@HOST")
}

// ConfirmLocal asks before a client of a stored cluster starts a daemon of its own. A script must name the host.
func (s *Shell) ConfirmLocal(action string) error {
	if hasLocalDaemon() {
		return nil
	}
	return s.confirmNewDaemon(action)
}

func (s *Shell) confirmNewDaemon(action string) error {
	isNamed := s.Host.Addr != "" || s.Host.context != "" || s.Getenv("SHOAL_HOST") != ""
	store, _ := contexts.Load(s.ConfigDir()) // a damaged file offers no cluster
	if isNamed || store.Current() == nil {
		return nil
	}
	if s.mayPrompt() && s.Confirm(fmt.Sprintf("This computer will %s. Continue?", action)) {
		return nil
	}
	return fmt.Errorf("nothing was changed, because this computer would %s: select a node with --host ssh://USER@HOST, "+
		"or this computer with --host %s", action, client.DefaultHost)
}

// useDirectoryContext keeps all commands in a project's directory on the cluster that its deploys reach.
func (s *Shell) useDirectoryContext() error {
	hasFlag := s.Host.Addr != "" || s.Host.context != ""
	if s.hasReadFile || hasFlag || s.DirectoryContext == nil {
		return nil
	}
	name := s.DirectoryContext()
	store, _ := contexts.Load(s.ConfigDir()) // a damaged file is reported when the host is resolved
	if hasNoContexts := len(store.All()) == 0 && !store.IsDockerContext(name); hasNoContexts {
		return nil
	}
	return s.UseFileContext(name)
}

// UseFileContext applies the x-context of a compose file, instead of that of the working directory. Call it before Connect.
func (s *Shell) UseFileContext(name string) error {
	s.hasReadFile = true
	if name == "" {
		return nil
	}
	store, err := contexts.Load(s.ConfigDir())
	if err != nil {
		return err
	}
	hasFlag := s.Host.Addr != "" || s.Host.context != ""
	explicitAddr := cmp.Or(s.Host.Addr, s.Getenv("SHOAL_HOST"))
	if store.Find(name) == nil && !store.IsDockerContext(name) {
		// Names belong to a user. Pipelines, Git sources and the nodes themselves have none.
		if hasFlag || explicitAddr != "" {
			return nil
		}
		return s.unknownFileContext(store, name)
	}
	wanted, err := Host{}.fromName(s.Getenv, name)
	if err != nil {
		return fmt.Errorf("x-context: %w", err)
	}
	isOther := func(addr string) bool { return !slices.Contains(client.SplitHosts(wanted.Addr), addr) }
	isSameAddr := s.Host.context == "" && explicitAddr != "" && !slices.ContainsFunc(client.SplitHosts(explicitAddr), isOther)
	switch current := store.Current(); {
	case s.Host.context == name || isSameAddr:
	case hasFlag:
		s.Warn([]string{fmt.Sprintf("x-context: the command line overrides %q with %s", name, cmp.Or(s.Host.context, "--host"))})
	case explicitAddr != "":
		return fmt.Errorf("x-context ties the file to %q at %s, but SHOAL_HOST has another address: unset SHOAL_HOST, or choose with --context or --host", name, wanted.Addr)
	default:
		s.Host.context = name
		if current == nil || current.Name != name {
			fmt.Fprintf(s.Err, "x-context selects %q instead of the current context\n", name)
		}
	}
	return nil
}

func (s *Shell) unknownFileContext(store *contexts.Store, name string) error {
	if len(store.All()) == 0 {
		s.Warn([]string{fmt.Sprintf("x-context: ignoring %q, because no cluster is stored on this machine", name)})
		return nil
	}
	if err := contexts.CheckName(name); err != nil {
		return fmt.Errorf("x-context: invalid name %q: %w; see 'shoal context ls'", name, err)
	}
	return fmt.Errorf("x-context: %w; give a cluster that name with 'shoal login --name %s ADDRESS', or select one with --context", contexts.NotFound(name), name)
}
