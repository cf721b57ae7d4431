package extension

import (
	"strings"

	"shoal/api/runspec"
)

// Probes converts x-probes.
func Probes(v Value) *runspec.Probes {
	m := v.Mapping("startup", "readiness", "liveness")
	probes := runspec.Probes{Startup: probe(m.Get("startup")), Readiness: probe(m.Get("readiness")), Liveness: probe(m.Get("liveness"))}
	if probes == (runspec.Probes{}) {
		return nil
	}
	return &probes
}

func probe(v Value) *runspec.Probe {
	m := v.Mapping("http", "tcp", "grpc", "exec", "initial_delay", "period", "timeout", "success_threshold", "failure_threshold")
	if !m.IsSet() {
		return nil
	}
	p := &runspec.Probe{
		InitialDelay: m.Get("initial_delay").duration(), Period: m.Get("period").duration(), Timeout: m.Get("timeout").duration(),
		SuccessThreshold: m.Get("success_threshold").count(), FailureThreshold: m.Get("failure_threshold").count(),
	}
	switch m.oneOf("http", "tcp", "grpc", "exec") {
	case "http":
		p.HTTP = httpProbe(m.Get("http").Mapping("port", "path", "tls", "headers"))
	case "tcp":
		p.TCP = &runspec.TCPProbe{Port: m.Get("tcp").Mapping("port").Get("port").required().port()}
	case "grpc":
		g := m.Get("grpc").Mapping("port", "service")
		p.GRPC = &runspec.GRPCProbe{Port: g.Get("port").required().port(), Service: g.Get("service").Text()}
	case "exec":
		if p.Exec = m.Get("exec").command(); len(p.Exec) > 0 && strings.HasPrefix(p.Exec[0], "CMD") {
			m.Get("exec").Fail("%s belongs to healthcheck: give only the command, as a list or a string", p.Exec[0])
		}
	}
	return p
}

func httpProbe(m Value) *runspec.HTTPProbe {
	p := &runspec.HTTPProbe{Port: m.Get("port").required().port(), Path: m.Get("path").Text(), TLS: m.Get("tls").Bool()}
	headers := m.Get("headers")
	for _, name := range headers.names("{Host: example.com}") {
		p.Headers = append(p.Headers, runspec.Header{Name: name, Value: headers.Get(name).Text()})
	}
	return p
}
