package kube

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"

	"shoal/internal/text/lazyregexp"
)

// The longest names in a cluster.
const (
	maxServiceName = 63
	maxValueName   = 64
	maxHostname    = 63
)

var (
	validServiceName = lazyregexp.New(`^[a-zA-Z0-9]([-_]*[a-zA-Z0-9])*$`)
	validValueName   = lazyregexp.New(`^[a-zA-Z0-9][\w.-]*[a-zA-Z0-9]$`)
	validHostname    = lazyregexp.New(`^[a-z0-9-]+$`)
)

// serviceName returns the name of a workload's service.
func (t *translator) serviceName(workload string) string {
	return fit(t.stack+"_"+workload, validServiceName, maxServiceName)
}

// namespace returns the namespace in which Helm or kubectl would put an object.
func (t *translator) namespace(o *object) string {
	if t.Chart {
		return cmp.Or(o.meta.Namespace, t.stack)
	}
	return cmp.Or(o.meta.Namespace, "default")
}

// valueName returns the name of the secret or config for one key of an object. The name of
// the object may contain dots too, which then need a hash to keep names distinct.
func valueName(prefix, object, key string) string {
	name := prefix + object + "." + key
	if strings.Contains(object, ".") {
		return hashed(name, object+"/"+key, maxValueName)
	}
	return fit(name, validValueName, maxValueName)
}

// ownedName is valueName with a hash where another key needs the same name: keys are case-sensitive,
// but names in a cluster are not.
func (t *translator) ownedName(o *object, key string, taken map[string][]byte) string {
	name := valueName(t.stack+"_", o.meta.Name, key)
	collides := o.hookCopy
	for other := range taken {
		collides = collides || other != name && strings.EqualFold(other, name)
	}
	if collides {
		return hashed(name, o.key()+"/"+key, maxValueName)
	}
	return name
}

// fit returns name if it is valid, and otherwise a similar name that is.
func fit(name string, valid lazyregexp.Regexp, limit int) string {
	if len(name) <= limit && valid.MatchString(name) {
		return name
	}
	return hashed(name, name, limit)
}

var invalidInName = lazyregexp.New(`[^\w-]`)

// hashed returns name with only safe characters, shortened, and with a hash of identity.
func hashed(name, identity string, limit int) string {
	suffix := fmt.Sprintf("-%.4x", sha256.Sum256([]byte(identity)))
	name = invalidInName.ReplaceAllString(name, "-")
	return name[:min(len(name), limit-len(suffix))] + suffix
}

// hostname returns a DNS label for the name of a workload that leaves room for a suffix.
func hostname(name string, suffix int) string {
	return fit(strings.ToLower(strings.ReplaceAll(name, "_", "-")), validHostname, maxHostname-suffix)
}
