package compose

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"shoal/api/runspec"
	"shoal/cli/load/extension"
	"shoal/internal/text/spelling"
)

const (
	anyName    = "NAME" // of a service or a volume, in a pattern
	hookKey    = "x-hook"
	contextKey = "x-context"
)

// extensionKey is a place where an extension, or an option inside one, is read.
type extensionKey struct {
	parent     path // a pattern
	name       string
	hasOptions bool
}

func (k extensionKey) isOption() bool { return !strings.HasPrefix(k.name, "x-") }

// extensionTable lists all such places. Of two equally good suggestions, the first is made.
type extensionTable []extensionKey

func newExtensionTable() (t extensionTable) {
	service := at("services", anyName)
	container := extension.Container(&runspec.Features{})
	t.add(service, extension.ServiceKeys())
	t.add(service, container)
	t.add(service, []extension.Key{{Name: hookKey}, {Name: "x-task-templates"}}) // of charts
	t.add(service.next("pre_start"), container)
	t.add(at("volumes", anyName), new(extension.Volume).Keys())
	t.add(at("secrets", anyName), extension.Secret(new(bool)))
	t.add("", extension.Context(new(string)))
	t.add("", extension.Rehearse(new(bool)))
	t.add("", extension.Connect(new([]string)))
	t.add("", extension.ShippedFiles(new(string)))
	t.add("", []extension.Key{{Name: "x-route-options"}})
	return t
}

func (t *extensionTable) add(parent path, keys []extension.Key) {
	for _, k := range keys {
		if k.Name == "" {
			continue
		}
		own := parent.next(strings.Split(k.Name, ".")...)
		options := k.Keys
		if k.Item != nil && k.Kind != "mapping" {
			options = k.Item.Keys
		}
		*t = append(*t, extensionKey{own.parent(), own.last(), len(options) > 0})
		t.add(own, options)
		if k.OnService {
			t.add(parent, []extension.Key{{Name: own.last(), Type: k.Type}})
		}
	}
}

func (p path) parent() path { return p[:max(0, strings.LastIndex(string(p), separator))] }

func (p path) last() string { return string(p[strings.LastIndex(string(p), separator)+1:]) }

// pattern returns p without the indexes of lists, and with anyName for the name of its object. A job counts as a service.
func (p path) pattern() path {
	parts := slices.DeleteFunc(p.parts(), func(part string) bool { return strings.HasPrefix(part, "[") })
	if len(parts) > 1 {
		parts[1] = anyName
		if parts[0] == jobsKey {
			parts[0] = servicesKey
		}
	}
	return at(parts...)
}

func (t extensionTable) find(parent path, name string) (extensionKey, bool) {
	i := slices.IndexFunc(t, func(k extensionKey) bool { return k.name == name && k.parent == parent.pattern() })
	if i < 0 {
		return extensionKey{}, false
	}
	return t[i], true
}

func (t extensionTable) has(name string) bool {
	return slices.ContainsFunc(t, func(k extensionKey) bool { return k.name == name })
}

// suggest returns the key that a key of the mapping at p was meant to be, or "".
func (t extensionTable) suggest(p path, key string) string {
	word := bareName(key)
	word = cmp.Or(map[string]string{"cron": "schedule", "cronjob": "schedule", "crontab": "schedule", "ingress": "route"}[word], word)
	here := p.pattern()
	var similar []extensionKey
	for _, k := range t {
		if k.mayBeMeant(here, word) {
			similar = append(similar, k)
		}
	}
	if len(similar) == 0 {
		return ""
	}
	typos := func(k extensionKey) int { return spelling.Distance(word, bareName(k.name)) }
	best := slices.MinFunc(similar, func(a, b extensionKey) int {
		return cmp.Or(cmp.Compare(typos(a), typos(b)), cmp.Compare(steps(here, a.parent), steps(here, b.parent)))
	})
	if best.parent == here {
		return strconv.Quote(best.name)
	}
	if best.parent == "" {
		return best.name + " at the top level"
	}
	home := best.parent.next(best.name).parts()
	if given := p.parts(); len(given) > 1 && here.parts()[0] == home[0] {
		copy(home, given[:2])
	}
	return at(home...).String()
}

func bareName(key string) string {
	return spelling.Fold(strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(key), "x-"), "x_"))
}

