package deploy

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// network creates or updates a network. One with other settings is replaced only while it is unused.
func (p *StackPlan) network(r *network.CreateRequest) (action string, err error) {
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
			return "", apierr.At(what[0], apierr.RPCPrecondition("%s cannot change while %s uses the network: "+
				"rename the network in the compose file to migrate services to a new one, or remove the stack first", strings.Join(what, " and "), on))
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

func (p *StackPlan) createNetwork(r *network.CreateRequest) error {
	n, err := control.PlanNetwork(p.view(), p.newID(), r, p.hosts)
	if err != nil {
		return err
	}
	p.Out.Warnings = append(p.Out.Warnings, allocator.NetworkWarnings(n, r, p.hosts)...)
	return p.put(state.Put(n))
}

// CreatesNetwork reports whether deploying spec creates or replaces a network.
func CreatesNetwork(v *state.View, spec *stackspec.Spec) bool {
	return slices.ContainsFunc(spec.Networks, func(r network.CreateRequest) bool {
		old := v.NetworkByName(r.Name)
		return old == nil || len(changedSettings(new(networkRequest(old)), &r)) > 0
	})
}

// onNetwork names something that would lose its network: a container of
// whatever kind, or a service that this deploy does not lead to the new one.
func (p *StackPlan) onNetwork(n *state.Network) string {
	for _, u := range query.Users(p.view(), n, math.MaxInt) {
		if s := p.view().Service(u.ID); s == nil || s.Spec.Labels[stackspec.Label] != p.stack {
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
		{"Driver", cmp.Or(a.Driver, "overlay") == cmp.Or(b.Driver, "overlay")},
		{"ConfigFrom", query.Deref(a.ConfigFrom) == query.Deref(b.ConfigFrom)},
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

// value creates or updates a secret or config. Other data under a name is a new version,
// which the stack's services follow.
func (p *StackPlan) value(k query.ValueKind, spec swarm.SecretSpec) (action string, err error) {
	put := func(id string, number uint64) error {
		replaced := query.Deref(k.Get(p.view(), id)).Replaced
		return p.put(state.Put(k.Object(&query.Value{ID: id, Number: number, Spec: spec, Replaced: replaced})))
	}
	newest := k.Newest(p.view(), spec.Name)
	if newest == nil {
		return stackspec.Create, put(p.newID(), 1)
	}
	if err := p.foreign(newest.Spec.Labels); err != nil {
		return "", err
	}
	if isStale := newest.Replaces(spec.Data) && !k.Same(newest.Spec.Data, spec.Data); isStale {
		p.warnOfSecret(spec.Name, `keeps the value from "shoal secret set", because the files have an earlier one`)
		spec.Data = newest.Spec.Data
	}
	same := func(x *query.Value) bool {
		return k.Same(x.Spec.Data, spec.Data) && state.SameJSON(x.Spec.Templating, spec.Templating)
	}
	if same(newest) {
		if maps.Equal(newest.Spec.Labels, spec.Labels) {
			return stackspec.Keep, nil
		}
		return stackspec.Update, put(newest.ID, newest.Number)
	}
	p.warnOthers(k, newest)
	for _, x := range k.Versions(p.view(), spec.Name) {
		// What was there before comes back as what it was: tasks that have it serve.
		if same(x) && !pinnedTo(p.view(), k, x) {
			return stackspec.Recreate, put(x.ID, newest.Number+1)
		}
	}
	return stackspec.Recreate, put(p.newID(), newest.Number+1)
}

// pinnedTo reports whether a service refers to a version by its number, which
// therefore has to keep it.
func pinnedTo(v *state.View, k query.ValueKind, x *query.Value) (pinned bool) {
	for s := range v.ServicesUsing(x.ID) {
		spec := s.Spec
		k.MapReferences(&spec, func(id, name string) string {
			pinned = pinned || id == x.ID && name == x.FullName()
			return id
		})
	}
	return pinned
}

// warnOthers tells of services outside of the stack that stay with the version
// that was the newest.
func (p *StackPlan) warnOthers(k query.ValueKind, newest *query.Value) {
	for s := range p.view().ServicesUsing(newest.ID) {
		if s.Spec.Labels[stackspec.Label] != p.stack {
			p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf("%s %s has a new value, and service %s, which is not in this stack, keeps the old one until it is updated", k, newest.Spec.Name, s.Spec.Name))
		}
	}
}
