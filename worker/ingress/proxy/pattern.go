package proxy

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"shoal/api/ingress"
)

// maxPatternText limits what patterns read and produce, because each replacement can multiply its length.
const maxPatternText = 16 << 10

type pattern struct {
	*ingress.Pattern
	compiled *regexp.Regexp // nil if it is invalid, which admission prevents
}

func (ix *index) compile(patterns []ingress.Pattern, old *index) (list []pattern) {
	for i, p := range patterns {
		compiled := cmp.Or(ix.regexps[p.Regexp], old.regexps[p.Regexp])
		if compiled == nil {
			compiled, _ = regexp.Compile(p.Regexp)
		}
		ix.regexps[p.Regexp] = compiled
		list = append(list, pattern{&patterns[i], compiled})
	}
	return list
}

func (p pattern) apply(text string) (result string, ok bool) {
	if p.compiled == nil || len(text) > maxPatternText {
		return "", false
	}
	return p.compiled.ReplaceAllString(text, p.Replacement), true
}

// url returns what the client has asked for, in its normal form.
func (x *exchange) url() string {
	scheme := "http://"
	if x.secure {
		scheme = "https://"
	}
	return scheme + x.authority() + x.withQuery(decodeUnreserved(x.path.escaped))
}

// authority has the name that has selected the route, and the port that the client has given.
func (x *exchange) authority() string {
	port := (&url.URL{Host: x.in.Host}).Port()
	if x.secure && port == "443" || !x.secure && port == "80" {
		port = ""
	}
	return strings.TrimSuffix(net.JoinHostPort(x.host, port), ":")
}

// redirectByPattern returns the status 0 if no pattern changes the URL.
func (x *exchange) redirectByPattern() (location string, status int) {
	if len(x.route.redirects) == 0 {
		return "", 0
	}
	requested := x.url()
	for _, p := range x.route.redirects {
		location, ok := p.apply(requested)
		switch {
		case !ok:
			return "", http.StatusRequestURITooLong
		case location == requested:
			continue
		case strings.HasPrefix(location, "//") && !strings.HasPrefix(p.Replacement, "//"): // the client has supplied a host
			location = "/" + strings.TrimLeft(location, "/")
		}
		return location, keepingMethod(cmp.Or(p.Code, http.StatusFound), x.in.Method)
	}
	return "", 0
}

// keepingMethod avoids the statuses after which clients turn a POST into a GET.
func keepingMethod(status int, method string) int {
	switch {
	case method == http.MethodGet || method == http.MethodHead:
	case status == http.StatusMovedPermanently:
		return http.StatusPermanentRedirect
	case status == http.StatusFound:
		return http.StatusTemporaryRedirect
	}
	return status
}

// rewritePath sets what the task receives. It fails if patterns produce a path that could leave its directory.
func (x *exchange) rewritePath() bool {
	r := x.route
	x.taskPath = x.path.escaped
	x.taskQuery = x.in.URL.RawQuery
	if r.Rewrite != "" {
		x.taskPath = "/" + strings.TrimLeft(x.path.replacePrefix(r.Path, escapePath(r.Rewrite)), "/")
	}
	if len(r.rewrites) == 0 {
		return true
	}
	target := decodeUnreserved(x.taskPath)
	for _, p := range r.rewrites {
		replaced, ok := p.apply(target)
		if !ok {
			return false
		}
		target = "/" + strings.TrimLeft(replaced, "/")
	}
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return false
	}
	path, ok := parsePath(u)
	_, isWhole := lenientPath(path.decoded)
	x.taskPath = path.escaped
	if u.RawQuery != "" {
		x.taskQuery = strings.TrimSuffix(u.RawQuery+"&"+x.taskQuery, "&")
	}
	hadDotSegments := strings.Contains(u.Path+"/", "/../")
	return ok && isWhole && !hadDotSegments
}

// decodeUnreserved removes the escapes that change no meaning, with which a client could avoid a pattern.
func decodeUnreserved(escaped string) string {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(escaped, "%")
		if !found || len(after) < 2 {
			return out.String() + escaped
		}
		out.WriteString(before)
		c, err := strconv.ParseUint(after[:2], 16, 8)
		if err == nil && strings.IndexByte(base64URL+".~", byte(c)) >= 0 {
			out.WriteByte(byte(c))
		} else {
			out.WriteString("%" + strings.ToUpper(after[:2]))
		}
		escaped = after[2:]
	}
}
