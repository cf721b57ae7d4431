package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/api/ingress"
	"shoal/internal/text/traefiklabel"
)

// middleware is the labels below the type of a middleware, and the options that they become.
type middleware struct {
	options
	route ingress.Route
	err   error
}

// set gives an option of the route the values that are not empty.
func (m *middleware) set(name string, values ...string) {
	all := m.route.ShareableOptions()
	option := all[slices.IndexFunc(all, func(o ingress.Option) bool { return o.Name == name })]
	for _, value := range values {
		if value == "" {
			continue
		}
		if err := option.Set(value); err != nil {
			m.fail(fmt.Errorf("invalid %s: %w", name, err))
		}
	}
}

func (m *middleware) fail(err error) { m.err = cmp.Or(m.err, err) }

func (m *middleware) supports(keys string) { m.fail(m.checkKeys(keys)) }

// required returns a list without which the middleware would restrict nothing.
func (m *middleware) required(key string) []string {
	values := m.list(key)
	if len(values) == 0 {
		m.fail(fmt.Errorf("%s is missing", key))
	}
	return values
}

func (c *chain) apply(labels map[string]string) error {
	if len(labels) == 0 {
		return errors.New("two services of the stack define it differently")
	}
	kind := ""
	m := &middleware{options: options{}}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		first, rest, hasRest := strings.Cut(key, ".")
		if kind != "" && kind != first {
			return errors.New("it has two types")
		}
		kind = first
		if hasRest {
			m.options[rest] = labels[key]
		}
	}
	if kind == "chain" {
		return c.applyAll(m.list("middlewares"))
	}
	c.translate(kind, m)
	if m.err != nil {
		return m.err
	}
	return c.add(m.route)
}

func (c *chain) translate(kind string, m *middleware) {
	switch kind {
	case "ipallowlist", "ipwhitelist":
		m.supports("sourcerange rejectstatuscode")
		m.set("allow", m.required("sourcerange")...)
	case "basicauth":
		m.basicAuth()
	case "forwardauth":
		m.forwardAuth(c.Stack)
	case "ratelimit":
		m.rateLimit()
	case "headers":
		m.headers()
		c.toHTTPS = c.toHTTPS || traefiklabel.IsTrue(m.options["sslredirect"])
	case "compress":
		m.route.Compress = true
	case "buffering":
		m.supports("maxrequestbodybytes memrequestbodybytes maxresponsebodybytes memresponsebodybytes retryexpression")
		m.set("max_body", m.options["maxrequestbodybytes"])
		m.route.Buffer = m.route.MaxBody <= ingress.MaxBufferBytes
	case "redirectscheme":
		c.toHTTPS = m.options["scheme"] == "https"
		if !c.toHTTPS {
			m.fail(errors.New("only the scheme https is supported"))
		}
	case "redirectregex":
		m.redirectRegex()
	case "stripprefix", "stripprefixregex", "addprefix", "replacepath", "replacepathregex":
		if kind == "stripprefix" && len(c.RewritePatterns) == 0 {
			c.stripped = m.list("prefixes")
		}
		m.rewrite(kind)
	case "retry", "circuitbreaker", "contenttype", "errors":
		c.warn(c.router, "ignores its %s middleware, which restricts no access", kind)
	default:
		m.fail(fmt.Errorf("the type %.40q is not supported", kind))
	}
}

func (m *middleware) basicAuth() {
	m.supports("users realm removeheader")
	m.set("basic_auth_user", m.required("users")...)
	if traefiklabel.IsTrue(m.options["removeheader"]) {
		m.set("set_header", "Authorization:")
	}
}

// forwardAuth takes a name without an underscore for a service of the same stack.
func (m *middleware) forwardAuth(stack string) {
	m.supports("address trustforwardheader authresponseheaders authsigninurl addauthcookiestoresponse maxresponsebodysize " +
		"preservelocationheader headerfield tls.insecureskipverify")
	address, err := url.Parse(m.options["address"])
	if err != nil || address.Host == "" || address.User != nil {
		m.fail(errors.New("its address is not a URL without a password"))
		return
	}
	service := strings.TrimPrefix(address.Hostname(), "tasks.")
	if strings.ContainsAny(service, ".:") {
		m.fail(errors.New("its address must name a service, such as http://authelia:9091/api/authz/forward-auth"))
	}
	if stack != "" && !strings.Contains(service, "_") {
		service = stack + "_" + service
	}
	port := "80"
	if address.Scheme == "https" {
		port = "443"
	}
	m.set("forward_auth", service+":"+cmp.Or(address.Port(), port)+address.RequestURI())
	m.set("forward_auth_header", m.list("authresponseheaders")...)
	m.set("forward_auth_signin", m.options["authsigninurl"])
}

func (m *middleware) rateLimit() {
	m.supports("average period burst sourcecriterion.ipstrategy")
	average := cmp.Or(m.options["average"], "0")
	if average == "0" { // no limit
		return
	}
	period := cmp.Or(m.options["period"], "1s")
	if _, err := strconv.Atoi(period); err == nil {
		period += "s"
	}
	duration, _ := time.ParseDuration(period) // 0 is refused
	m.set("rate_limit", fmt.Sprintf("%s/%dms", average, duration.Milliseconds()))
	m.set("burst", cmp.Or(strings.TrimLeft(m.options["burst"], "0"), "1"))
}

func (m *middleware) pattern() ingress.Pattern {
	if m.options["regex"] == "" {
		m.fail(errors.New("regex is missing"))
	}
	return ingress.Pattern{Regexp: m.options["regex"], Replacement: m.options["replacement"]}
}

func (m *middleware) redirectRegex() {
	m.supports("regex replacement permanent")
	p := m.pattern()
	if traefiklabel.IsTrue(m.options["permanent"]) {
		p.Code = http.StatusMovedPermanently
	}
	m.route.RedirectPatterns = []ingress.Pattern{p}
}

func (m *middleware) rewrite(kind string) {
	literal := strings.NewReplacer("$", "$$").Replace
	escape := func(path string) string { return (&url.URL{Path: path}).EscapedPath() }
	var p ingress.Pattern
	switch kind {
	case "stripprefix":
		var prefixes []string
		for _, prefix := range m.required("prefixes") {
			prefixes = append(prefixes, regexp.QuoteMeta(escape(prefix)))
		}
		p = ingress.Pattern{Regexp: "^(?:" + strings.Join(prefixes, "|") + ")/?", Replacement: "/"}
	case "stripprefixregex":
		p = ingress.Pattern{Regexp: "^(?:" + strings.Join(m.required("regex"), "|") + ")/?", Replacement: "/"}
	case "addprefix":
		p = ingress.Pattern{Regexp: "^", Replacement: literal(escape(m.options["prefix"]))}
	case "replacepath":
		p = ingress.Pattern{Regexp: "^.*", Replacement: literal(m.options["path"])}
	default:
		p = m.pattern()
	}
	m.route.RewritePatterns = []ingress.Pattern{p}
}
