// Package network tests overlays, service discovery, the routing mesh and firewalls on real engines.
package network
