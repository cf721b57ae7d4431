package kube

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"shoal/manager/plan/deploy"
)

type tree = map[string]any

// fieldCase is a workload x, whose pod has the label app=x and the container c, and what must become of it.
// Expected values come from the documentation of the Kubernetes API, and are never generated.
type fieldCase struct {
	Kinds                      []string // each is tested; by default Deployment
	Meta, Spec, Pod, Container tree
	Objects                    []tree // apiVersion is optional, and the default name is o

	// Want is a part of the service in JSON, with the further keys Container and Stack. Lists are
	// complete, and null means absent.
	Want    tree
	Warns   []string // a part of each warning, in order
	Refused string
}

func merged(base, more tree) tree {
	maps.Copy(base, more)
	return base
}

func marshal(t *testing.T, value any) []byte {
	t.Helper()
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func treeOf(t *testing.T, value any) (out tree) {
	t.Helper()
	if err := json.Unmarshal(marshal(t, value), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

func (c fieldCase) objects(kind string) []tree {
	meta := merged(tree{"name": "x", "labels": tree{"app": "x"}}, c.Meta)
	spec := merged(tree{"containers": []any{merged(tree{"name": "c", "image": "i"}, c.Container)}}, c.Pod)
	if kind != "Pod" {
		spec = tree{"template": tree{"metadata": meta, "spec": spec}}
	}
	if kind == "CronJob" {
		spec = tree{"jobTemplate": tree{"spec": spec}}
	}
	all := append([]tree{{"kind": kind, "metadata": meta, "spec": merged(spec, c.Spec)}}, c.Objects...)
	for i, o := range all {
		all[i] = merged(tree{"apiVersion": kinds()[fmt.Sprint(o["kind"])].versions[0], "metadata": tree{"name": "o"}}, o)
	}
	return all
}

// run returns what is wrong with the effect of the objects, and with their warnings.
func (c fieldCase) run(t *testing.T, objects []tree) (effect, warnings string) {
	t.Helper()
	list := marshal(t, tree{"apiVersion": "v1", "kind": "List", "items": objects})
	r, err := translate(string(list), Options{Cluster: func() (*Cluster, error) { return &Cluster{}, nil }})
	switch {
	case c.Refused != "" && strings.Contains(fmt.Sprint(err), c.Refused):
		return "", ""
	case c.Refused != "" || err != nil:
		return fmt.Sprintf("got the error %v, want %q", err, c.Refused), ""
	case !slices.EqualFunc(r.Warnings, c.Warns, strings.Contains):
		warnings = fmt.Sprintf("got the warnings %q, want %q", r.Warnings, c.Warns)
	}
	s := r.Spec.Services[0]
	got := merged(treeOf(t, s), treeOf(t, tree{"Container": s.TaskTemplate.ContainerSpec, "Stack": r.Spec}))
	if err := deploy.CheckStack("s", &r.Spec); err != nil {
		return "a manager refuses it: " + err.Error(), warnings
	}
	return mismatch("", got, c.Want), warnings
}

func mismatch(path string, got, want any) (first string) {
	switch want := want.(type) {
	case tree:
		if got, ok := got.(tree); ok {
			for key := range want {
				first = cmp.Or(first, mismatch(path+"."+key, got[key], want[key]))
			}
			return first
		}
	case []any:
		if got, ok := got.([]any); ok && len(got) == len(want) {
			for i := range want {
				first = cmp.Or(first, mismatch(fmt.Sprintf("%s[%d]", path, i), got[i], want[i]))
			}
			return first
		}
	default:
		if got == want {
			return ""
		}
	}
	return fmt.Sprintf("%s is %v, want %v", path, got, want)
}

// withoutEachField removes one field of a value at a time, and calls visit with its TYPE.FIELD.
func withoutEachField(value any, of reflect.Type, visit func(string)) {
	for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
		of = of.Elem()
	}
	items, _ := value.([]any)
	for _, item := range items {
		withoutEachField(item, of, visit)
	}
	fields, _ := value.(tree)
	if of.Kind() != reflect.Struct {
		return
	}
	for name, f := range fieldRules(of) {
		if inner, ok := fields[name]; ok {
			delete(fields, name)
			visit(of.Name() + "." + name)
			fields[name] = inner
			withoutEachField(inner, f.Type, visit)
		}
	}
}

// check runs the case, and removes the fields without which it fails from untested.
// A warning alone does not show that a field is fully honored.
func (c fieldCase) check(t *testing.T, name, kind string, untested map[string]fieldStatus) {
	t.Helper()
	objects := c.objects(kind)
	if effect, warnings := c.run(t, objects); effect+warnings != "" {
		t.Errorf("%s (%s): %s %s", name, kind, effect, warnings)
		return
	}
	for _, o := range objects {
		withoutEachField(o, reflect.TypeOf(kinds()[fmt.Sprint(o["kind"])].new()), func(key string) {
			if untested[key] == "" {
				return
			}
			if effect, warnings := c.run(t, objects); effect != "" || warnings != "" && untested[key] == fieldPartial {
				delete(untested, key)
			}
		})
	}
}

func TestHonoredFields(t *testing.T) {
	untested := newFieldTable().Translated(translatedKinds())
	t.Logf("%d fields are at least partly honored", len(untested))
	files, _ := filepath.Glob("testdata/fields/*.yaml") // the pattern is valid
	for _, file := range files {
		var cases map[string]fieldCase
		if err := yaml.UnmarshalStrict([]byte(read(t, file)), &cases); err != nil {
			t.Fatal(file, err)
		}
		for name, c := range cases {
			if c.Kinds == nil {
				c.Kinds = []string{"Deployment"}
			}
			for _, kind := range c.Kinds {
				c.check(t, file+": "+name, kind, untested)
			}
		}
	}
	if len(untested) > 0 {
		t.Errorf("no case depends on %v: add one to testdata/fields, or change the status in fields.txt", slices.Sorted(maps.Keys(untested)))
	}
}
