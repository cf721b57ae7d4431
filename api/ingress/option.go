package ingress

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"shoal/api/netpolicy"
	"shoal/internal/text/keyvalue"
)

// Option is a key of a route in flags, labels and compose files.
type Option = keyvalue.Option

// Options returns the keys, bound to r.
func (r *Route) Options() []Option {
	address := []Option{
		keyvalue.Single("host", "Domain name, `*.DOMAIN`, or `*` for all other hosts", &r.Host, keyvalue.Verbatim),
		keyvalue.Single("path", "Prefix of whole path segments", &r.Path, keyvalue.Verbatim),
	}
	admission := []Option{
		repeated("use", "Shared options of the stack or the cluster", &r.Use, keyvalue.Verbatim),
		keyvalue.Single("optional", "Warn and skip the route if it conflicts with the cluster", &r.Optional, parseBool),
	}
	return slices.Concat(address, r.conditionOptions(), r.targetOptions(), r.ShareableOptions(), admission)
}

func (r *Route) conditionOptions() []Option {
	return []Option{
		keyvalue.Single("exact", "Match only the path itself", &r.Exact, parseBool),
		keyvalue.Single("method", "Match only this method", &r.Method, keyvalue.Verbatim),
		repeated("header", "Match only requests with NAME:VALUE", &r.Headers, parseHeader),
		keyvalue.Single("string_prefix", "Match the path within a segment too", &r.StringPrefix, parseBool),
		keyvalue.Single("ignore_case", "Match the path in any letter case", &r.IgnoreCase, parseBool),
	}
}

func (r *Route) targetOptions() []Option {
	return []Option{
		keyvalue.Single("priority", "Rank among the matching routes that have one; the highest wins", &r.Priority, parseCount),
		keyvalue.Single("order", "Rank among equally specific routes; the lowest wins", &r.Order, parseCount),
		keyvalue.Single("port", "Container port", &r.Port, parseNumber),
		keyvalue.Single("protocol", "Protocol of the tasks: http, h2c (for gRPC) or https", &r.Protocol, keyvalue.Verbatim),
		keyvalue.Single("weight", "Share among routes with the same match", &r.Weight, parseNumber),
		{Name: "strip", Help: "Remove the path prefix", Set: r.setStrip, Values: func() []string { return nil }},
		keyvalue.Single("rewrite", "Replace the path prefix", &r.Rewrite, keyvalue.Verbatim),
		keyvalue.Single("redirect", "URL or path to redirect to", &r.Redirect, keyvalue.Verbatim),
		keyvalue.Single("redirect_code", "Status of the redirect; the default is 308", &r.RedirectCode, parseNumber),
		keyvalue.Single("respond", "Status to respond with, instead of a port", &r.Respond, parseNumber),
	}
}

// ShareableOptions returns the keys that SharedOptions can have, bound to r.
func (r *Route) ShareableOptions() []Option {
	return slices.Concat(r.tlsOptions(), r.accessOptions(), r.exchangeOptions(), r.CORS.options())
}

func (r *Route) tlsOptions() []Option {
	return []Option{
		{Name: "tls", Help: "Certificate: auto, dns, internal or off", Set: r.setTLS, Values: r.tlsValues},
		keyvalue.Single("tls_secret", "Secret with your own certificate chain and key", &r.TLSSecret, keyvalue.Verbatim),
		keyvalue.Single("key_secret", "Secret with the key, if it is separate", &r.KeySecret, keyvalue.Verbatim),
		keyvalue.Single("client_ca", "Secret with the authorities of the client certificates to require", &r.ClientCA, keyvalue.Verbatim),
		keyvalue.Single("allow_http", "Serve HTTP too instead of redirecting it", &r.AllowHTTP, parseBool),
		keyvalue.Single("plaintext", "Accept unencrypted traffic to a service on an encrypted network", &r.Plaintext, parseBool),
	}
}

func (r *Route) accessOptions() []Option {
	return []Option{
		repeated("allow", "Subnets of the clients to accept", &r.Allow, netpolicy.ParseSubnet),
		keyvalue.Single("basic_auth", "Secret with the lines of `htpasswd -B`", &r.BasicAuth, keyvalue.Verbatim),
		repeated("basic_auth_user", "One such line, instead of a secret", &r.Users, keyvalue.Verbatim),
		keyvalue.Single("forward_auth", "SERVICE[:PORT][/PATH] that accepts or refuses each request", &r.ForwardAuth, ParseAuthService),
		repeated("forward_auth_header", "Header to copy from its response to the request", &r.AuthHeaders, keyvalue.Verbatim),
		keyvalue.Single("forward_auth_signin", "URL or path to redirect to if it responds with 401", &r.AuthSignIn, keyvalue.Verbatim),
		keyvalue.Single("rate_limit", "Requests of a client on each node, such as 10/s", &r.RateLimit, parseRate),
		keyvalue.Single("burst", "Requests at once; the default is the number in rate_limit", &r.Burst, parseCount),
		keyvalue.Single("rate_group", "Name under which routes of a stack share one rate_limit", &r.RateGroup, keyvalue.Verbatim),
	}
}

