package extension

import (
	"maps"
	"slices"
	"strings"
)

// sectionKeys maps the keys of a nested mapping to those of the short form. An
// empty one is handled by section. It returns nil if name has no nested form.
func sectionKeys(name string) map[string]string {
	switch name {
	case "up", "down":
		step := map[string]string{"up": "add", "down": "remove"}[name]
		keys := map[string]string{step: name + "-replicas", "period": name + "-every"}
		for key := range strings.FieldsSeq("window tolerance replicas percent every select") {
			keys[key] = name + "-" + key
		}
		return keys
	case "prometheus":
		return map[string]string{"url": "", "query": "query", "secret": "secret", "per-replica": "per-replica", "target": "target"}
	case "http":
		return map[string]string{"url": "", "field": "field", "secret": "secret", "per-replica": "per-replica", "target": "target"}
	case "schedule":
		return map[string]string{"days": "", "from": "", "to": "", "tz": "schedule-tz", "min": "schedule-min", "max": "schedule-max"}
	case "idle":
		return map[string]string{"after": "idle", "wake": ""}
	case "fallback":
		return map[string]string{"after": "fallback-after", "replicas": "fallback"}
	case "webhook":
		return map[string]string{"url": "webhook", "secret": "webhook-secret"}
	}
	return nil
}

func keyNames(keys map[string]string) string {
	return strings.ReplaceAll(strings.Join(slices.Sorted(maps.Keys(keys)), ", "), "-", "_")
}

func (f *flattener) section(at keyPath, name string, m map[string]any, keys map[string]string) {
	switch name {
	case "prometheus", "http":
		f.add(at.next("url"), name, m["url"])
	case "schedule":
		f.add(at, name, f.window(at, m))
	case "idle":
		if wake, given := m["wake"]; given && f.text(at.next("wake"), wake) != "connection" {
			f.fail(at.next("wake"), "must be connection")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(m)) {
		switch flat, known := keys[normal(key)]; {
		case !known && !strings.HasPrefix(key, "x-"):
			f.fail(at.next(key), "unknown key; use %s", keyNames(keys))
		case flat != "":
			f.add(at.next(key), flat, m[key])
		}
	}
}

// window returns the text form of a time window, such as "Sat+Sun 08:00-18:00".
func (f *flattener) window(at keyPath, m map[string]any) string {
	list, ok := m["days"].([]any)
	if !ok {
		list = []any{m["days"]}
	}
	days := make([]string, len(list))
	for i, day := range list {
		days[i] = f.text(at.next("days"), day)
	}
	if _, given := m["days"]; given && strings.Join(days, "") == "" { // usually an unset variable
		f.fail(at.next("days"), "must not be empty: give days such as Mon-Fri, or remove the key for every day")
	}
	return strings.Join(days, "+") + " " + f.text(at.next("from"), m["from"]) + "-" + f.text(at.next("to"), m["to"])
}