// mayBeMeant reports whether a word in the mapping here may stand for k. Simple options have common
// names, such as group or path, so they count only inside or beside their extension.
func (k extensionKey) mayBeMeant(here path, word string) bool {
	if k.name == contextKey { // elsewhere, the word is more likely a build's context or a config's content
		return here == k.parent && spelling.Resembles(word, bareName(k.name))
	}
	isSection := k.hasOptions && strings.HasPrefix(k.parent.last(), "x-")
	if !k.isOption() || isSection || k.parent == here {
		return spelling.Resembles(word, bareName(k.name))
	}
	return k.parent.parent() == here && word == bareName(k.name)
}

// steps counts the levels up and down from one mapping to another.
func steps(from, to path) (count int) {
	for ; from != to; count++ {
		if len(from) > len(to) {
			from = from.parent()
		} else {
			to = to.parent()
		}
	}
	return count
}

// adviseOnKey completes the error about a key that the specification does not have in the mapping at p.
func (t extensionTable) adviseOnKey(n *keyNode, p path, key string) string {
	if standard := n.Suggest(key); standard != "" {
		return standard
	}
	if key == "environment" || key == "volumes" { // they only resemble extensions
		return "; it belongs directly under a service"
	}
	if meant := t.suggest(p, key); meant != "" {
		return "; did you mean " + meant + "?"
	}
	return "; remove it, or prefix it with x- to have it ignored"
}

// checkExtensions reports the x- keys below p that have no effect in their place or under their name.
// n is nil inside an extension.
func (c *converter) checkExtensions(n *keyNode, value any, p path) {
	for i, item := range list(value) {
		c.checkExtensions(below(n, "[]"), item, p.item(i))
	}
	entries, _ := value.(map[string]any)
	for key, entry := range entries {
		_, disabled := c.p.DisabledServices[key]
		known, isRead := c.extensions.find(p, key)
		switch {
		case disabled && isWorkloadSection(string(p)):
		case isRead && key == hookKey && c.in.rendered == nil:
			c.note(p.next(key), "ignored outside a chart; use pre_start, or a job with depends_on")
		case isRead && (known.hasOptions || !known.isOption()):
			c.checkExtensions(nil, entry, p.next(key))
		case strings.HasPrefix(key, "x-"):
			c.noteUnread(n, p, key)
		case n != nil:
			c.checkExtensions(below(n, key), entry, p.next(key))
		}
	}
}

// below returns the node for a key of n, which is empty if the specification does not describe it.
func below(n *keyNode, key string) *keyNode {
	if n == nil {
		return nil
	}
	return cmp.Or(n.Below[key], n.Below["*"], &keyNode{})
}

// noteUnread reports an x- key that nothing reads, unless it seems to be the user's own.
func (c *converter) noteUnread(n *keyNode, p path, key string) {
	if p == "" && c.origin.anchored[key] {
		return
	}
	if advice := uncloudAdvice(key); advice != "" && p.pattern() == at("services", anyName) {
		c.note(p.next(key), "uncloud's key is ignored; %s", advice)
		return
	}
	if n != nil && !c.extensions.has(key) {
		isName := n.Below["*"] != nil || len(n.Below) == 0 || n.Below["[]"] != nil
		isDisabledKey := n.Below[strings.TrimPrefix(key, "x-")] != nil
		if isName || isDisabledKey {
			return
		}
	}
	if meant := c.extensions.suggest(p, key); meant != "" && c.in.rendered != nil {
		c.note(p.next(key), "ignored; did you mean %s?", meant)
	} else if meant != "" {
		c.fail(p.next(key), "has no effect; did you mean %s? If it is your own key, rename it", meant)
	}
}

// uncloudAdvice returns what replaces a key of uncloud's services, or "".
func uncloudAdvice(key string) string {
	switch key {
	case "x-ports":
		return "use x-route: HOST:PORT for HTTP and HTTPS, and ports for TCP and UDP"
	case "x-caddy":
		return "use x-route and its options"
	case "x-machines":
		return "use deploy.placement.constraints, such as node.hostname == NAME"
	case "x-pre_deploy":
		return "use a job, and depends_on with condition: service_completed_successfully"
	}
	return ""
}
