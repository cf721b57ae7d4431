package extension

import "shoal/internal/keyvalue"

// optionKeys declares a mapping with the options of a flag.
func optionKeys(options []keyvalue.Option) []Key {
	keys := make([]Key, 0, len(options)) // this runs for every service
	for _, o := range options {
		kind := "text"
		if o.Repeatable {
			kind = "text or list"
		}
		keys = append(keys, described(o.Name, kind, o.Help))
	}
	return keys
}

// readOption sets an option, and reports whether all its values are valid.
func readOption(o keyvalue.Option, v Value) bool {
	valid := true
	for _, item := range optionValues(o, v) {
		valid = parsed(item.required(), func(text string) (bool, error) {
			err := o.Set(text)
			return err == nil, err
		}) && valid
	}
	return valid
}

// optionValues returns the values of an option. Headers may be a mapping from names to values.
func optionValues(o keyvalue.Option, v Value) (values []Value) {
	entries, isMapping := v.raw.(map[string]any)
	switch {
	case v.IsSet() && !o.Repeatable:
		return []Value{v}
	case !isMapping:
		return v.oneOrMore()
	}
	for _, name := range v.names("") {
		header := name + ":"
		if entries[name] != "" {
			header += v.Get(name).Text()
		}
		values = append(values, v.below(name, header))
	}
	return values
}

// exportOptions returns the options that are set.
func exportOptions(options []keyvalue.Option) (entries []Entry) {
	for _, o := range options {
		switch values := o.Values(); {
		case len(values) == 0:
		case o.Repeatable:
			entries = append(entries, Entry{o.Name, values})
		default:
			entries = append(entries, Entry{o.Name, values[0]})
		}
	}
	return entries
}
