package chart

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"shoal/cli/kube"
)

// existing answers lookups with the secrets and configs of the cluster that are called NAME.KEY.
type existing struct {
	cluster func() (*kube.Cluster, error)
	err     error

	hideSecrets bool
	found       string // the last Secret that was returned
	read        bool   // a template has printed a value of a Secret
}

// unreadable is the value of a secret, which managers never reveal. It is true in a condition.
// Functions on strings fail on it and printing calls it, so it cannot become a password unnoticed.
type unreadable func()

func (u unreadable) String() string { u(); return "" }

// MarshalText covers toYaml, toJson and toToml.
func (u unreadable) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

func (e *existing) lookup(kind, namespace, name string) values {
	if e == nil || kind == "Secret" && e.hideSecrets {
		return values{}
	}
	cluster, err := e.cluster()
	if err != nil {
		e.err = fmt.Errorf("look up %s %s: %w", kind, name, err)
		return values{}
	}
	names, data := cluster.Configs, values{}
	if kind == "Secret" {
		names = cluster.Secrets
	}
	for _, full := range names {
		switch key, ok := strings.CutPrefix(full, name+"."); {
		case ok && kind == "Secret":
			e.found, data[key] = name, unreadable(func() { e.read = true })
		case ok:
			data[key] = string(cluster.ConfigData[full])
		}
	}
	if len(data) == 0 {
		return values{}
	}
	return apiObject(kind, namespace, name, data)
}

// executeWithCluster runs the templates with the cluster's objects, and again without its
// secrets if the chart needs their content.
func (r *renderer) executeWithCluster(ctx context.Context, l *lookups) error {
	if r.Cluster == nil {
		return r.execute(ctx, l)
	}
	if l.existing == nil {
		l.existing = &existing{cluster: sync.OnceValues(r.Cluster)}
	}
	e := l.existing
	first := r.execute(ctx, l)
	if e.err != nil || e.hideSecrets || e.found == "" || first == nil && !e.read {
		return cmp.Or(e.err, first)
	}
	e.hideSecrets = true
	const limit = "lookup can list the keys of the existing Secret %s, but cannot read their values"
	if err := r.execute(ctx, l); err != nil {
		return errors.Join(first, fmt.Errorf(limit+"; if the chart needs them, pass them as values. Without that Secret: %w", e.found, err))
	}
	r.warn(limit+", so the chart was rendered as if lookup had not found it", e.found)
	return nil
}
