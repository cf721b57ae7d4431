package assignment

import "shoal/api/ingress"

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
	// KeepSlashes forwards repeated slashes. It is always set, for the proxies of 1.2.0.
	KeepSlashes bool `json:"keepSlashes,omitempty"`
}

// Credential is a secret, config or certificate that routes use.
type Credential struct {
	Key  string `json:"key"` // ingress.SecretKey, ingress.ConfigKey or ingress.CertificateKey
	Data Data   `json:"data"`
}
