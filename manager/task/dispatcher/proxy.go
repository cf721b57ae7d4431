package dispatcher

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/raftstore/state"
)

// proxies is what the ingress nodes need besides services and endpoints. It is immutable, and nil without routes.
type proxies struct {
	config      assignment.Ingress
	draining    map[string]bool // has every ingress node
	credentials map[string]assignment.Data
}

func proxiesOf(v *state.View) *proxies {
	services := slices.Collect(v.ServicesRouted())
	if len(services) == 0 {
		return nil
	}
	p := &proxies{draining: map[string]bool{}, credentials: map[string]assignment.Data{}}
	p.config = assignment.Ingress{Enabled: true, Settings: v.RouteSettings(), Maintenance: v.Maintenance()}
	p.config.KeepSlashes = true
	if cluster := v.Cluster(); cluster != nil {
		p.config.Version = cluster.Version.Index
	}
	p.config.Settings.Shared = nil // active routes include them
	p.config.Settings.DNS = ingress.DNSSettings{}
	if issuer := v.Issuer(); issuer != nil {
		p.config.Thumbprint = issuer.Thumbprint
	}
	for _, n := range v.IngressNodes() {
		p.draining[n.ID] = n.Spec.Availability == swarm.NodeAvailabilityDrain
	}
	for _, s := range services {
		for _, r := range s.ActiveRoutes {
			p.addCredentials(v, r)
		}
	}
	return p
}

func (p *proxies) addCredentials(v *state.View, r ingress.Route) {
	for _, name := range r.Secrets() {
		if secret := v.SecretByName(name); secret != nil {
			p.credentials[ingress.SecretKey(name)] = secret.Spec.Data
		}
	}
	for _, name := range r.Configs() {
		if config := v.ConfigByName(name); config != nil {
			p.credentials[ingress.ConfigKey(name)] = config.Spec.Data
		}
	}
	c := v.Certificate(r.Host)
	if !r.Managed() || c == nil || len(c.PEM) == 0 {
		return
	}
	isPlaceholder := r.TLS == ingress.TLSAuto && c.Directory == ""
	if !isPlaceholder || !v.HasTrustedWildcard(r.Host) { // without a certificate, proxies use the wildcard's
		p.credentials[ingress.CertificateKey(r.Host)] = c.PEM
	}
}

// of returns a node's share. Keys go only to ingress nodes.
func (p *proxies) of(nodeID string) (config assignment.Ingress, credentials map[string]assignment.Data) {
	if p == nil {
		return config, nil
	}
	if draining, serves := p.draining[nodeID]; serves {
		config, credentials = p.config, p.credentials
		config.Draining = draining
	}
	return config, credentials
}

// addChanges adds to f, which may be nil, what has changed for a node since it was sent before.
func (p *proxies) addChanges(f *assignment.Fabric, before *proxies, nodeID string) *assignment.Fabric {
	if f != nil && f.Full {
		before = nil
	}
	if p == before {
		return f
	}
	config, credentials := p.of(nodeID)
	_, had := before.of(nodeID)
	f = cmp.Or(f, &assignment.Fabric{})
	f.Ingress = &config
	for key, data := range credentials {
		if !bytes.Equal(data, had[key]) {
			f.Credentials = append(f.Credentials, assignment.Credential{Key: key, Data: data})
		}
	}
	for key := range had {
		if _, kept := credentials[key]; !kept {
			f.Gone = cmp.Or(f.Gone, &assignment.Gone{})
			f.Gone.Credentials = append(f.Gone.Credentials, key)
		}
	}
	return f
}

func affectsProxies(e state.Event) bool {
	switch o := e.Object().(type) {
	case *state.Service:
		old, _ := e.Old.(*state.Service)
		if old == nil || e.New == nil {
			return o.Routed()
		}
		return !reflect.DeepEqual(old.ActiveRoutes, o.ActiveRoutes)
	case *state.Node:
		old, _ := e.Old.(*state.Node)
		return old == nil || e.New == nil || old.Spec.Availability != o.Spec.Availability || !reflect.DeepEqual(old.Facts(), o.Facts())
	case *state.Cluster, *state.Secret, *state.Config, *state.Certificate, *state.Issuer:
		return true
	}
	return false
}

func (h *hub) proxiesLocked() {
	if next := proxiesOf(h.view); !reflect.DeepEqual(next, h.proxies) {
		h.proxies = next
		h.each(true, nil, func(*session) {})
	}
}
