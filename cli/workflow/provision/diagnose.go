package provision

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"shoal/api"
	"shoal/cli/format"
	"shoal/cli/workflow/outside"
	"shoal/internal/backoff"
)

var errDiagnosis = errors.New("all hosts are nodes, but the cluster has the problems above: fix them, and run 'shoal doctor'")

// diagnose runs `shoal doctor`, and connects to the ports for routes.
func (f *formation) diagnose(ctx context.Context) error {
	fmt.Fprintln(f.shell.Out, "Testing the network between the nodes, and from this computer")
	diagnosis, err := f.doctor(ctx)
	if err != nil {
		return err
	}
	status, err := f.manager.ListRoutes(ctx)
	if err != nil {
		return fmt.Errorf("list the routes: %w", err)
	}
	if len(status.Routes) == 0 {
		if err := f.probeRoutePorts(ctx, &diagnosis); err != nil {
			return err
		}
	} else if outside.IsRemote(f.shell, f.manager) {
		outside.Diagnose(ctx, f.manager, status, &diagnosis)
	}
	if err := format.WriteNodeFindings(f.shell.Out, diagnosis); err != nil || !diagnosis.Bad() {
		return err
	}
	return errDiagnosis
}

// doctor tries again after a failure, because the newest node may still be setting up its network.
func (f *formation) doctor(ctx context.Context) (api.Diagnosis, error) {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		diagnosis, err := f.manager.Doctor(ctx)
		if err == nil && !diagnosis.Bad() || attempt == attempts {
			return diagnosis, err
		}
		if err := backoff.Pause(ctx, 2*time.Second); err != nil {
			return diagnosis, err
		}
	}
}

// probeRoutePorts is for a cluster without routes, in which no proxy listens yet.
func (f *formation) probeRoutePorts(ctx context.Context, d *api.Diagnosis) error {
	var mu sync.Mutex
	return each(f.named, func(h *host) error {
		if !f.placement(h).Addr.IsValid() {
			return nil
		}
		result, findings := f.probeWithAgents(ctx, h)
		if len(result.Closed) > 0 {
			if err := h.readFilter(ctx); err != nil {
				return err
			}
		} else if len(result.Open) > 0 {
			f.progress(h, "%s", result)
		}
		findings = append(findings, h.blockingRules(result.Closed)...)
		mu.Lock()
		defer mu.Unlock()
		for _, finding := range findings {
			d.Findings = append(d.Findings, api.NodeFinding{Node: h.Hostname, Finding: finding})
		}
		result.AddTo(d, api.Warn)
		return nil
	})
}

func (h *host) blockingRules(ports []uint16) (findings []api.Finding) {
	for _, port := range ports {
		for _, cause := range h.filter.Causes(port) {
			findings = append(findings, api.Finding{Check: "routes", Level: api.Warn, Detail: cause.Detail, Remedy: cause.Remedy, BlockedPort: port})
		}
	}
	return findings
}

// probeWithAgents listens during the probe, because a firewall's rejection looks like a port without a listener.
func (f *formation) probeWithAgents(ctx context.Context, h *host) (_ outside.Result, findings []api.Finding) {
	id := rand.Text()
	var ports []uint16
	for _, port := range f.ports.Routes {
		agent, err := h.startAgent(ctx, port.Number, id)
		if err != nil {
			findings = append(findings, api.Finding{
				Check: "routes", Level: api.Warn, Detail: fmt.Sprintf("the proxy will need port %s: %v", port, err),
				Remedy: "stop the program that uses it (ss -tlpn shows it), or choose other ports with 'shoal route settings'",
			})
			continue
		}
		defer agent.Stop()
		ports = append(ports, uint16(port.Number))
	}
	target := outside.NewTarget(h.Hostname, f.placement(h).Addr, h.DialedDirectly())
	return target.Probe(ctx, ports, func(ctx context.Context, to netip.AddrPort) bool {
		return dialProbe(ctx, probeTarget{Addr: to, ID: id}).Reached
	}), findings
}
