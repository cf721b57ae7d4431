package chart

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	helmchart "helm.sh/helm/v4/pkg/chart/v2"

	"shoal/cli/load/kube"
)

// executeWithFloats runs the templates with Helm's types: only the numbers of --set are integers.
// A float prints as 1e+06 from a million on. Such a number stays an integer if it is sensitive, or
// if the release has it in digits, so that an upgrade changes no password or setting.
func (r *renderer) executeWithFloats(ctx context.Context, l *lookups) error {
	large, integers := map[int64]string{}, map[int64]bool{}
	asFloat := func(n int64) bool {
		digits, float := strconv.FormatInt(n, 10), fmt.Sprint(float64(n))
		if digits == float {
			return true
		}
		large[n] = float
		return !integers[n] && int64(float64(n)) == n && !slices.Contains(r.sensitive, digits)
	}
	r.convertNumbers(asFloat)
	if err := r.executeWithCluster(ctx, l); err != nil || len(large) == 0 {
		return err
	}
	now, before := withSecretData(r.out.Content.Manifest), withSecretData(r.Lookup.Manifests...)
	for n, float := range large {
		if strings.Contains(now, float) && !strings.Contains(before, float) && strings.Contains(before, strconv.FormatInt(n, 10)) {
			integers[n] = true
		}
	}
	if len(integers) == 0 {
		return nil
	}
	r.convertNumbers(asFloat)
	return r.executeWithCluster(ctx, l)
}

// withSecretData joins manifests and the decoded values of their Secrets.
func withSecretData(manifests ...string) string {
	parts := slices.Clone(manifests)
	for _, text := range manifests {
		for _, data := range kube.Data("Secret", kube.File{Text: text}) {
			for value := range maps.Values(data) {
				parts = append(parts, string(value))
			}
		}
	}
	return strings.Join(parts, "\n")
}

// convertNumbers makes each whole number in the values a float64 or an int64.
func (r *renderer) convertNumbers(asFloat func(int64) bool) {
	set, _ := ValueFlags{Set: r.Values.Set}.merge(nil, encryptedValues{}) // prepare has checked the flags
	toFloats(normalizeNumbers(r.supplied), set, asFloat)
	for charts := []*helmchart.Chart{r.chart}; len(charts) > 0; charts = append(charts[1:], charts[0].Dependencies()...) {
		toFloats(normalizeNumbers(charts[0].Values), nil, asFloat)
	}
}

// toFloats converts integers in place, except those that set has at the same path.
func toFloats(v, set any, asFloat func(int64) bool) any {
	switch v := v.(type) {
	case values:
		table, _ := set.(values)
		for key, item := range v {
			v[key] = toFloats(item, table[key], asFloat)
		}
	case []any:
		list, _ := set.([]any)
		list = slices.Concat(list, make([]any, len(v)))
		for i, item := range v {
			v[i] = toFloats(item, list[i], asFloat)
		}
	case int64:
		if set == nil && asFloat(v) {
			return float64(v)
		}
	}
	return v
}
