package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
)

// KindRegistryLogin is the kind of RegistryLogin.
const KindRegistryLogin Kind = "registrylogin"

// RegistryLogin has the cluster's credentials for one registry.
type RegistryLogin struct {
	swarm.Meta
	Spec    imagespec.LoginSpec
	Auth    string                 // an X-Registry-Auth value; secret
	Failure imagespec.LoginFailure `json:",omitzero"`
}

// Kind implements Object.
func (*RegistryLogin) Kind() Kind { return KindRegistryLogin }

// Key implements Object.
func (l *RegistryLogin) Key() string { return l.Spec.Registry }

func (l *RegistryLogin) meta() *swarm.Meta { return &l.Meta }

func registryLoginKind() kindSpec[*RegistryLogin] {
	return kindSpec[*RegistryLogin]{lowDisk: refuseCreate}
}

// RegistryLogin returns the login for a registry, or nil.
func (v *View) RegistryLogin(registry string) *RegistryLogin {
	return tableGet(v.tables.registryLogins, registry)
}

// RegistryLogins yields all logins by registry.
func (v *View) RegistryLogins() iter.Seq[*RegistryLogin] {
	return tablePrefix(v.tables.registryLogins, "")
}

// RegistryAuth chooses the credentials with which a stack pulls an image: those of the login
// that covers the stack, or else own, which came with the service.
func (v *View) RegistryAuth(stack, image, own string) string {
	login := v.Whole().RegistryLogin(imagespec.RegistryOf(image))
	if c := v.Whole().Clone(stack); c != nil && login != nil && login.Spec.Covers(c.Source) { // it runs the same images
		return login.Auth
	}
	if login == nil || !login.Spec.Covers(stack) {
		return own
	}
	return login.Auth
}
