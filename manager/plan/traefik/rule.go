package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/api/netpolicy"
	"shoal/internal/text/traefiklabel"
)

// alternativesOf returns the alternatives of a rule. Traefik may accept a rule that is too large or unknown here,
// so with an error they cover all of each host that it names.
func alternativesOf(rule string) ([]traefiklabel.Alternative, error) {
	alternatives, err := traefiklabel.ParseRule(rule, true)
	if err == nil || rule == "" {
		return alternatives, err
	}
	for _, host := range traefiklabel.Hosts(rule) {
		alternatives = append(alternatives, traefiklabel.Alternative{{Name: "Host", Args: []string{host}}})
	}
	if len(alternatives) == 0 {
		return []traefiklabel.Alternative{{}}, err
	}
	return alternatives, err
}

// applyRule sets the match. After an error, it covers at least the requests of the alternative.
func (c *candidate) applyRule(alternative traefiklabel.Alternative) (err error) {
	for _, m := range alternative {
		err = cmp.Or(err, c.applyMatcher(m))
	}
	if c.Host == "" {
		return errors.New("its rule needs a literal Host")
	}
	return err
}

func (c *candidate) applyMatcher(m traefiklabel.Matcher) error {
	switch {
	case m.Name == traefiklabel.Not:
		return errors.New("its rule has a negation")
	case m.Name == "Host" && c.Host == "":
		return c.applyHost(m.Args[0])
	case m.Name == "HostRegexp":
		c.hostPattern = compileHostPattern(m.Args[0])
		return errors.New("its host is a pattern")
	case strings.HasPrefix(m.Name, "Path") && c.Path == "":
		return c.applyPath(m.Name, m.Args[0])
	case m.Name == "Method" && c.Method == "":
		c.Method = m.Args[0]
	case (m.Name == "Header" || m.Name == "Headers") && len(m.Args) == 2:
		c.Headers = append(slices.Clip(c.Headers), ingress.Header{Name: m.Args[0], Value: m.Args[1]})
	case m.Name == "ClientIP":
		return c.applyClients(m.Args)
	default:
		return fmt.Errorf("its matcher %.40s is not supported here", m.Name)
	}
	return nil
}

// hostTemplate matches a pattern in the syntax of Traefik 2, such as {name:[a-z]+}.example.com. Its group is the literal end.
var hostTemplate = regexp.MustCompile(`^[\w.-]*\{[a-zA-Z_]\w*(?::.*)?\}([\w.-]*)$`)

// compileHostPattern returns an expression for at least the hosts that a HostRegexp matches. nil stands for all.
func compileHostPattern(text string) *regexp.Regexp {
	if match := hostTemplate.FindStringSubmatch(text); match != nil {
		text = regexp.QuoteMeta(match[1]) + "$"
	} else if strings.Contains(text, "{") { // it may have either syntax
		return nil
	}
	pattern, _ := regexp.Compile("(?i)" + text)
	return pattern
}

func (c *candidate) applyHost(text string) error {
	host, err := ingress.CanonicalHost(text)
	if err == nil && host != ingress.AnyHost {
		c.Host = host
	}
	return err
}

var literalPathPrefix = regexp.MustCompile(`^(/[\w-]+)*/?`)

func (c *candidate) applyPath(matcher, path string) error {
	isPattern := matcher == "PathRegexp" || strings.Contains(path, "{")
	_, err := ingress.Route{Host: "any", Port: 1, Path: path, Exact: true}.Canonical()
	if !isPattern && err == nil && (matcher == "Path" || matcher == "PathPrefix") {
		c.Path = path
		c.Exact = matcher == "Path"
		c.StringPrefix = !c.Exact
		return nil
	}
	if matcher == "PathRegexp" {
		path = literalStart(path)
	}
	c.Path = literalPathPrefix.FindString(path)
	c.StringPrefix = true
	return cmp.Or(err, errors.New("its path is a pattern"))
}

// literalStart returns a text with which every match of an expression starts a path.
func literalStart(expression string) string {
	rest, isAnchored := strings.CutPrefix(expression, "^")
	compiled, err := regexp.Compile(rest)
	if !isAnchored || err != nil || strings.Contains(rest, "|") { // the anchor binds only the first alternative
		return ""
	}
	prefix, _ := compiled.LiteralPrefix()
	return prefix
}

// applyClients refuses the other clients, which Traefik would pass to the next router.
func (c *candidate) applyClients(subnets []string) (err error) {
	var allowed ingress.Route
	for _, text := range subnets {
		subnet, err := netpolicy.ParseSubnet(text)
		if err != nil {
			return fmt.Errorf("its ClientIP %w", err)
		}
		allowed.Allow = append(allowed.Allow, subnet)
	}
	c.Route, err = c.With(allowed)
	return err
}

// setForwardedPrefix sets the header of stripprefix, if the same prefix is stripped from all requests.
func (c *candidate) setForwardedPrefix(prefixes []string) {
	i := slices.IndexFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(c.Path, prefix) })
	if i >= 0 {
		c.SetHeaders = append(slices.Clip(c.SetHeaders), ingress.Header{Name: "X-Forwarded-Prefix", Value: prefixes[i]})
	}
}
