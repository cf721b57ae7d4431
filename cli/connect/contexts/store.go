package contexts

import (
	"fmt"
	"slices"

	"shoal/api/client"
)

// Store is a user's contexts. Changes last only inside Update.
type Store struct {
	dir  string
	file file
}

// All returns the contexts, oldest first.
func (s *Store) All() []Context { return slices.Clone(s.file.Contexts) }

func (s *Store) first(matches func(Context) bool) *Context {
	i := slices.IndexFunc(s.file.Contexts, matches)
	if i < 0 {
		return nil
	}
	return &s.file.Contexts[i]
}

// Find returns the context with a name, or nil.
func (s *Store) Find(name string) *Context {
	return s.first(func(c Context) bool { return c.Name == name })
}

// Current returns the selected context, or nil.
func (s *Store) Current() *Context { return s.Find(s.file.Current) }

// At returns the context that has all addresses in a value of --host, or nil.
func (s *Store) At(host string) *Context {
	return s.first(func(c Context) bool {
		return !slices.ContainsFunc(client.SplitHosts(host), func(address string) bool { return !c.Includes(address) })
	})
}

// IsDockerContext reports whether the docker CLI has a context with a name. It precedes a stored one.
func (s *Store) IsDockerContext(name string) bool {
	_, err := Docker(s.dir).GetMetadata(name)
	return err == nil || name == Default
}

// CheckAvailable refuses a name that stands for other hosts than those in a value of --host.
func (s *Store) CheckAvailable(name, host string) error {
	if s.IsDockerContext(name) {
		return fmt.Errorf("%q is the name of a Docker context: choose another --name", name)
	}
	if c := s.Find(name); c != nil && !c.Includes(host) {
		return fmt.Errorf("context %q already exists for %s: choose another --name, or run 'shoal context rm %[1]s'", name, c.Host())
	}
	return nil
}

// Add stores and selects a context. Without a name, it replaces an earlier one of the same cluster.
// An address has only one token, so a new token always replaces the earlier one.
func (s *Store) Add(c Context) (Context, error) {
	if c.Name != "" {
		if err := s.CheckAvailable(c.Name, c.Host()); err != nil {
			return c, err
		}
	} else if same := s.first(c.isSameAs); same != nil {
		c.Name = same.Name
		c.Builders = same.Builders
	}
	for _, old := range s.All() {
		replacesToken := len(c.Hosts) > 0 && c.isSameAs(old)
		if old.Name != c.Name && !replacesToken {
			continue
		}
		if err := s.Remove(old.Name); err != nil {
			return c, err
		}
	}
	if err := s.protectToken(&c.Login); err != nil {
		return c, err
	}
	return s.insert(c), nil
}

func (s *Store) insert(c Context) Context {
	if c.Name == "" {
		c.Name = c.defaultName()
		for n := 2; s.Find(c.Name) != nil || s.IsDockerContext(c.Name); n++ {
			c.Name = fmt.Sprint(c.defaultName(), "-", n)
		}
	}
	s.file.Contexts = append(s.file.Contexts, c)
	s.file.Current = c.Name
	return c
}

// Move replaces the hosts of the contexts that reach a cluster over SSH.
func (s *Store) Move(clusterID, address string) {
	for i, c := range s.file.Contexts {
		if c.ClusterID != clusterID || c.Includes(address) && c.Node == address {
			continue
		}
		moved := OverSSH(address)
		moved.Name = c.Name
		moved.ClusterID = clusterID
		s.file.Contexts[i] = moved
	}
}

// Use selects a context, or none for Default.
func (s *Store) Use(name string) error {
	c := s.Find(name)
	switch {
	case name == Default:
		c = &Context{}
	case c == nil && s.IsDockerContext(name):
		return fmt.Errorf("%q is a Docker context: run 'shoal context use default' and 'docker context use %[1]s'", name)
	case c == nil:
		return NotFound(name)
	}
	s.file.Current = c.Name
	return nil
}

// Remove deletes a context with its token. No other one is selected in its place.
func (s *Store) Remove(name string) error {
	c := s.Find(name)
	if c == nil {
		return NotFound(name)
	}
	if err := s.eraseToken(c.Login); err != nil {
		return err
	}
	s.file.Contexts = slices.DeleteFunc(s.file.Contexts, func(c Context) bool { return c.Name == name })
	if s.file.Current == name {
		s.file.Current = ""
	}
	return nil
}

// Latest returns a context that was loaded earlier, or nil if another command has removed or replaced it.
func (s *Store) Latest(used Context) *Context {
	return s.first(func(c Context) bool { return c.Name == used.Name && c.isSameAs(used) })
}

// NotFound returns the error for an unknown name.
func NotFound(name string) error {
	return fmt.Errorf("context %q does not exist: see 'shoal context ls'", name)
}
