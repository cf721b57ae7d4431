package assignment

import "shoal/api/ingress"

// CapabilityRoutes means that the node runs the ingress proxy, and connects running tasks to it.
const CapabilityRoutes = "routes"

// CapabilityExtendedRoutes means that its proxy knows the options of ingress.Route.Extended, and maintenance.
const CapabilityExtendedRoutes = "extended-routes"

// Ingress is the configuration of this node's proxy.
type Ingress struct {
	// Enabled says that this is an ingress node, and that there are routes. Otherwise all fields are zero.
	Enabled bool `json:"enabled,omitempty"`
	// Draining fails the health endpoint and gives up the floating address. Requests are still served.
	Draining bool             `json:"draining,omitempty"`
	Settings ingress.Settings `json:"settings,omitzero"` // with defaults
	// Thumbprint is that of the ACME account, for HTTP-01 challenges.
	Thumbprint string `json:"thumbprint,omitempty"`

	Maintenance []ingress.Maintenance `json:"maintenance,omitempty"`
	// Version is that of the cluster object, which has the settings, the shared options and Maintenance.
	Version uint64 `json:"version,omitempty"`
	// KeepSlashes forwards repeated slashes. It is set once routes can have ingress.Route.MergeSlashes instead.
	KeepSlashes bool `json:"keepSlashes,omitempty"`
}

// Credential is a secret, config or certificate that routes use.
type Credential struct {
	Key  string `json:"key"` // ingress.SecretKey, ingress.ConfigKey or ingress.CertificateKey
	Data Data   `json:"data"`
}
