package extension

import (
	"maps"
	"slices"
	"strings"

	"shoal/api/autoscale"
)

// autoscaleKeys only describes the mapping form of x-autoscale, which Autoscale reads.
func autoscaleKeys() []Key {
	metric := Type{Kind: "mapping", schemaKeys: policyKeys}
	return append(policyKeys(), key("metrics", "Signals, such as [{cpu: 70%}]", Type{Kind: "list or mapping", Item: &metric}))
}

// policyKeys adds the nested forms to the keys of the short form.
func policyKeys() []Key {
	keys := flatPolicyKeys()
	for i, k := range keys {
		if sectionKeys(k.Name) == nil {
			continue
		}
		t := Type{Kind: k.Kind + " or mapping", Keys: describeSection(k.Name)}
		keys[i].Type = t
		if slices.Contains([]string{"prometheus", "http", "schedule"}, k.Name) {
			keys[i].Type = Type{Kind: "list or " + t.Kind, Item: &t}
		}
	}
	return append(keys,
		key("up", "How replicas are added", Type{Kind: "mapping", Keys: describeSection("up")}),
		key("down", "How replicas are removed", Type{Kind: "mapping", Keys: describeSection("down")}),
	)
}

func flatPolicyKeys() []Key {
	return slices.Concat([]Key{
		described("cpu", "text", "CPU per replica, such as 70% or 0.5"),
		described("memory", "text", "Memory per replica, such as 80% or 400M"),
		described("connections", "text", "Open connections per replica"),
		described("connection_rate", "text", "New connections per second and replica"),
		described("rps", "text", "Requests per second and replica"),
		described("inflight", "text", "Open requests per replica"),
		described("p95", "duration", "Target of the p95 latency"),
		described("min", "integer", "Fewest replicas"),
		described("max", "integer", "Most replicas"),
		described("idle", "duration", "Time without traffic before scaling to zero"),
		described("warmup", "duration", "Time for which the CPU usage of a new task is ignored"),
		described("tolerance", "text", "Deviation from the target that is ignored, such as 10%"),
		described("fallback", "integer", "Replicas while a signal fails"),
		described("fallback_after", "integer", "Failed readings before the fallback"),
		key("mode", "Scale, only advise, or do nothing", oneOfWords(autoscale.On, autoscale.Advise, autoscale.Off)),
		described("webhook", "text", "URL that is asked for more nodes"),
		described("webhook_secret", "text", "Secret for the webhook"),
		described("prometheus", "text", "URL of a Prometheus server"),
		described("http", "text", "URL that returns a number"),
		described("query", "text", "PromQL expression"),
		described("field", "text", "Path of the number in a JSON response"),
		described("secret", "text", "Secret with credentials for the URL"),
		described("per_replica", "text", "Amount that one replica handles"),
		described("target", "text", "Value to keep the signal at"),
		described("schedule", "text", "Time window, such as Mon-Fri 08:00-18:00"),
		described("schedule_tz", "text", "Time zone of the window"),
		described("tz", "text", "Another name for schedule_tz"),
		described("schedule_min", "integer", "Fewest replicas in the window"),
		described("schedule_max", "integer", "Most replicas in the window"),
	}, behaviorKeys("up", "add"), behaviorKeys("down", "remove"))
}

func behaviorKeys(direction, verb string) []Key {
	prefix := direction + "_"
	selection := oneOfWords(autoscale.SelectMax, autoscale.SelectMin, autoscale.SelectDisabled)
	return []Key{
		described(prefix+"window", "duration", "Stabilization window"),
		described(prefix+"tolerance", "text", "Deviation from the target that is ignored, such as 10%"),
		described(prefix+"replicas", "integer", "Most replicas to "+verb+" in a period"),
		described(prefix+verb, "integer", "Another name for "+prefix+"replicas"),
		described(prefix+"percent", "text", "Largest share of the replicas to "+verb+" in a period"),
		described(prefix+"every", "duration", "Length of that period"),
		described(prefix+"period", "duration", "Another name for "+prefix+"every"),
		key(prefix+"select", "Which of the limits applies", selection),
	}
}

// describeSection gives each key of a nested mapping the type of its key in the short form.
func describeSection(section string) (keys []Key) {
	known := append(flatPolicyKeys(),
		described("url", "text", "URL of the signal"),
		described("days", "text or list", "Days of the window, such as Mon-Fri"),
		described("from", "text", "Start of the window, such as 08:00"),
		described("to", "text", "End of the window"),
		key("wake", "What starts a sleeping service", oneOfWords("connection")),
	)
	flat := sectionKeys(section)
	for _, name := range slices.Sorted(maps.Keys(flat)) {
		for _, k := range known {
			isOwnKey := flat[name] == "" && k.Name == name
			if isOwnKey || hyphenated(k.Name) == flat[name] {
				k.Name = strings.ReplaceAll(name, "-", "_")
				keys = append(keys, k)
			}
		}
	}
	return keys
}
