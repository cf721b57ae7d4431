package api

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/allocator"
	"shoal/raftstore/state"
)

// networks makes those that there are not. A network never changes under who is
// on it, so one with other settings gives way only if nobody is.
func (p *stackPlan) networks() error {
	for i := range p.spec.Networks {
		r := &p.spec.Networks[i]
		action, err := p.network(r)
		if err != nil {
			p.faults.add("network", r.Name, err)
			continue
		}
		p.act(state.KindNetwork, r.Name, action)
	}
	return nil
}

func (p *stackPlan) network(r *network.CreateRequest) (action string, err error) {
	old := p.view().NetworkByName(r.Name)
	if old == nil {
		return stackspec.Create, p.createNetwork(r)
	}
	if err := p.foreign(old.Spec.Labels); err != nil {
		return "", err
	}
	was := networkRequest(old)
	if what := changedSettings(&was, r); len(what) > 0 {
		if on := p.onNetwork(old); on != "" {
			return "", rpcPrecondition("%s cannot change while %s uses the network: rename the network in the compose file to migrate services to a new one, or remove the stack first",
				strings.Join(what, " and "), on)
		}
		if err := p.put(state.Delete(state.KindNetwork, old.ID)); err != nil {
			return "", err
		}
		return stackspec.Recreate, p.createNetwork(r)
	}
	if maps.Equal(was.Labels, r.Labels) {
		return stackspec.Keep, nil
	}
	n := *old
	n.Spec.Labels = r.Labels
	return stackspec.Update, p.put(state.Put(&n))
}

func (p *stackPlan) createNetwork(r *network.CreateRequest) error {
	n, err := planNetwork(p.view(), p.newID(), r, p.hosts)
	if err != nil {
		return err
	}
	if warning := allocator.OverlapWarning(n, p.hosts); warning != "" {
		p.out.Warnings = append(p.out.Warnings, warning)
	}
	return p.put(state.Put(n))
}

// hostNetworksFor queries the nodes only if deploying spec creates a network.
func (a *API) hostNetworksFor(ctx context.Context, spec *stackspec.Spec) []allocator.HostNetwork {
	if !createsNetwork(a.config.Store.View(), spec) {
		return nil
	}
	return a.config.HostNetworks(ctx)
}

// createsNetwork reports whether deploying spec creates or replaces a network.
func createsNetwork(v *state.View, spec *stackspec.Spec) bool {
	return slices.ContainsFunc(spec.Networks, func(r network.CreateRequest) bool {
		old := v.NetworkByName(r.Name)
		return old == nil || len(changedSettings(new(networkRequest(old)), &r)) > 0
	})
}

// onNetwork names something that would lose its network: a container of
// whatever kind, or a service that this deploy does not lead to the new one.
func (p *stackPlan) onNetwork(n *state.Network) string {
	for _, u := range users(p.view(), n, math.MaxInt) {
		if s := p.view().Service(u.id); s == nil || s.Spec.Labels[stackspec.Label] != p.stack {
			return u.String()
		}
	}
	return ""
}

// changedSettings names the settings, other than labels, in which two requests
// differ.
func changedSettings(a, b *network.CreateRequest) (names []string) {
	on := func(p *bool) bool { return p != nil && *p }
	for _, f := range []struct {
		name string
		same bool
	}{
		{"Internal", a.Internal == b.Internal},
		{"Attachable", a.Attachable == b.Attachable},
		{"EnableIPv6", on(a.EnableIPv6) == on(b.EnableIPv6)},
		{"Options", maps.Equal(plainOptions(a), plainOptions(b))},
		{"IPAM", state.SameJSON(plainPools(a), plainPools(b))},
	} {
		if !f.same {
			names = append(names, f.name)
		}
	}
	return names
}

// plainOptions have one form for what means the same.
func plainOptions(r *network.CreateRequest) map[string]string {
	options := maps.Clone(r.Options)
	if on, ok := options[allocator.OptionEncrypted]; ok {
		if on, err := strconv.ParseBool(cmp.Or(on, "true")); err == nil && !on {
			delete(options, allocator.OptionEncrypted)
		} else {
			options[allocator.OptionEncrypted] = ""
		}
	}
	return options
}

func plainPools(r *network.CreateRequest) (pools []network.IPAMConfig) {
	if r.IPAM == nil {
		return nil
	}
	for _, c := range r.IPAM.Config {
		aux := map[string]string{}
		for _, a := range c.AuxAddress {
			aux[a] = a
		}
		c.AuxAddress = aux
		pools = append(pools, c)
	}
	slices.SortFunc(pools, func(a, b network.IPAMConfig) int { return strings.Compare(a.Subnet, b.Subnet) })
	return pools
}

// values makes the stack's secrets and configs. Other data under a name is
// another version of it, which the stack's services follow.
func (p *stackPlan) values() error {
	for _, k := range []valueKind{secretValue, configValue} {
		for _, spec := range ownedValues(&p.spec, k) {
			x, action, err := p.value(k, spec)
			if err != nil {
				p.faults.add(string(k), spec.Name, err)
				continue
			}
			p.act(state.Kind(k), spec.Name, action)
			if action == stackspec.Keep {
				continue
			}
			if err := p.put(state.Put(k.object(x))); err != nil {
				return err
			}
		}
	}
	return nil
}

// value is the version of a name that is to be its newest.
func (p *stackPlan) value(k valueKind, spec swarm.SecretSpec) (*value, string, error) {
	newest := k.newest(p.view(), spec.Name)
	if newest == nil {
		return &value{id: p.newID(), number: 1, spec: spec}, stackspec.Create, nil
	}
	if err := p.foreign(newest.spec.Labels); err != nil {
		return nil, "", err
	}
	same := func(x *value) bool {
		return k.same(x.spec.Data, spec.Data) && state.SameJSON(x.spec.Templating, spec.Templating)
	}
	if same(newest) {
		if maps.Equal(newest.spec.Labels, spec.Labels) {
			return newest, stackspec.Keep, nil
		}
		return &value{id: newest.id, number: newest.number, spec: spec}, stackspec.Update, nil
	}
	p.warnOthers(k, newest)
	next := &value{id: p.newID(), number: newest.number + 1, spec: spec}
	for _, x := range k.versions(p.view(), spec.Name) {
		// What was there before comes back as what it was: tasks that have it serve.
		if same(x) && !pinnedTo(p.view(), k, x) {
			next.id = x.id
			break
		}
	}
	return next, stackspec.Recreate, nil
}

// pinnedTo reports whether a service refers to a version by its number, which
// therefore has to keep it.
func pinnedTo(v *state.View, k valueKind, x *value) (pinned bool) {
	for s := range v.ServicesUsing(x.id) {
		spec := s.Spec
		k.mapReferences(&spec, func(id, name string) string {
			pinned = pinned || id == x.id && name == x.fullName()
			return id
		})
	}
	return pinned
}

// warnOthers tells of services outside of the stack that stay with the version
// that was the newest.
func (p *stackPlan) warnOthers(k valueKind, newest *value) {
	for s := range p.view().ServicesUsing(newest.id) {
		if s.Spec.Labels[stackspec.Label] != p.stack {
			p.out.Warnings = append(p.out.Warnings, fmt.Sprintf("%s %s has a new value, and service %s, which is not in this stack, keeps the old one until it is updated", k, newest.spec.Name, s.Spec.Name))
		}
	}
}
