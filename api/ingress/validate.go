package ingress

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/idna"
)

// Limits of one service's routes.
const (
	MaxRoutes     = 200
	MaxRouteBytes = 8 << 10 // in the form that Parse reads
	// MaxBufferBytes is the largest request that Buffer holds.
	MaxBufferBytes = 1 << 30
)

// Canonical checks a route, and returns it in the form that is stored and compared.
func (r Route) Canonical() (Route, error) {
	host, err := CanonicalHost(r.Host)
	if err != nil {
		return r, err
	}
	r.Host, r.Method = host, strings.ToUpper(r.Method)
	r.canonicalizePath()
	if r.Protocol == "http" {
		r.Protocol = HTTP
	}
	if r.TLS == "auto" {
		r.TLS = TLSAuto
	}
	r.Headers, r.SetHeaders, r.ResponseHeaders = canonicalHeaders(r.Headers), canonicalHeaders(r.SetHeaders), canonicalHeaders(r.ResponseHeaders)
	r.AddHeaders = canonicalHeaders(r.AddHeaders)
	r.AddResponseHeaders = canonicalHeaders(r.AddResponseHeaders)
	r.AuthHeaders = canonicalNames(r.AuthHeaders)
	r.CanaryHeader.Name = http.CanonicalHeaderKey(r.CanaryHeader.Name)
	return r, cmp.Or(checkPath("path", r.Path), checkPath("rewrite", r.Rewrite), r.checkMatch(), r.checkTarget(), r.checkTLS(), r.checkHeaders(),
		r.checkAuth(), r.checkPatterns(), r.checkErrorPages(), r.CORS.check(), r.checkUse(), r.checkLimits())
}

func (r *Route) canonicalizePath() {
	if !r.Exact && !r.StringPrefix {
		r.Path = strings.TrimRight(r.Path, "/")
	}
	matchesAll := r.Path == "" || r.Path == "/"
	if matchesAll {
		r.Path = ""
		r.StringPrefix = false
		r.IgnoreCase = false
	}
	if r.Exact {
		r.Path = cmp.Or(r.Path, "/")
	}
}

func canonicalNames(names []string) (out []string) {
	for _, name := range names {
		out = append(out, http.CanonicalHeaderKey(name))
	}
	return out
}

func (r Route) checkMatch() error {
	switch {
	case r.StringPrefix && r.Exact:
		return errors.New("string_prefix conflicts with exact: remove one")
	case r.StringPrefix && r.Rewrite+r.Redirect != "" && !strings.HasSuffix(r.Path, "/"):
		return errors.New("strip, rewrite and redirect replace whole segments: with string_prefix, use rewrite_pattern or redirect_pattern")
	case r.Priority < 0 || r.Priority > math.MaxInt32 || r.Order < 0 || r.Order > math.MaxInt32:
		return errors.New("invalid priority or order: use a positive number")
	}
	return nil
}

// CanonicalHost checks the Host of a route, and returns it in the form that is stored.
func CanonicalHost(host string) (string, error) {
	if host == AnyHost {
		return host, nil
	}
	if !utf8.ValidString(host) { // idna would encode a replacement character
		return "", fmt.Errorf("invalid host %.80q: write it in UTF-8", host)
	}
	domain := strings.TrimPrefix(host, "*.")
	ascii, err := idna.New(idna.MapForLookup(), idna.VerifyDNSLength(true), idna.CheckHyphens(false)).ToASCII(strings.TrimSuffix(domain, "."))
	if dotted := "." + ascii + "."; err != nil || strings.Contains(dotted, ".-") || strings.Contains(dotted, "-.") || strings.Contains(dotted, "..") {
		return "", fmt.Errorf("invalid host %.80q: use a name such as shop.example.com or *.example.com, without a scheme or port", host)
	}
	return strings.TrimSuffix(host, domain) + ascii, nil
}

