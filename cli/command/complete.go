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

	"shoal/api/client"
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
	if len(c.Commands) > 0 {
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
		case len(c.Commands) > 0:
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
	if !slices.Contains([]string{"service", "node", "network", "volume", "secret", "config", "stack", "release"}, c.Completes) {
		return strings.Fields(c.Completes)
	}
	api, err := s.Connect()
	if err != nil {
		return nil
	}
	switch c.Completes {
	case "node":
		return nodeNames(ctx, api)
	case "network":
		return networkNames(ctx, api)
	case "volume":
		return volumeNames(ctx, api)
	case "secret", "config":
		return valueNames(ctx, api, c.Completes)
	case "stack":
		return stackNames(ctx, api)
	case "release":
		return releaseNames(ctx, api)
	}
	services, err := api.ServiceList(ctx, swarm.ServiceListOptions{})
	if err != nil {
		return nil
	}
	var out []string
	for _, service := range services {
		name := service.Spec.Name
		if c.Name == "scale" {
			name += "="
		}
		out = append(out, name)
	}
	sort.Strings(out)
	return out
}

func stackNames(ctx context.Context, api *client.Client) (out []string) {
	stacks, _ := api.ListStacks(ctx) // without an answer there are no names
	for _, stack := range stacks {
		out = append(out, stack.Name)
	}
	sort.Strings(out)
	return out
}

func releaseNames(ctx context.Context, api *client.Client) (out []string) {
	releases, _ := api.ListReleases(ctx) // without a response there are no names
	for _, r := range releases {
		out = append(out, r.Name)
	}
	return out
}

func networkNames(ctx context.Context, api *client.Client) (out []string) {
	networks, err := api.NetworkList(ctx, network.ListOptions{})
	if err != nil {
		return nil
	}
	for _, n := range networks {
		out = append(out, n.Name)
	}
	sort.Strings(out)
	return out
}

func volumeNames(ctx context.Context, api *client.Client) (out []string) {
	volumes, _ := api.ListVolumes(ctx, false) // without a response there are no names
	for _, v := range volumes {
		out = append(out, v.Ref)
	}
	claims, _ := api.ListClaims(ctx)
	for _, c := range claims {
		out = append(out, c.Name)
	}
	sort.Strings(out)
	return slices.Compact(out)
}

func valueNames(ctx context.Context, api *client.Client, kind string) (out []string) {
	if kind == "config" {
		configs, _ := api.ConfigList(ctx, swarm.ConfigListOptions{}) // without an answer there are no names
		for _, c := range configs {
			out = append(out, c.Spec.Name)
		}
	} else {
		secrets, _ := api.SecretList(ctx, swarm.SecretListOptions{})
		for _, s := range secrets {
			out = append(out, s.Spec.Name)
		}
	}
	sort.Strings(out)
	return out
}

func nodeNames(ctx context.Context, api *client.Client) []string {
	nodes, err := api.NodeList(ctx, swarm.NodeListOptions{})
	if err != nil {
		return nil
	}
	out := []string{"self"}
	for _, n := range nodes {
		out = append(out, n.Description.Hostname)
	}
	sort.Strings(out)
	return out
}