func (r *Route) exchangeOptions() []Option {
	return []Option{
		repeated("set_header", "Request header to set, as NAME:VALUE; NAME: removes it", &r.SetHeaders, parseHeader),
		repeated("response_header", "Response header to set or remove", &r.ResponseHeaders, parseHeader),
		repeated("add_header", "Value to add to a request header", &r.AddHeaders, parseHeader),
		repeated("add_response_header", "Value to add to a response header", &r.AddResponseHeaders, parseHeader),
		repeated("redirect_pattern", "Redirect the URLs that match, as REGEXP URL [STATUS]", &r.RedirectPatterns, parsePattern),
		repeated("rewrite_pattern", "Change the paths that match, as REGEXP PATH", &r.RewritePatterns, parsePattern),
		keyvalue.Single("merge_slashes", "Forward repeated slashes as one", &r.MergeSlashes, parseBool),
		keyvalue.Single("sticky", "Keep a client on one task, with a cookie", &r.Sticky, parseBool),
		keyvalue.Single("canary_header", "Send requests with NAME:VALUE to the new version of an update", &r.CanaryHeader, parseHeader),
		keyvalue.Single("canary_cookie", "The same for a cookie", &r.CanaryCookie, parseHeader),
		keyvalue.Single("compress", "Compress text with zstd or gzip", &r.Compress, parseBool),
		keyvalue.Single("buffer", "Read the whole request before a task gets it", &r.Buffer, parseBool),
		repeated("error_pages", "Config with an HTML page, as CONFIG, STATUS:CONFIG or maintenance:CONFIG", &r.ErrorPages, parseErrorPage),
		keyvalue.Single("timeout", "Longest wait for the response header", &r.Timeout, keyvalue.ParseDuration),
		keyvalue.Single("max_body", "Largest request body", &r.MaxBody, units.RAMInBytes),
		keyvalue.Single("port_check", "Time for a new task to listen and respond, or off; the default is 5m", &r.PortCheck, parsePortCheck),
	}
}

// tlsDNS is how the option tls says DNSChallenge.
const tlsDNS = "dns"

func (r *Route) setTLS(text string) (err error) {
	if text == tlsDNS {
		r.DNSChallenge = true
		return nil
	}
	r.TLS, err = keyvalue.Verbatim[TLSMode](text)
	return err
}

func (r *Route) tlsValues() []string {
	switch {
	case r.DNSChallenge:
		return []string{tlsDNS}
	case r.TLS != TLSAuto:
		return []string{string(r.TLS)}
	}
	return nil
}

func repeated[T any](name, help string, p *[]T, parse func(string) (T, error)) Option {
	o := Option{Name: name, Help: help, Repeatable: true}
	o.Set = func(text string) error {
		item, err := parse(text)
		*p = append(slices.Clip(*p), item) // a stored route may share the array
		return err
	}
	o.Values = func() (values []string) {
		for _, item := range *p {
			values = append(values, fmt.Sprint(item))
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

func parseCount(text string) (int, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 {
		return 0, errors.New("use a positive number")
	}
	return int(n), nil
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
	fields, err := splitOptions(text)
	if err != nil {
		return r, err
	}
	if first := fields[0]; !strings.Contains(first, "=") {
		if strings.Contains(first, "://") {
			return r, errors.New("remove the scheme: use HOST[/PATH]:PORT, and add tls=off for plain HTTP")
		}
		fields = append(expandShortForm(first), fields[1:]...)
	}
	if err := keyvalue.Apply(r.Options(), fields); err != nil {
		return r, err
	}
	return r.Canonical()
}

func splitOptions(text string) ([]string, error) {
	text = strings.TrimSpace(text)
	if strings.ContainsAny(text, "\r\n") { // the other lines would be dropped, with their restrictions
		return nil, errors.New("write a route on one line, with commas between its options")
	}
	return keyvalue.Fields(text)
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
	endsWithSpace := r.Path != strings.TrimSpace(r.Path)
	if endsWithSpace && !r.Exact && !r.StringPrefix {
		r.Path += "/" // Parse would trim the space, and the route would match other requests
	}
	return formatOptions(r.Options())
}

func formatOptions(options []Option) string {
	var fields []string
	for _, o := range options {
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
