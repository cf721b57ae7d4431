package assignment

import "shoal/api/ingress"

// CapabilityRoutes means that the node runs the ingress proxy, and connects running tasks to it.
const CapabilityRoutes = "routes"

// Ingress is the configuration of this node's proxy.
type Ingress struct {
	// Enabled says that this is an ingress node, and that there are routes. Otherwise all fields are zero.
	Enabled bool `json:"enabled,omitempty"`
	// Draining fails the health endpoint and gives up the floating address. Requests are still served.
	Draining bool             `json:"draining,omitempty"`
	Settings ingress.Settings `json:"settings,omitzero"` // with defaults
	// Thumbprint is that of the ACME account, for HTTP-01 challenges.
	Thumbprint string `json:"thumbprint,omitempty"`
}

// Credential is a secret or certificate that routes use.
type Credential struct {
	Key  string `json:"key"` // ingress.SecretKey or ingress.CertificateKey
	Data Data   `json:"data"`
}
