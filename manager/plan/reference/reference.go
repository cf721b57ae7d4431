// Package reference lists the settings that refer to a service, a secret or a config by its name.
//
// Whoever controls such a name controls a part of what refers to it: a gate admits its visitors, and a fence
// decides that a node is off. Package rbac therefore keeps the name for its owner.
package reference

import (
	"fmt"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Reference is one use of a name.
type Reference struct {
	Kind state.Kind
	Name string
	// User describes what has the setting, and Service is that, or nil for a setting of the cluster.
	User    string
	Service *state.Service
	Role    Role
}

// Role says what the object is for. Most have none.
type Role string

// The roles.
const (
	Gate  Role = "forward_auth service"
	Fence Role = "fence"
	// Credential is a secret with which the cluster itself logs in somewhere.
	Credential Role = "credential"
)

// Key returns that of the name's state.Reservation.
func Key(kind state.Kind, name string) string {
	if kind == state.KindService {
		name = strings.ToLower(name)
	}
	return string(kind) + "/" + name
}

// Key returns that of the name's state.Reservation.
func (r Reference) Key() string { return Key(r.Kind, r.Name) }

// Owner returns the stack of the object that has the name.
func (r Reference) Owner(v *state.View) (stack string, exists bool) {
	if r.Kind == state.KindService {
		s := v.ServiceByName(r.Name)
		return query.Deref(s).Spec.Labels[stackspec.Label], s != nil
	}
	value := query.ValueKind(r.Kind).Newest(v, r.Name)
	return query.Deref(value).Spec.Labels[stackspec.Label], value != nil
}

// list collects the references of one user after another.
type list struct {
	user    string
	service *state.Service
	found   []Reference
}

func (l *list) add(kind state.Kind, role Role, names ...string) {
	for _, name := range names {
		if name != "" {
			l.found = append(l.found, Reference{Kind: kind, Name: name, User: l.user, Service: l.service, Role: role})
		}
	}
}

func (l *list) addRoute(r ingress.Route) {
	l.add(state.KindSecret, "", r.Secrets()...)
	l.add(state.KindConfig, "", r.Configs()...)
	l.add(state.KindService, Gate, r.ForwardAuth.Service)
}

// OfCluster returns the references in the settings that only admins can change. v must not be filtered.
func OfCluster(v *state.View) []Reference {
	l := &list{user: "the DNS provider"}
	l.add(state.KindSecret, Credential, v.RouteSettings().DNS.Secret)
	for _, shared := range v.RouteSettings().Shared {
		l.user = "the shared route options " + shared.Name
		l.addRoute(shared.Options)
	}
	for _, class := range v.VolumeClasses() {
		l.user = "volume class " + class.Name
		l.add(state.KindService, Fence, class.Fence.Service())
		l.add(state.KindSecret, Credential, class.Secret)
	}
	for d := range v.Disks() {
		l.user = "a CSI disk"
		l.add(state.KindSecret, Credential, d.Parameters.Secret)
	}
	for r := range v.BackupRepositories() {
		l.user = "backup repository " + r.Spec.Name
		l.add(state.KindSecret, Credential, r.Spec.PasswordSecret, r.Spec.CredentialsSecret)
	}
	for s := range v.GitSources() {
		l.user = "a Git source"
		l.add(state.KindSecret, Credential, s.Spec.Secret, s.Spec.RegistrySecret)
	}
	return l.found
}

// OfService returns the references in the settings of s, which may be nil. Its containers refer to secrets and configs by ID.
func OfService(s *state.Service) []Reference {
	if s == nil || s.OneOff != nil {
		return nil
	}
	l := &list{user: "service " + s.Spec.Name, service: s}
	for _, r := range slices.Concat(s.ActiveRoutes, s.Routes) {
		l.addRoute(r)
	}
	for _, shared := range s.RouteOptions {
		l.addRoute(shared.Options)
	}
	for _, dependency := range s.DependsOn {
		l.add(state.KindService, "", dependency.Service)
	}
	policy := query.Deref(s.NetworkPolicy)
	for _, rule := range slices.Concat(policy.Ingress.Allow, policy.Egress.Allow) {
		l.add(state.KindService, "", rule.Service)
	}
	l.add(state.KindService, "", query.Deref(s.Job).After...)
	l.add(state.KindSecret, "", s.AutoscalePolicy().Secrets()...)
	return l.found
}

// All returns the references of the cluster and of all services. v must not be filtered.
func All(v *state.View) []Reference {
	all := OfCluster(v)
	for s := range v.Services() {
		all = append(all, OfService(s)...)
	}
	return all
}

// IsWithin reports whether the user is a service of a stack, which may be "".
func (r Reference) IsWithin(stack string) bool {
	return r.Service != nil && r.Service.Spec.Labels[stackspec.Label] == stack
}

// UsersOfStack has a sentence for each gate or fence of a stack that others need. It names only the services that v shows.
func UsersOfStack(v *state.View, stack string) (sentences []string) {
	for _, r := range All(v.Whole()) {
		isNeeded := r.Role == Gate || r.Role == Fence
		if owner, _ := r.Owner(v); !isNeeded || owner != stack || r.IsWithin(stack) {
			continue
		}
		if r.Service != nil && v.Service(r.Service.ID) == nil {
			r.User = "another stack"
		}
		sentences = append(sentences, fmt.Sprintf("service %s is the %s of %s, which cannot work without it", r.Name, r.Role, r.User))
	}
	slices.Sort(sentences)
	return slices.Compact(sentences)
}
