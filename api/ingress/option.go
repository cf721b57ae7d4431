package ingress

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/api/netpolicy"
	"shoal/internal/keyvalue"
)

// Option is a key of a route in flags, labels and compose files.
type Option struct {
	Name, Help string
	Repeatable bool
	Set        func(text string) error
	Values     func() []string // none if it is not set
}

// Options returns the keys, bound to r.
func (r *Route) Options() []Option {
	return []Option{
		single("host", "Domain name, `*.DOMAIN`, or `*` for all other hosts", &r.Host, verbatim),
		single("path", "Prefix of whole path segments", &r.Path, verbatim),
		single("exact", "Match only the path itself", &r.Exact, parseBool),
		single("method", "Match only this method", &r.Method, verbatim),
		repeated("header", "Match only requests with NAME:VALUE", &r.Headers, parseHeader),
		single("port", "Container port", &r.Port, parseNumber),
		single("protocol", "Protocol of the tasks: http, h2c (for gRPC) or https", &r.Protocol, verbatim),
		single("weight", "Share among routes with the same match", &r.Weight, parseNumber),
		{Name: "strip", Help: "Remove the path prefix", Set: r.setStrip, Values: func() []string { return nil }},
		single("rewrite", "Replace the path prefix", &r.Rewrite, verbatim),
		single("redirect", "URL or path to redirect to", &r.Redirect, verbatim),
		single("redirect_code", "Status of the redirect; the default is 308", &r.RedirectCode, parseNumber),
		single("tls", "Certificate: auto, internal or off", &r.TLS, verbatim),
		single("tls_secret", "Secret with your own certificate chain and key", &r.TLSSecret, verbatim),
		single("key_secret", "Secret with the key, if it is separate", &r.KeySecret, verbatim),
		single("allow_http", "Serve HTTP too instead of redirecting it", &r.AllowHTTP, parseBool),
		single("plaintext", "Accept unencrypted traffic to a service on an encrypted network", &r.Plaintext, parseBool),
		repeated("allow", "Subnets of the clients to accept", &r.Allow, netpolicy.ParseSubnet),
		single("basic_auth", "Secret with the lines of `htpasswd -B`", &r.BasicAuth, verbatim),
		repeated("set_header", "Request header to set, as NAME:VALUE; NAME: removes it", &r.SetHeaders, parseHeader),
		repeated("response_header", "Response header to set or remove", &r.ResponseHeaders, parseHeader),
		single("sticky", "Keep a client on one task, with a cookie", &r.Sticky, parseBool),
		single("timeout", "Longest wait for the response header", &r.Timeout, parseDuration),
		single("max_body", "Largest request body", &r.MaxBody, units.RAMInBytes),
		single("optional", "Warn and skip the route if it conflicts with the cluster", &r.Optional, parseBool),
	}
}

func single[T comparable](name, help string, p *T, parse func(string) (T, error)) Option {
	o := Option{Name: name, Help: help}
	o.Set = func(text string) (err error) {
		*p, err = parse(text)
		return err
	}
	o.Values = func() []string {
		if *p == *new(T) {
			return nil
		}
		return []string{fmt.Sprint(*p)}
	}
	return o
}

func repeated[T fmt.Stringer](name, help string, p *[]T, parse func(string) (T, error)) Option {
	o := Option{Name: name, Help: help, Repeatable: true}
	o.Set = func(text string) error {
		item, err := parse(text)
		*p = append(*p, item)
		return err
	}
	o.Values = func() (values []string) {
		for _, item := range *p {
			values = append(values, item.String())
		}
		return values
	}
	return o
}

func (r *Route) setStrip(text string) error {
	strip, err := parseBool(text)
	if strip {
		r.Rewrite = cmp.Or(r.Rewrite, "/")
	}
	return err
}

// verbatim refuses "", which is usually an unset variable and must not switch off a password.
func verbatim[T ~string](text string) (T, error) {
	if text == "" {
		return "", errors.New("must not be empty")
	}
	return T(text), nil
}

