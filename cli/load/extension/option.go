package extension

import (
	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/internal/text/keyvalue"
)

// optionKeys declares a mapping with the options of a flag.
func optionKeys(options []keyvalue.Option) []Key {
	keys := make([]Key, 0, len(options)) // this runs for every service
	for _, o := range options {
		keys = append(keys, key(o.Name, o.Help, optionType(o)))
	}
	return keys
}

// optionType describes an option of a route, a canary or a blue-green update.
func optionType(o keyvalue.Option) Type {
	switch o.Name {
	case "port", "priority", "order", "weight", "redirect_code", "respond", "burst", "min_requests":
		return Type{Kind: "integer"}
	case "exact", "string_prefix", "ignore_case", "strip", "allow_http", "plaintext", "merge_slashes", "sticky", "compress", "buffer",
		"cors_credentials", "optional":
		return Type{Kind: "boolean"}
	case "timeout", "cors_max_age", "hold", "max_p95", "retain":
		return Type{Kind: "duration"}
	case "tls":
		return oneOfWords("auto", "dns", ingress.TLSInternal, ingress.TLSOff)
	case "protocol":
		return oneOfWords("http", ingress.H2C, ingress.HTTPS)
	case "promote":
		return oneOfWords(rollout.PromoteAuto, rollout.PromoteManual)
	}
	if o.Repeatable {
		return Type{Kind: "text or list"}
	}
	return Type{Kind: "text"}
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
