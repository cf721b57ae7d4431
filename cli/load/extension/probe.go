package extension

import (
	"errors"
	"fmt"
	"strings"

	"shoal/api/runspec"
	"shoal/cli/load/option"
	"shoal/internal/text/keyvalue"
	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/shellword"
)

// Probes declares the keys of x-probes, each with its flag.
func Probes(p *runspec.Probes) Type {
	const wants = "http=PORT, https=PORT, tcp=PORT, grpc=PORT or exec=COMMAND, then " +
		"path=,header=,service=,initial-delay=,period=,timeout=,success-threshold=,failure-threshold="
	declare := func(name, help, example string, field **runspec.Probe) Key {
		k := key(name, help, optional(field, probe).withFlag(orNone(field, nil, parseProbe)))
		k.Flag = Flag{Name: name + "-probe", Kind: "probe", Usage: help + example + `; "none" removes it`, Wants: wants}
		return k
	}
	return mapping(
		declare("startup", "Check that must pass before the other probes run", "", &p.Startup),
		declare("readiness", "Check that decides whether a task gets traffic", `, such as "http=8080,path=/ready"`, &p.Readiness),
		declare("liveness", "Check whose failure replaces the task", "", &p.Liveness),
	)
}

func probe(p *runspec.Probe) Type {
	return mapping(
		key("http", "Send a GET request; a status from 200 to 399 passes", optional(&p.HTTP, httpProbe)),
		key("tcp", "Open a connection", optional(&p.TCP, func(c *runspec.TCPProbe) Type { return mapping(probePort(&c.Port)) })),
		key("grpc", "Call the gRPC health service", optional(&p.GRPC, grpcProbe)),
		key("exec", "Run a command; a string runs with sh -c", command(&p.Exec)),
		key("initial_delay", "Time before the first check", duration(&p.InitialDelay)),
		key("period", "Time between checks", duration(&p.Period)),
		key("timeout", "Time limit of a check", duration(&p.Timeout)),
		key("success_threshold", "Consecutive successes that make the probe pass", count(&p.SuccessThreshold)),
		key("failure_threshold", "Consecutive failures that make the probe fail", count(&p.FailureThreshold)),
	).then(func(m Value) {
		if m.oneOf("http", "tcp", "grpc", "exec") == "exec" && len(p.Exec) > 0 && strings.HasPrefix(p.Exec[0], "CMD") {
			m.Get("exec").Fail("%s belongs to healthcheck: give only the command, as a list or a string", p.Exec[0])
		}
	})
}

func probePort(p *uint16) Key { return key("port", "Port of the task", port(p).required()) }

func httpProbe(p *runspec.HTTPProbe) Type {
	name, value := func(h *runspec.Header) *string { return &h.Name }, func(h *runspec.Header) Type { return text(&h.Value) }
	return mapping(
		probePort(&p.Port),
		key("path", "Path of the request", text(&p.Path)),
		key("tls", "Use HTTPS, without verifying the certificate", boolean(&p.TLS)),
		key("headers", "Request headers", named(&p.Headers, "{Host: example.com}", name, value)),
	)
}

func grpcProbe(p *runspec.GRPCProbe) Type {
	return mapping(probePort(&p.Port), key("service", "Service to ask about", text(&p.Service)))
}

// parseProbe reads the value of a flag: a check, and then the keys of the probe and of that check.
func parseProbe(text string) (*runspec.Probe, error) {
	fields, err := keyvalue.Fields(text)
	if err != nil {
		return nil, err
	}
	p, err := parseCheck(fields[0])
	if err != nil {
		return nil, err
	}
	for _, field := range fields[1:] {
		name, value := keyvalue.Cut(field)
		if err := setProbeOption(p, name, value); err != nil {
			return nil, fmt.Errorf("%s: %w", hyphenated(name), err)
		}
	}
	return p, nil
}

var openingQuote = lazyregexp.New(`(^|[\s=])['"]`)

func parseCheck(field string) (*runspec.Probe, error) {
	kind, value, _ := strings.Cut(field, "=")
	port, err := option.PortNumber(value)
	switch kind {
	case "http", "https":
		return &runspec.Probe{HTTP: &runspec.HTTPProbe{Port: port, TLS: kind == "https"}}, err
	case "tcp":
		return &runspec.Probe{TCP: &runspec.TCPProbe{Port: port}}, err
	case "grpc":
		return &runspec.Probe{GRPC: &runspec.GRPCProbe{Port: port}}, err
	case "exec":
		if strings.TrimSpace(value) == "" {
			return nil, errors.New("exec needs a command")
		}
		if !openingQuote.MatchString(value) { // backslashes and apostrophes are literal
			return &runspec.Probe{Exec: strings.Fields(value)}, nil
		}
		words, err := shellword.Split(value)
		return &runspec.Probe{Exec: words}, err
	}
	return nil, fmt.Errorf("unknown check %q", kind)
}

func setProbeOption(p *runspec.Probe, name, value string) error {
	keys := probe(p).Keys
	switch {
	case strings.HasSuffix(name, "_threshold") && value == "0":
		return errors.New("expected a number from 1")
	case p.HTTP != nil && name == "header":
		header, text, ok := strings.Cut(value, ":")
		if !ok {
			return errors.New("expected NAME:VALUE")
		}
		p.HTTP.Headers = append(p.HTTP.Headers, runspec.Header{Name: header, Value: strings.TrimSpace(text)})
		return nil
	case p.HTTP != nil:
		keys = append(keys, httpProbe(p.HTTP).Keys...)
	case p.GRPC != nil:
		keys = append(keys, grpcProbe(p.GRPC).Keys...)
	}
	return setOption(keys, name, value, errors.New("not an option of this check"))
}
