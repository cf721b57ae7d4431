package writer

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"shoal/cli/load/extension"

	"go.yaml.in/yaml/v4"
)

// entry is a key of a file that is written, and its value.
type entry struct {
	key   string
	value any
}

// tree is a mapping that keeps its order.
type tree []entry

// add leaves out what says nothing.
func (t *tree) add(key string, value any) {
	if v := reflect.ValueOf(value); v.IsValid() && !v.IsZero() && (v.Kind() != reflect.Slice && v.Kind() != reflect.Map || v.Len() > 0) {
		*t = append(*t, entry{key, value})
	}
}

// put also adds what is empty.
func (t *tree) put(key string, value any) { *t = append(*t, entry{key, value}) }

// extend adds the extensions that are set, each at its path.
func (t *tree) extend(keys []extension.Key) {
	for _, e := range extension.Export(keys) {
		t.putAt(e.Key, e.Value)
	}
}

func (t *tree) putAt(path string, value any) {
	key, rest, nested := strings.Cut(path, ".")
	if !nested {
		t.put(key, value)
		return
	}
	i := slices.IndexFunc(*t, func(e entry) bool { return e.key == key })
	if i < 0 {
		i = len(*t)
		t.put(key, tree{})
	}
	section, _ := (*t)[i].value.(tree)
	section.putAt(rest, value)
	(*t)[i].value = section
}

func (t tree) node() (*yaml.Node, error) {
	n := &yaml.Node{Kind: yaml.MappingNode}
	for _, e := range t {
		var key yaml.Node
		if err := key.Encode(e.key); err != nil {
			return nil, err
		}
		value, err := nodeOf(e.value)
		if err != nil {
			return nil, err
		}
		n.Content = append(n.Content, &key, value)
	}
	return n, nil
}

// nodeOf writes a value; a dollar sign would be taken for a variable.
func nodeOf(value any) (*yaml.Node, error) {
	switch v := value.(type) {
	case tree:
		return v.node()
	case []extension.Entry:
		t := tree{}
		for _, e := range v {
			t.put(e.Key, e.Value)
		}
		return t.node()
	case []tree:
		return sequence(v)
	case []any:
		return sequence(v)
	case []string:
		return sequence(v)
	case map[string]string:
		var t tree
		for _, key := range slices.Sorted(maps.Keys(v)) {
			t.put(key, v[key])
		}
		return t.node()
	case string:
		value = strings.ReplaceAll(v, "$", "$$")
	}
	n := &yaml.Node{}
	return n, n.Encode(value)
}

func sequence[T any](list []T) (*yaml.Node, error) {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	for _, e := range list {
		item, err := nodeOf(e)
		if err != nil {
			return nil, err
		}
		n.Content = append(n.Content, item)
	}
	return n, nil
}
