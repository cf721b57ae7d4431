// Package access defines roles, grants and the credentials that carry them.
package access

import (
	"path"
	"time"
)

// Role is a set of operations that a user may perform.
type Role string

// The roles.
const (
	Viewer   Role = "viewer"   // reads everything except credentials and the fields that can hold passwords
	Deployer Role = "deployer" // also manages workloads, but cannot gain access to hosts
	Admin    Role = "admin"
)

// Rights is what a credential allows.
type Rights struct {
	Role Role
	// Stacks are name patterns with * and ?. Without any, all objects are in scope.
	Stacks []string `json:",omitempty"`
	// Grants lift restrictions of a deployer.
	Grants []Grant `json:",omitempty"`
	// Also has the further rules that a login has matched, none with a higher role. Use For before asking about a grant.
	Also []Scope `json:",omitempty"`
}

// Covers reports whether a stack is in scope. Objects outside stacks have the empty name.
func (r Rights) Covers(stack string) bool {
	return r.anyScope(func(s Scope) bool { return s.covers(stack) })
}

// CanDeploy reports whether the holder may change the workloads of a stack.
func (r Rights) CanDeploy(stack string) bool {
	return r.anyScope(func(s Scope) bool { return s.deploys() && s.covers(stack) })
}

// Unrestricted reports whether the holder may do everything, including operations on nodes.
func (r Rights) Unrestricted() bool { return r.Role == Admin && len(r.Stacks) == 0 }

func matches(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // an invalid pattern matches nothing
	return ok
}

// Identity is the caller of a request.
type Identity struct {
	Name string
	Rights
	ExpiresAt time.Time `json:",omitzero"`
	// Login is set for the token of a login with a provider.
	Login Login `json:",omitzero"`
}
