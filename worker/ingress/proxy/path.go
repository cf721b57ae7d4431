package proxy

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
)

// requestPath is a path without dot segments.
type requestPath struct {
	escaped string // is forwarded
	// decoded has the same segments: an encoded slash is a backslash here, which no route contains.
	decoded string
}

// parsePath returns false for a target that is no path.
func parsePath(u *url.URL) (p requestPath, ok bool) {
	p = requestPath{escaped: cmp.Or(u.RawPath, u.EscapedPath(), "/"), decoded: cmp.Or(u.Path, "/")}
	if u.Opaque != "" || p.escaped[0] != '/' || strings.Contains(p.decoded, "\x00") {
		return requestPath{}, false
	}
	if u.RawPath != "" || strings.Contains(p.decoded, "/.") {
		p = resolveSegments(p.escaped)
	}
	return p, true
}

func resolveSegments(path string) requestPath {
	var escaped, decoded []string
	endsInDots := false
	for segment := range strings.SplitSeq(path[1:], "/") {
		name, _ := url.PathUnescape(segment) // net/http has checked it
		endsInDots = name == "." || name == ".."
		switch {
		case !endsInDots:
			// One unescaped character would make net/url encode the whole path again, and turn %2F into a slash.
			valid := (&url.URL{Path: name, RawPath: segment}).EscapedPath()
			escaped = append(escaped, strings.ReplaceAll(valid, "/", "%2F"))
			decoded = append(decoded, strings.ReplaceAll(name, "/", `\`))
		case name == ".." && len(escaped) > 0:
			escaped = escaped[:len(escaped)-1]
			decoded = decoded[:len(decoded)-1]
		}
	}
	return requestPath{escaped: joinSegments(escaped, endsInDots), decoded: joinSegments(decoded, endsInDots)}
}

func (p requestPath) merged() requestPath {
	return requestPath{escaped: mergeSlashes(p.escaped), decoded: mergeSlashes(p.decoded)}
}

func mergeSlashes(path string) string {
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	return path
}

// lenientPath returns what an application sees that also splits at backslashes and encoded slashes, and drops
// ";parameters". If such applications disagree, isWhole is false, and the result is only the start that they agree on.
func lenientPath(decoded string) (lenient string, isWhole bool) {
	if !strings.ContainsAny(decoded, `\;`) {
		return decoded, true
	}
	isSeparator := func(c rune) bool { return c == '/' || c == '\\' || c == ';' }
	var names []string
	directory := false
	for segment := range strings.SplitSeq(decoded, "/") {
		segment, parameters, _ := strings.Cut(segment, ";")
		isDisputed := strings.Contains(parameters, `\`)
		for name := range strings.SplitSeq(segment, `\`) {
			if name == "." || name == ".." {
				isDisputed = true
				break
			}
			directory = name == ""
			if !directory {
				names = append(names, name)
			}
		}
		if isDisputed && slices.Contains(strings.FieldsFunc(decoded, isSeparator), "..") {
			return "/", false
		}
		if isDisputed {
			return joinSegments(names, false), false
		}
	}
	return joinSegments(names, directory), true
}

func joinSegments(segments []string, directory bool) string {
	if directory {
		segments = append(segments, "")
	}
	return "/" + strings.Join(segments, "/")
}

// replacePrefix returns the escaped path with replacement instead of the prefix that matched.
func (p requestPath) replacePrefix(prefix, replacement string) string {
	n := strings.Count(strings.TrimSuffix(prefix, "/"), "/") + 1
	parts := strings.SplitN(p.escaped, "/", n+1)
	if len(parts) <= n || parts[n] == "" && strings.HasSuffix(prefix, "/") {
		return replacement
	}
	return strings.TrimSuffix(replacement, "/") + "/" + parts[n]
}

func escapePath(path string) string { return (&url.URL{Path: path}).EscapedPath() }