func canonicalHeaders(headers []Header) (out []Header) {
	for _, h := range headers {
		out = append(out, Header{Name: http.CanonicalHeaderKey(h.Name), Value: strings.TrimSpace(h.Value)})
	}
	slices.SortStableFunc(out, func(a, b Header) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func checkPath(field, p string) error {
	special := func(c rune) bool { return unicode.IsControl(c) || strings.ContainsRune(`?#%*\`, c) }
	if p == "" || p == "/" || p[0] == '/' && path.Clean(p) == strings.TrimSuffix(p, "/") && !strings.ContainsFunc(p, special) {
		return nil
	}
	return fmt.Errorf("invalid %s %.80q: use a literal path such as /api, without patterns, dot segments or percent-encoding", field, p)
}

func (r Route) checkTarget() error {
	switch {
	case r.Respond != 0 && (r.Port != 0 || r.Redirect != ""):
		return errors.New("respond conflicts with port and redirect: keep one of them")
	case r.Respond != 0 && (r.Respond < 400 || r.Respond > 599):
		return errors.New("invalid respond: use a status from 400 to 599")
	case r.Respond == 0 && (r.Port == 0) == (r.Redirect == ""):
		return fmt.Errorf("needs either port or redirect, such as %s:8080 for the container port 8080", r.Host)
	case !slices.Contains([]Protocol{HTTP, H2C, HTTPS}, r.Protocol):
		return fmt.Errorf("invalid protocol %.60q: use http, h2c or https", r.Protocol)
	case r.RedirectCode != 0 && (r.Redirect == "" || !isRedirectCode(r.RedirectCode)):
		return errors.New("invalid redirect_code: use 301, 302, 303, 307 or 308, together with redirect")
	case r.Redirect == "":
		return nil
	}
	u, err := url.ParseRequestURI(r.Redirect)
	if err != nil || strings.ContainsAny(r.Redirect, "?#") || u.IsAbs() && (u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return fmt.Errorf("invalid redirect %.80q: use a URL such as https://example.com or a path, without a query", r.Redirect)
	}
	return nil
}

func isRedirectCode(status int) bool { return slices.Contains([]int{301, 302, 303, 307, 308}, status) }

func (r Route) checkTLS() error {
	switch {
	case !slices.Contains([]TLSMode{TLSAuto, TLSInternal, TLSOff}, r.TLS):
		return fmt.Errorf("invalid tls %.60q: use auto, dns, internal or off, or tls_secret for your own certificate", r.TLS)
	case r.DNSChallenge && r.TLS != TLSAuto:
		return errors.New("DNSChallenge conflicts with tls: remove one")
	case r.TLSSecret != "" && (r.TLS != TLSAuto || r.DNSChallenge):
		return errors.New("tls_secret conflicts with tls: remove one")
	case r.KeySecret != "" && r.TLSSecret == "":
		return errors.New("key_secret needs tls_secret, with the certificate")
	case r.Host == AnyHost && r.Managed():
		return errors.New("no certificate can be issued for the host *: set tls to off, or use tls_secret")
	case r.ClientCA != "" && (r.TLS == TLSOff || r.AllowHTTP):
		return errors.New("client_ca needs HTTPS: remove tls=off and allow_http")
	}
	return nil
}

func (r Route) checkHeaders() error {
	if r.Method != "" && !httpguts.ValidHeaderFieldName(r.Method) {
		return fmt.Errorf("invalid method %.60q: use one method, such as POST", r.Method)
	}
	changed := slices.Concat(r.SetHeaders, r.ResponseHeaders, r.AddHeaders, r.AddResponseHeaders)
	for _, name := range r.AuthHeaders {
		changed = append(changed, Header{Name: name})
	}
	selectors := slices.DeleteFunc([]Header{r.CanaryHeader, r.CanaryCookie}, func(h Header) bool { return h == Header{} })
	if slices.ContainsFunc(selectors, func(h Header) bool { return h.Value == "" }) {
		return errors.New("canary_header and canary_cookie need a value, such as X-Canary:always")
	}
	for _, h := range slices.Concat(r.Headers, changed, selectors) {
		if !httpguts.ValidHeaderFieldName(h.Name) || !httpguts.ValidHeaderFieldValue(h.Value) {
			return fmt.Errorf("invalid header %.60q: use NAME:VALUE without control characters", h.Name)
		}
	}
	for _, h := range changed {
		if slices.Contains([]string{"Connection", "Content-Length", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}, h.Name) {
			return fmt.Errorf("the proxy sets the header %s itself: remove it", h.Name)
		}
	}
	return nil
}

func (r Route) checkLimits() error {
	switch {
	case r.Timeout < 0 || r.MaxBody < 0:
		return errors.New("timeout and max_body must not be negative")
	case r.PortCheck < PortCheckOff:
		return fmt.Errorf("invalid port_check: %w", errPortCheck)
	case r.Weight < 0 || r.Weight > math.MaxUint16:
		return errors.New("invalid weight: use a number from 1 to 65535")
	case r.RateLimit != Rate{} && !r.RateLimit.valid():
		return fmt.Errorf("invalid rate_limit: %w", errRate)
	case r.Burst < 0 || r.Burst > maxRate || r.Burst > 0 && r.RateLimit == Rate{}:
		return fmt.Errorf("invalid burst: use 1 to %d, together with rate_limit", maxRate)
	case r.RateGroup != "" && r.RateLimit == Rate{}:
		return errors.New("rate_group has no effect without rate_limit: add it")
	case r.Buffer && r.MaxBody > MaxBufferBytes:
		return errors.New("buffer holds at most 1G of a request: lower max_body, or remove buffer")
	case slices.Contains(r.Allow, netip.Prefix{}):
		return errors.New("invalid allow: use subnets such as 192.0.2.0/24")
	case len(r.String()) > MaxRouteBytes:
		return fmt.Errorf("is longer than %d bytes: remove headers or subnets", MaxRouteBytes)
	}
	return nil
}
