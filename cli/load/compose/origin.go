package compose

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/text/plain"
)

// path is where a value stands in a file: keys and "[2]" for items, separated
// by a byte that no key has.
type path string

const separator = "\x00"

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func at(parts ...string) path { return path(strings.Join(parts, separator)) }

func (p path) next(parts ...string) path {
	if p == "" {
		return at(parts...)
	}
	return p + separator + at(parts...)
}

func (p path) item(i int) path { return p.next("[" + strconv.Itoa(i) + "]") }

func (p path) parts() []string { return strings.Split(string(p), separator) }

// String is the path as messages have it: services.web.ports[0].
func (p path) String() string {
	const longest = 300
	s := strings.ReplaceAll(strings.ReplaceAll(string(p), separator+"[", "["), separator, ".")
	return plain.Cut(s, longest)
}

// place is a line of a file.
type place struct {
	file  string
	order int // of the file
	line  int
}

// source is one file that has been scanned.
type source struct {
	place
	abs      string
	dir      string // where its relative paths start
	lines    map[path]int
	texts    map[path]string // scalars, filled in
	lists    map[path][]any  // as written, filled in
	extends  map[path]base   // by service or job
	sizes    map[path]int    // expanded bytes, by service or job
	extended bool            // read only because a service extends one of it
}

// base is the service or job that another one extends.
type base struct {
	file     string // "": the same one
	workload path
}

// origin knows where values were written. Later files win, as in a merge.
type origin struct {
	sources  []*source
	relative map[string]bool // absolute sources of bind mounts that are written as ./ or ../
	anchored map[string]bool // top-level keys that contain a YAML anchor
}

// find returns the line of a value, or of the nearest thing that holds it.
func (o *origin) find(p path) place {
	for parts := p.parts(); len(parts) > 0; parts = parts[:len(parts)-1] {
		if found, ok := o.exactly(parts); ok {
			return found
		}
	}
	if len(o.sources) > 0 {
		return place{file: o.sources[0].file}
	}
	return place{}
}

func (o *origin) exactly(parts []string) (place, bool) {
	s, p := o.lastWritten(parts)
	if s == nil {
		return place{}, false
	}
	return place{s.file, s.order, s.lines[p]}, true
}

// lastWritten returns the file that decides a value and the path in that file, or nil.
func (o *origin) lastWritten(parts []string) (*source, path) {
	for _, s := range slices.Backward(o.sources) {
		if s.extended {
			continue
		}
		if _, ok := s.lines[at(parts...)]; ok {
			return s, at(parts...)
		}
		if len(parts) < 2 {
			continue
		}
		if b, ok := s.extends[at(parts[:2]...)]; ok {
			if from, p := o.inherited(s, b, parts[2:], 0); from != nil {
				return from, p
			}
		}
	}
	return nil, ""
}

// inherited looks where a service got what it does not say itself.
func (o *origin) inherited(s *source, b base, rest []string, depth int) (*source, path) {
	const most = 20 // longer chains are not worth following
	if b.file != "" {
		s = o.read(b.file)
	}
	if s == nil {
		return nil, ""
	}
	p := b.workload.next(rest...)
	if _, ok := s.lines[p]; ok && len(rest) > 0 {
		return s, p
	}
	if next, ok := s.extends[b.workload]; ok && depth < most {
		return o.inherited(s, next, rest, depth+1)
	}
	return nil, ""
}

// read is the file with this path.
func (o *origin) read(abs string) *source {
	for _, s := range o.sources {
		if s.abs == abs {
			return s
		}
	}
	return nil
}

// findText returns the line of a value below p that has a text in it: merging
// moves the items of lists.
func (o *origin) findText(p path, text string) place {
	if text != "" {
		for _, s := range slices.Backward(o.sources) {
			best := 0
			for q, t := range s.texts {
				if strings.HasPrefix(string(q), string(p)+separator) && strings.Contains(t, text) && (best == 0 || s.lines[q] < best) {
					best = s.lines[q]
				}
			}
			if best > 0 {
				return place{s.file, s.order, best}
			}
		}
	}
	return o.find(p)
}

// has reports whether an item of the list p has key, and value under id.
func (o *origin) has(p path, id, value, key string) bool {
	for _, s := range o.sources {
		for i := 0; s.lines[p.item(i)] != 0; i++ {
			if _, ok := s.lines[p.item(i).next(strings.Split(key, ".")...)]; ok && s.texts[p.item(i).next(id)] == value {
				return true
			}
		}
	}
	return false
}

// writes reports whether an absolute path appears in the files, instead of resulting from a relative one.
func (o *origin) writes(abs string) bool {
	return slices.ContainsFunc(o.sources, func(s *source) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(s.texts)), func(t string) bool { return strings.HasPrefix(t, abs) })
	})
}
