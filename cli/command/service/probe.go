package service

import (
	"encoding/csv"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"shoal/api/runspec"
	"shoal/cli/command"
)

// probeValue is a flag such as --readiness-probe. Its probe is nil for "none".
type probeValue struct {
	text  string
	probe *runspec.Probe
}

func (v *probeValue) String() string { return v.text }

func (v *probeValue) Set(text string) (err error) {
	if v.text, v.probe = text, nil; text != "none" {
		v.probe, err = parseProbe(text)
	}
	return err
}

func (s *serviceFlags) addProbes() {
	for _, p := range []struct {
		name, usage string
		field       func(*runspec.Probes) **runspec.Probe
	}{
		{"startup-probe", "Check that must pass before the other probes run", func(p *runspec.Probes) **runspec.Probe { return &p.Startup }},
		{"readiness-probe", `Check that decides whether a task gets traffic, such as "http=8080,path=/ready"`, func(p *runspec.Probes) **runspec.Probe { return &p.Readiness }},
		{"liveness-probe", "Check whose failure replaces the task", func(p *runspec.Probes) **runspec.Probe { return &p.Liveness }},
	} {
		v := &probeValue{}
		f := s.Add(v, "probe", p.name, p.usage+`; "none" removes it`)
		f.Wants("http=PORT, https=PORT, tcp=PORT, grpc=PORT or exec=COMMAND, then path=,header=,service=,initial-delay=,period=,timeout=,success-threshold=,failure-threshold=")
		s.run.settings = append(s.run.settings, setting{[]*command.Flag{f}, func(r *runspec.Spec) {
			if r.Probes == nil {
				r.Probes = &runspec.Probes{}
			}
			if *p.field(r.Probes) = v.probe; *r.Probes == (runspec.Probes{}) {
				r.Probes = nil
			}
		}})
	}
}

// splitOptions splits a value as --mount does: a field with a comma is enclosed in double quotes.
func splitOptions(text string) ([]string, error) {
	if text == "" {
		return nil, errors.New("empty value")
	}
	return csv.NewReader(strings.NewReader(text)).Read()
}

func parseProbe(text string) (*runspec.Probe, error) {
	fields, err := splitOptions(text)
	if err != nil {
		return nil, err
	}
	p, err := parseCheck(fields[0])
	if err != nil {
		return nil, err
	}
	for _, field := range fields[1:] {
		key, value, _ := strings.Cut(field, "=")
		if err := setProbeOption(p, key, value); err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
	}
	return p, nil
}

func parseCheck(field string) (*runspec.Probe, error) {
	kind, value, _ := strings.Cut(field, "=")
	port, err := parsePort(value)
	switch kind {
	case "http", "https":
		return &runspec.Probe{HTTP: &runspec.HTTPProbe{Port: port, TLS: kind == "https"}}, err
	case "tcp":
		return &runspec.Probe{TCP: &runspec.TCPProbe{Port: port}}, err
	case "grpc":
		return &runspec.Probe{GRPC: &runspec.GRPCProbe{Port: port}}, err
	case "exec":
		if words := strings.Fields(value); len(words) > 0 {
			return &runspec.Probe{Exec: words}, nil
		}
		return nil, errors.New("exec needs a command")
	}
	return nil, fmt.Errorf("unknown check %q", kind)
}

func setProbeOption(p *runspec.Probe, key, value string) (err error) {
	durations := map[string]*time.Duration{"initial-delay": &p.InitialDelay, "period": &p.Period, "timeout": &p.Timeout}
	counts := map[string]*int{"success-threshold": &p.SuccessThreshold, "failure-threshold": &p.FailureThreshold}
	switch {
	case durations[key] != nil:
		*durations[key], err = time.ParseDuration(value)
	case counts[key] != nil:
		if *counts[key], err = strconv.Atoi(value); err != nil || *counts[key] < 1 {
			return errors.New("expected a number from 1")
		}
	case key == "path" && p.HTTP != nil:
		p.HTTP.Path = value
	case key == "header" && p.HTTP != nil:
		name, text, ok := strings.Cut(value, ":")
		if !ok {
			return errors.New("expected NAME:VALUE")
		}
		p.HTTP.Headers = append(p.HTTP.Headers, runspec.Header{Name: name, Value: strings.TrimSpace(text)})
	case key == "service" && p.GRPC != nil:
		p.GRPC.Service = value
	default:
		return errors.New("not an option of this check")
	}
	return err
}

func parsePort(text string) (uint16, error) {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return 0, fmt.Errorf("invalid port %q", text)
	}
	return uint16(port), nil
}
