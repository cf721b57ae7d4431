package proxy

import (
	"cmp"
	"net/url"
	"strings"
)

// requestPath is a path without dot segments and repeated slashes.
type requestPath struct {
	escaped string // is forwarded
	// decoded is matched. It has the same segments: an encoded slash is a backslash here, which no route contains.
	decoded string
	// lenient is what an application sees that also splits at those two, and drops ";parameters".
	lenient string
}

// parsePath returns false if applications could disagree about the directory that the path is in.
func parsePath(u *url.URL) (p requestPath, ok bool) {
	p = requestPath{escaped: cmp.Or(u.RawPath, u.EscapedPath(), "/"), decoded: cmp.Or(u.Path, "/")}
	if u.Opaque != "" || p.escaped[0] != '/' || strings.Contains(p.decoded, "\x00") {
		return requestPath{}, false
	}
	if u.RawPath != "" || strings.Contains(p.decoded, "/.") || strings.Contains(p.decoded, "//") {
		p = resolveSegments(p.escaped)
	}
	p.lenient, ok = lenientPath(p.decoded)
	return p, ok
}

func resolveSegments(path string) requestPath {
	var escaped, decoded []string
	directory := false
	for segment := range strings.SplitSeq(path, "/") {
		name, _ := url.PathUnescape(segment) // net/http has checked it
		directory = name == "" || name == "." || name == ".."
		switch {
		case !directory:
			// One unescaped character would make net/url encode the whole path again, and turn %2F into a slash.
			valid := (&url.URL{Path: name, RawPath: segment}).EscapedPath()
			escaped, decoded = append(escaped, strings.ReplaceAll(valid, "/", "%2F")), append(decoded, strings.ReplaceAll(name, "/", `\`))
		case name == ".." && len(escaped) > 0:
			escaped, decoded = escaped[:len(escaped)-1], decoded[:len(decoded)-1]
		}
	}
	return requestPath{escaped: joinSegments(escaped, directory), decoded: joinSegments(decoded, directory)}
}

func lenientPath(decoded string) (string, bool) {
	if !strings.ContainsAny(decoded, `\;`) {
		return decoded, true
	}
	var names []string
	directory := false
	for segment := range strings.SplitSeq(decoded, "/") {
		segment, parameters, _ := strings.Cut(segment, ";")
		if strings.Contains(parameters, `\`) {
			return "", false
		}
		for name := range strings.SplitSeq(segment, `\`) {
			if name == "." || name == ".." {
				return "", false
			}
			directory = name == ""
			if !directory {
				names = append(names, name)
			}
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
	n := strings.Count(prefix, "/") + 1
	parts := strings.SplitN(p.escaped, "/", n+1)
	if len(parts) <= n {
		return replacement
	}
	return strings.TrimSuffix(replacement, "/") + "/" + parts[n]
}

func escapePath(path string) string { return (&url.URL{Path: path}).EscapedPath() }
