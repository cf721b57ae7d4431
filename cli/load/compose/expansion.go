package compose

import (
	"fmt"

	"github.com/compose-spec/compose-go/v2/types"
)

// maxExpanded bounds the text of all files with what aliases, extends and variables repeat.
// It is twice what a stack may have, because anchors and overridden values count too.
const maxExpanded = 16 << 20

var errExpanded = fmt.Errorf("more than %d MiB after expanding aliases, extends and variables: put large data in a config or an image", maxExpanded>>20)

// expansion counts bytes against maxExpanded.
type expansion struct{ bytes int }

// add counts bytes, and reports whether the total is within the limit.
func (e *expansion) add(bytes int) bool {
	e.bytes += bytes
	return e.err() == nil
}

func (e *expansion) err() error {
	if e.bytes > maxExpanded {
		return errExpanded
	}
	return nil
}

// counting returns a lookup whose values are counted. Above the limit they are
// empty, so the caller must check err.
func (e *expansion) counting(lookup envLookup) envLookup {
	return func(name string) (string, bool) {
		value, ok := lookup(name)
		if !e.add(len(value)) {
			return "", ok
		}
		return value, ok
	}
}

// passedThrough returns the bytes that a name, or the entries without a value in a list
// or mapping of variables, take from env.
func passedThrough(variables any, env types.Mapping) (bytes int) {
	for _, name := range texted(variables) {
		bytes += len(env[name])
	}
	mapping, _ := variables.(map[string]any)
	for name, value := range mapping {
		if value == nil {
			bytes += len(env[name])
		}
	}
	return bytes
}
