// Package ingress tests routes, certificates and the floating address on real engines.
package ingress
