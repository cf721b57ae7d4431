// Package extension declares shoal's x- keys. One declaration binds a key to a field of a spec,
// and serves the compose loader, the flag, the export, "inspect --pretty", the reference page and the schema.
package extension

import (
	"fmt"
	"io"
	"strings"
)

// Key declares an extension, or an entry of one that is a mapping.
type Key struct {
	Name string // a path such as deploy.x-order for an extension; empty if there is only a flag
	Help string
	Type
	Flag Flag
	// OnService allows a key of deploy on the service too.
	OnService bool
	// Section and Title place the value in "inspect --pretty".
	Section, Title string
}

// Flag describes a flag of "service create" and "service update".
type Flag struct {
	Name, Kind     string
	Usage          string // the default is the key's Help
	Wants, Default string
}

// Type describes a value, and converts the variable that it is bound to. Each function may be nil.
type Type struct {
	Kind  string // such as duration; alternatives are joined by " or "
	Words []string
	Keys  []Key // of a mapping
	Item  *Type // of a list, or of a mapping whose keys the user chooses

	// Set applies the value of a flag. For a list it adds an item, and Remove removes one.
	Set, Remove func(text string) error

	read  func(Value) // also called for an absent value
	write func() any  // nil: not set
	show  func() string

	// Only the schema uses these. Unlike Keys, schemaKeys are not suggested for a misplaced key.
	aliases    []string // of Words
	schemaKeys func() []Key
}

// Entry is an exported key. Its value is a scalar, a list or []Entry.
type Entry struct {
	Key   string
	Value any
}

func key(name, help string, t Type) Key { return Key{Name: name, Help: help, Type: t} }

// Read sets the variables of keys from a mapping.
func Read(keys []Key, parent Value) {
	for _, k := range keys {
		v := parent
		for name := range strings.SplitSeq(k.Name, ".") {
			v = v.Get(name)
		}
		if k.read != nil {
			k.read(v)
		}
	}
}

// Export returns the keys that are set.
func Export(keys []Key) (entries []Entry) {
	for _, k := range keys {
		if k.write == nil {
			continue
		}
		if value := k.write(); value != nil {
			entries = append(entries, Entry{k.Name, value})
		}
	}
	return entries
}

// Print prints the keys that are set and have a title.
func Print(w io.Writer, keys []Key) {
	section := ""
	for _, k := range keys {
		if k.Title == "" || k.write != nil && k.write() == nil || k.show() == "" {
			continue
		}
		if k.Section != section {
			section = k.Section
			fmt.Fprintln(w, section+":")
		}
		fmt.Fprintln(w, " "+k.Title+k.show())
	}
}
