package command

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/appspec"
	"shoal/api/client"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/cli/connect/contexts"
)

// completeTimeout: a user waits with a finger on the tab key.
const completeTimeout = time.Second

// Complete prints the candidates for the last word, one a line.
func (s *Shell) Complete(ctx context.Context, words []string) error {
	if len(words) == 0 {
		words = []string{""}
	}
	last := words[len(words)-1]
	ctx, cancel := context.WithTimeout(ctx, completeTimeout)
	defer cancel()
	for _, c := range s.candidates(ctx, words[:len(words)-1], last) {
		if strings.HasPrefix(c, last) {
			fmt.Fprintln(s.Out, c)
		}
	}
	return nil
}

func (s *Shell) candidates(ctx context.Context, before []string, last string) []string {
	c, pending, operands, ended := s.position(before)
	if c == nil {
		return nil
	}
	if pending != nil {
		return pending.Words
	}
	if name, _, glued := strings.Cut(strings.TrimPrefix(last, "--"), "="); glued && strings.HasPrefix(last, "--") && !ended {
		var out []string
		if f := c.Flags.Find(name); f != nil {
			for _, w := range f.Words {
				out = append(out, "--"+name+"="+w)
			}
		}
		return out
	}
	if strings.HasPrefix(last, "-") && !ended {
		return c.flagNames()
	}
	if len(c.Commands) > 0 && operands == 0 {
		var out []string
		for _, sub := range c.Commands {
			if !sub.Hidden {
				out = append(out, sub.Name)
			}
		}
		return out
	}
	if c.Max >= 0 && operands >= c.Max {
		return nil
	}
	return s.operandNames(ctx, c)
}

func (c *Command) flagNames() []string {
	out := []string{"--help"}
	for _, f := range c.Flags.List {
		out = append(out, "--"+f.Name)
	}
	sort.Strings(out)
	return out
}

// position walks the finished words: the command they end in, the flag that
// waits for its value, and how many operands there were. Flags of the root are
// taken too, so that the names come from the host that was given.
func (s *Shell) position(words []string) (c *Command, pending *Flag, operands int, ended bool) {
	c = s.Root
	for _, w := range words {
		switch {
		case pending != nil:
			if c == s.Root {
				_ = pending.Set(w) // a bad host completes nothing
			}
			pending = nil
		case ended:
			operands++
		case w == "--":
			ended = true
		case IsFlag(w):
			pending = c.waiting(w)
		case c.Run == nil || operands == 0 && c.find(w) != nil:
			if c = c.find(w); c == nil {
				return nil, nil, 0, false
			}
		default:
			operands++
			ended = c.StopAtOperand
		}
	}
	return c, pending, operands, ended
}

// waiting is the flag of w if its value is the next word.
func (c *Command) waiting(w string) *Flag {
	if strings.HasPrefix(w, "--") {
		f := c.Flags.Find(w[2:]) // nil with a glued value
		if f == nil || f.Boolean {
			return nil
		}
		return f
	}
	for i, r := range w[1:] {
		f := c.Flags.findShort(string(r))
		if f == nil {
			return nil
		}
		if !f.Boolean {
			if 1+i+len(string(r)) < len(w) {
				return nil
			}
			return f
		}
	}
	return nil
}

// operandNames asks the daemon for names; without one there are none.
func (s *Shell) operandNames(ctx context.Context, c *Command) []string {
	if c.Completes == "context" {
		store, _ := contexts.Load(s.ConfigDir()) // a damaged file has no names
		return namesOf(store.All(), func(c contexts.Context) string { return c.Name })
	}
	if !slices.Contains([]string{"service", "node", "network", "volume", "secret", "config", "stack", "release", "token", "destination"}, c.Completes) {
		return strings.Fields(c.Completes)
	}
	api, err := s.Connect()
	if err != nil {
		return nil
	}
	names := objectNames(ctx, api, c.Completes)
	if c.Name == "scale" {
		names = namesOf(names, func(name string) string { return name + "=" })
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// objectNames ignores errors: without a response there are no names.
func objectNames(ctx context.Context, api *client.Client, kind string) []string {
	switch kind {
	case "node":
		nodes, err := api.NodeList(ctx, swarm.NodeListOptions{})
		if err != nil {
			return nil
		}
		return append(namesOf(nodes, func(n swarm.Node) string { return n.Description.Hostname }), "self")
	case "network":
		networks, _ := api.NetworkList(ctx, network.ListOptions{})
		return namesOf(networks, func(n network.Summary) string { return n.Name })
	case "volume":
		volumes, _ := api.ListVolumes(ctx, false)
		claims, _ := api.ListClaims(ctx)
		return append(namesOf(volumes, func(v volumespec.Volume) string { return v.Ref }),
			namesOf(claims, func(c volumespec.ClaimStatus) string { return c.Name })...)
	case "secret":
		secrets, _ := api.SecretList(ctx, swarm.SecretListOptions{})
		return namesOf(secrets, func(s swarm.Secret) string { return s.Spec.Name })
	case "config":
		configs, _ := api.ConfigList(ctx, swarm.ConfigListOptions{})
		return namesOf(configs, func(c swarm.Config) string { return c.Spec.Name })
	case "stack":
		stacks, _ := api.ListStacks(ctx)
		return namesOf(stacks, func(s stackspec.Stack) string { return s.Name })
	case "destination":
		destinations, _ := api.ListDestinations(ctx)
		return namesOf(destinations, func(d notify.Destination) string { return d.Name })
	case "token":
		tokens, _ := api.ListTokens(ctx)
		return namesOf(tokens, func(t access.Credential) string { return t.Name })
	case "release":
		releases, _ := api.ListReleases(ctx)
		return namesOf(releases, func(r appspec.Release) string { return r.Name })
	}
	services, _ := api.ServiceList(ctx, swarm.ServiceListOptions{})
	return namesOf(services, func(s swarm.Service) string { return s.Spec.Name })
}

func namesOf[T any](objects []T, name func(T) string) (names []string) {
	for _, o := range objects {
		names = append(names, name(o))
	}
	return names
}
