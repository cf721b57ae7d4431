package extension

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/cli/load/option"
	"shoal/internal/text/bytesize"
)

// scalar is a single value that is not set while it is zero. format may be nil.
func scalar[T comparable](kind string, p *T, parse func(string) (T, error), format func(T) string) Type {
	t := Type{Kind: kind, Set: option.Setter(p, parse), read: func(v Value) { *p = parsed(v, parse) }}
	t.write = func() any {
		switch {
		case *p == *new(T):
			return nil
		case format != nil:
			return format(*p)
		}
		return *p
	}
	t.show = func() string { return fmt.Sprint("\t", t.write()) }
	return t
}

// orNone lets a flag take "none", which sets the variable to none.
func orNone[T any](p *T, none T, parse func(string) (T, error)) func(string) error {
	return option.Setter(p, func(text string) (T, error) {
		if text == "none" {
			return none, nil
		}
		return parse(text)
	})
}

func text(p *string) Type {
	return scalar("text", p, func(s string) (string, error) { return s, nil }, nil)
}

func duration(p *time.Duration) Type {
	return scalar("duration", p, option.LongDuration, time.Duration.String)
}

func size(p *int64) Type { return scalar("size", p, option.VolumeSize, bytesize.Exact) }

func integer[T int | uint16 | uint32](p *T, low, high int, problem string) Type {
	return scalar("integer", p, func(text string) (T, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n < low || n > high {
			return 0, errors.New(problem)
		}
		return T(n), nil
	}, nil)
}

func count(p *int) Type { return integer(p, 0, math.MaxInt, "must be an integer of 0 or more") }

func port(p *uint16) Type { return integer(p, 1, math.MaxUint16, "must be a port from 1 to 65535") }

// oneWord is a scalar that is written as one of words.
func oneWord[T comparable](p *T, value func(word string) T, format func(T) string, words ...string) Type {
	t := scalar("word", p, func(word string) (T, error) {
		if !slices.Contains(words, word) {
			return *new(T), errors.New("use " + strings.Join(words, " or "))
		}
		return value(word), nil
	}, format)
	t.Words = words
	return t
}

func choice[T ~string](p *T, words ...string) Type {
	return oneWord(p, func(word string) T { return T(word) }, nil, words...)
}

func boolean(p *bool) Type {
	return oneWord(p, func(word string) bool { return word == "true" }, nil, "true", "false")
}

// oneOfWords describes a value that its parent reads.
func oneOfWords[T ~string](words ...T) Type {
	t := Type{Kind: "word"}
	for _, word := range words {
		t.Words = append(t.Words, string(word))
	}
	return t
}

func command(p *[]string) Type {
	t := list(p, func(arg *string) Type { return Type{Kind: "text", write: func() any { return *arg }} })
	t.Kind, t.read = "text or list", func(v Value) { *p = v.command() }
	return t
}

func mapping(keys ...Key) Type {
	return Type{Kind: "mapping", Keys: keys, write: func() any { return Export(keys) }, read: func(v Value) { Read(keys, v.Mapping(keys)) }}
}

// optional is a mapping behind a pointer, which is nil while the key is absent.
func optional[T any](p **T, declare func(*T) Type) Type {
	value := cmp.Or(*p, new(T))
	inner := declare(value)
	t := inner
	t.show = func() string { return fmt.Sprint("\t", *p) }
	t.read = func(v Value) {
		if v.Mapping(t.Keys).IsSet() {
			*p = value
			inner.read(v)
		}
	}
	t.write = func() any {
		if *p == nil {
			return nil
		}
		return inner.write()
	}
	return t
}

func list[T any](p *[]T, item func(*T) Type) Type {
	t := Type{Kind: "list", Item: new(item(new(T)))}
	t.read = func(v Value) {
		for _, element := range v.items() {
			*p = append(*p, *new(T))
			item(&(*p)[len(*p)-1]).read(element)
		}
	}
	t.write = func() any { return exportEach(*p, func(x *T) any { return item(x).write() }) }
	t.show = func() string {
		var lines strings.Builder
		for _, x := range *p {
			fmt.Fprint(&lines, "\n  ", x)
		}
		return lines.String()
	}
	return t
}

// named is a list that is written as a mapping from the names of its items.
func named[T any](p *[]T, example string, name func(*T) *string, item func(*T) Type) Type {
	t := Type{Kind: "mapping", Item: new(item(new(T)))}
	t.read = func(v Value) {
		for _, key := range v.names(example) {
			var x T
			*name(&x) = key
			item(&x).read(v.Get(key))
			*p = append(*p, x)
		}
	}
	t.write = func() any {
		var last []T // a mapping cannot repeat a name
		for _, x := range *p {
			last = append(slices.DeleteFunc(last, func(o T) bool { return *name(&o) == *name(&x) }), x)
		}
		return exportEach(last, func(x *T) Entry { return Entry{*name(x), item(x).write()} })
	}
	return t
}

func exportEach[T, E any](items []T, export func(*T) E) any {
	if len(items) == 0 {
		return nil
	}
	out := make([]E, len(items))
	for i := range items {
		out[i] = export(&items[i])
	}
	return out
}

// then adds a check that runs after the value is read.
func (t Type) then(check func(Value)) Type {
	read := t.read
	t.read = func(v Value) {
		read(v)
		check(v)
	}
	return t
}

func (t Type) required() Type { return t.then(func(v Value) { v.required() }) }

// withFlag replaces the parser of the flag.
func (t Type) withFlag(set func(string) error) Type {
	t.Set = set
	return t
}

// editable lets flags add and remove the items of a list by name. It never leaves the list
// nil, which an update would take for no change.
func editable[T any](t Type, p *[]T, parse func(string) (T, error), name func(T) string) Type {
	without := func(removed string) []T {
		return slices.DeleteFunc(append([]T{}, *p...), func(item T) bool { return strings.EqualFold(name(item), removed) })
	}
	t.Remove = option.Setter(p, func(text string) ([]T, error) { return without(text), nil })
	return t.withFlag(option.Setter(p, func(text string) ([]T, error) {
		item, err := parse(text)
		items := append(without(name(item)), item)
		slices.SortFunc(items, func(a, b T) int { return cmp.Compare(name(a), name(b)) }) // as from a file
		return items, err
	}))
}

// setOption passes an option of a flag to the key with its name.
func setOption(keys []Key, name, value string, unknown error) error {
	i := slices.IndexFunc(keys, func(k Key) bool { return k.Name == name && k.Set != nil })
	if i < 0 {
		return unknown
	}
	return keys[i].Set(value)
}