func parseBool(text string) (bool, error) {
	on, err := strconv.ParseBool(cmp.Or(text, "true"))
	if err != nil {
		return false, errors.New("use true or false")
	}
	return on, nil
}

func parseNumber[T int | uint16](text string) (T, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || n == 0 {
		return 0, errors.New("use a number from 1 to 65535")
	}
	return T(n), nil
}

func parseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, errors.New("use a duration with a unit, such as 30s")
	}
	return d, nil
}

func parseHeader(text string) (Header, error) {
	name, value, found := strings.Cut(text, ":")
	if !found {
		return Header{}, errors.New("use NAME:VALUE")
	}
	return Header{Name: strings.TrimSpace(name), Value: strings.TrimSpace(value)}, nil
}

func (h Header) String() string { return h.Name + ":" + h.Value }

// Parse reads HOST[/PATH]:PORT, KEY=VALUE options, or both, separated by commas. The result is canonical.
func Parse(text string) (Route, error) {
	var r Route
	text = strings.TrimSpace(text)
	if strings.ContainsAny(text, "\r\n") { // the other lines would be dropped, with their restrictions
		return r, errors.New("write a route on one line, with commas between its options")
	}
	fields, err := keyvalue.Fields(text)
	if err != nil {
		return r, err
	}
	if first := fields[0]; !strings.Contains(first, "=") {
		if strings.Contains(first, "://") {
			return r, errors.New("remove the scheme: use HOST[/PATH]:PORT, and add tls=off for plain HTTP")
		}
		fields = append(expandShortForm(first), fields[1:]...)
	}
	options, seen := r.Options(), map[string]bool{}
	for _, field := range fields {
		name, value := keyvalue.Cut(field)
		i := slices.IndexFunc(options, func(o Option) bool { return o.Name == name })
		switch {
		case i < 0:
			return r, fmt.Errorf("unknown option %.60q: 'shoal route --help' lists them; repeat a key for several values", name)
		case seen[name] && !options[i].Repeatable:
			return r, fmt.Errorf("%s is given twice: write a second route instead", name)
		}
		seen[name] = true
		if err := options[i].Set(strings.TrimSpace(value)); err != nil {
			return r, fmt.Errorf("invalid %s %.60q: %w", name, value, err)
		}
	}
	return r.Canonical()
}

// expandShortForm also accepts the order of a URL, HOST:PORT/PATH.
func expandShortForm(text string) (fields []string) {
	address, rest, hasPort := strings.Cut(text, ":")
	if hasPort {
		port, _, _ := strings.Cut(rest, "/")
		fields, address = append(fields, "port="+port), address+rest[len(port):]
	}
	host, prefix, _ := strings.Cut(address, "/")
	if prefix != "" {
		fields = append(fields, "path=/"+prefix)
	}
	return append(fields, "host="+host)
}

// String returns the route in the form that Parse reads.
func (r Route) String() string {
	var fields []string
	for _, o := range r.Options() {
		for _, value := range o.Values() {
			field := o.Name + "=" + value
			if strings.ContainsAny(field, `,"`) {
				field = `"` + strings.ReplaceAll(field, `"`, `""`) + `"`
			}
			fields = append(fields, field)
		}
	}
	return strings.Join(fields, ",")
}

// Label is the service label for a route. Further ones are Label.NAME.
const Label = "shoal.route"

// FromLabels returns the routes in the labels of a service.
func FromLabels(labels map[string]string) (routes []Route, err error) {
	var keys []string
	for key := range labels {
		if key == Label || strings.HasPrefix(key, Label+".") {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	for _, key := range keys {
		r, err := Parse(labels[key])
		if err != nil {
			return nil, fmt.Errorf("invalid label %s: %w", key, err)
		}
		routes = append(routes, r)
	}
	return routes, nil
}
