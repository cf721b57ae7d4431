package command

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/cli/connect/contexts"
)

// Logout removes the context that the flags or SHOAL_HOST name, or else the current one, and returns its addresses.
func (s *Shell) Logout() (addresses []string, _ error) {
	if store, err := contexts.Load(s.ConfigDir()); len(store.All()) == 0 {
		return nil, err
	}
	err := contexts.Update(s.ConfigDir(), func(store *contexts.Store) error {
		removed, err := s.loggedOut(store)
		if err != nil {
			return err
		}
		if removed != nil {
			addresses = removed.Addresses()
			if err := store.Remove(removed.Name); err != nil {
				return err
			}
		}
		if len(store.All()) > 0 {
			fmt.Fprintln(s.Err, "Other clusters are still stored: see 'shoal context ls'")
		}
		return nil
	})
	return addresses, err
}

// loggedOut returns the context that Logout removes, or nil.
func (s *Shell) loggedOut(store *contexts.Store) (*contexts.Context, error) {
	isUnknown := s.Host.context != "" && store.Find(s.Host.context) == nil && !store.IsDockerContext(s.Host.context)
	if isUnknown {
		return nil, contexts.NotFound(s.Host.context)
	}
	host := cmp.Or(s.Host.Addr, s.Getenv("SHOAL_HOST"))
	return cmp.Or(store.Find(s.Host.context), store.At(host), store.Current()), nil
}

// RevokeLogin has the cluster revoke the token that Logout is about to remove. A failure is only a warning.
func (s *Shell) RevokeLogin(ctx context.Context) {
	store, _ := contexts.Load(s.ConfigDir()) // Logout reports both errors
	c, _ := s.loggedOut(store)
	if c == nil {
		return
	}
	token, err := store.TokenOf(c.Login)
	if token != "" {
		err = revokeLogin(ctx, client.Config{Host: c.Host(), Token: token, CAFile: c.CAFile, UserAgent: "shoal/" + s.Version, Dial: s.Dial})
	}
	if err != nil && !errdefs.IsUnauthorized(err) {
		s.Warn([]string{fmt.Sprintf("the token stays valid until it expires or an admin runs 'shoal token rm': %v", err)})
	}
}

func revokeLogin(ctx context.Context, config client.Config) error {
	const timeout = 15 * time.Second // enough to pass a manager that is down
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	api, err := client.New(config)
	if err != nil {
		return err
	}
	defer api.Close() //nolint:errcheck // only idle connections are left
	return api.Logout(ctx)
}
