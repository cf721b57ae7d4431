package command

import (
	"fmt"
	"strings"

	"shoal/cli/load/option"
)

// Value is what a flag holds; Docker's option types are values.
type Value interface {
	Set(string) error
	String() string
}

// Flag is one flag of one command. It is the urfave/cli value too, so that it
// notes what was given and keeps its own words for a refusal. Only the long
// name is registered there: urfave/cli copies values between aliases by
// setting them again, which would double every list.
type Flag struct {
	Value
	Name, Short string
	kind        string // in --help: "string", "duration", "" for a switch
	Usage       string
	Topic       string   // heading in the help; empty: "Options"
	defaults    string   // in --help, where it is not the zero value
	allowed     string   // added to a refusal
	Words       []string // for completion
	Boolean     bool
	Changed     bool
	refused     *error
	common      bool // added by AddCommonFlags
}

// Set implements urfave/cli's Generic.
func (f *Flag) Set(s string) error {
	if err := f.Value.Set(s); err != nil {
		err = fmt.Errorf("invalid argument %q for %q flag: %w", s, f.names(), err)
		if f.allowed != "" {
			err = fmt.Errorf("%w (allowed: %s)", err, f.allowed)
		}
		if *f.refused == nil {
			*f.refused = err
		}
		return err
	}
	f.Changed = true
	return nil
}

// IsBoolFlag tells package flag that no value is needed.
func (f *Flag) IsBoolFlag() bool { return f.Boolean }

func (f *Flag) names() string {
	if f.Short == "" {
		return "--" + f.Name
	}
	return "-" + f.Short + ", --" + f.Name
}

// Wants adds to a refusal what would have been allowed.
func (f *Flag) Wants(allowed string) { f.allowed = allowed }

// Def is the default that --help shows.
func (f *Flag) Def(text string) { f.defaults = text }

// Flags are the flags of one command and what was given for them.
type Flags struct {
	List    []*Flag
	refused error // the first value that was refused
}

// Add registers a flag. names is "long" or "long,short"; kind is its type in the help.
func (f *Flags) Add(v Value, kind, names, usage string) *Flag {
	name, short, _ := strings.Cut(names, ",")
	fl := &Flag{Value: v, Name: name, Short: short, kind: kind, Usage: usage, refused: &f.refused}
	f.List = append(f.List, fl)
	return fl
}

// Func adds a flag that passes each value to set.
func (f *Flags) Func(set func(string) error, kind, names, usage string) *Flag {
	return f.Add(FuncValue(set), kind, names, usage)
}

// Toggle adds a boolean flag.
func (f *Flags) Toggle(p *bool, names, usage string) {
	fl := f.Add((*toggle)(p), "", names, usage)
	fl.Boolean = true
	fl.Wants("true or false")
}

// Text adds a string flag.
func (f *Flags) Text(p *string, names, usage string) *Flag {
	return f.Add((*text)(p), "string", names, usage)
}

// Time adds a flag for a timestamp or a duration before now. It converts days, which Docker's client cannot parse.
func (f *Flags) Time(p *string, names, usage string) *Flag {
	return f.Func(func(text string) error {
		*p = text
		if ago, err := option.LongDuration(text); err == nil && strings.Contains(text, "d") {
			*p = ago.String()
		}
		return nil
	}, "string", names, usage)
}

// Choice adds a flag that accepts one of words.
func (f *Flags) Choice(p *string, names, usage string, words ...string) *Flag {
	fl := f.Add(&choice{p: p, words: words}, "string", names, usage)
	fl.Words = words
	return fl
}

// Find returns the flag with this long name, or nil.
func (f *Flags) Find(name string) *Flag {
	for _, fl := range f.List {
		if fl.Name == name {
			return fl
		}
	}
	return nil
}

func (f *Flags) findShort(c string) *Flag {
	for _, fl := range f.List {
		if fl.Short == c {
			return fl
		}
	}
	return nil
}

// Changed tells whether any of the named flags was given.
func (f *Flags) Changed(names ...string) bool {
	for _, name := range names {
		if fl := f.Find(name); fl != nil && fl.Changed {
			return true
		}
	}
	return false
}

// Given lists the command's own flags that were given. An alias counts as its target.
func (f *Flags) Given() []string {
	var names []string
	for _, fl := range f.List {
		if fl.Changed && !fl.common {
			names = append(names, fl.Name)
		}
	}
	return names
}
