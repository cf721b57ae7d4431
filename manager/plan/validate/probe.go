package validate

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"
	"unicode"

	"shoal/api/runspec"
	"shoal/internal/apierr"
)

const (
	minProbePeriod   = 100 * time.Millisecond
	maxProbeDuration = 24 * time.Hour
	maxProbeHeaders  = 32
	maxProbeText     = 4096     // bytes of a path, a header or a gRPC service name
	maxProbeCommand  = 64 << 10 // bytes; charts pass whole scripts
)

// validateProbes checks the probes of all containers of a task.
func validateProbes(r *runspec.Spec) error {
	for i, c := range r.InitContainers {
		if c.Probes != nil {
			return invalid("InitContainers["+c.Name+"].Probes",
				"invalid Run.InitContainers[%d].Probes: an init container runs to completion; remove its probes or make it a sidecar", i)
		}
	}
	for i, c := range r.Sidecars {
		if err := validateContainerProbes(fmt.Sprintf("Run.Sidecars[%d].Probes", i), c.Probes); err != nil {
			return apierr.At("Sidecars["+c.Name+"]", err)
		}
	}
	return validateContainerProbes("Run.Probes", r.Probes)
}

func validateContainerProbes(field string, probes *runspec.Probes) error {
	if probes == nil {
		return nil
	}
	for _, p := range []struct {
		kind  string
		probe *runspec.Probe
	}{{"Startup", probes.Startup}, {"Readiness", probes.Readiness}, {"Liveness", probes.Liveness}} {
		if p.probe == nil {
			continue
		}
		field := field + "." + p.kind
		if p.kind != "Readiness" && p.probe.SuccessThreshold > 1 {
			return invalid("Probes."+p.kind,
				"invalid %s.SuccessThreshold %d: only a readiness probe can require more than 1", field, p.probe.SuccessThreshold)
		}
		if err := cmp.Or(validateProbeTiming(field, p.probe.WithDefaults()), validateProbeCheck(field, p.probe)); err != nil {
			return apierr.At("Probes."+p.kind, err)
		}
	}
	return nil
}

func validateProbeTiming(field string, p runspec.Probe) error {
	for _, d := range []struct {
		name           string
		value, minimum time.Duration
	}{{"InitialDelay", p.InitialDelay, 0}, {"Period", p.Period, minProbePeriod}, {"Timeout", p.Timeout, time.Millisecond}} {
		if d.value < d.minimum || d.value > maxProbeDuration {
			return apierr.RPCInvalid("invalid %s.%s %s, expected a duration from %s to 24h", field, d.name, d.value, d.minimum)
		}
	}
	switch {
	case p.SuccessThreshold < 1:
		return apierr.RPCInvalid("invalid %s.SuccessThreshold %d, expected at least 1", field, p.SuccessThreshold)
	case p.FailureThreshold < 1:
		return apierr.RPCInvalid("invalid %s.FailureThreshold %d, expected at least 1", field, p.FailureThreshold)
	}
	return nil
}

func validateProbeCheck(field string, p *runspec.Probe) error {
	switch {
	case countSet(p.HTTP != nil, p.TCP != nil, p.GRPC != nil, len(p.Exec) > 0) != 1:
		return apierr.RPCInvalid("invalid %s: set exactly one of HTTP, TCP, GRPC and Exec", field)
	case p.HTTP != nil:
		return validateHTTPProbe(field+".HTTP", p.HTTP)
	case p.TCP != nil:
		return requirePort(field+".TCP.Port", p.TCP.Port)
	case p.GRPC != nil && len(p.GRPC.Service) > maxProbeText:
		return apierr.RPCInvalid("invalid %s.GRPC.Service: use at most %d bytes", field, maxProbeText)
	case p.GRPC != nil:
		return requirePort(field+".GRPC.Port", p.GRPC.Port)
	}
	if command := strings.Join(p.Exec, " "); p.Exec[0] == "" || len(command) > maxProbeCommand || strings.Contains(command, "\x00") {
		return apierr.RPCInvalid("invalid %s.Exec, expected a program and its arguments, at most %d bytes without NUL", field, maxProbeCommand)
	}
	return nil
}

var headerName = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")

// validateHTTPProbe quotes neither the path nor header values, which can contain tokens.
func validateHTTPProbe(field string, p *runspec.HTTPProbe) error {
	if u, err := url.Parse(p.Path); len(p.Path) > maxProbeText || strings.ContainsFunc(p.Path, unicode.IsControl) || err == nil && u.Scheme != "" {
		return apierr.RPCInvalid("invalid %s.Path, expected a path such as /healthz of at most %d bytes: a probe always connects to its own task", field, maxProbeText)
	}
	if len(p.Headers) > maxProbeHeaders {
		return apierr.RPCInvalid("invalid %s.Headers: use at most %d", field, maxProbeHeaders)
	}
	for i, h := range p.Headers {
		if !headerName.MatchString(h.Name) || len(h.Name)+len(h.Value) > maxProbeText || strings.ContainsAny(h.Value, "\x00\r\n") {
			return apierr.RPCInvalid("invalid %s.Headers[%d], expected a name such as X-Probe and a value on one line, at most %d bytes together", field, i, maxProbeText)
		}
	}
	return requirePort(field+".Port", p.Port)
}

func requirePort(field string, port uint16) error {
	if port == 0 {
		return apierr.RPCInvalid("invalid %s 0, expected a port from 1 to 65535", field)
	}
	return nil
}
