package sensitive

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

const password = "?key=hunter2"

// eachText calls visit for each string and list of bytes in v, with the name of its field. It first gives every
// empty pointer, list and map one element.
func eachText(field string, v reflect.Value, visit func(field string, text reflect.Value)) {
	switch kind := v.Kind(); {
	case kind == reflect.String, v.Type() == reflect.TypeFor[[]byte]():
		visit(field, v)
	case kind == reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		eachText(field, v.Elem(), visit)
	case kind == reflect.Slice:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		eachText(field, v.Index(0), visit)
	case kind == reflect.Map:
		key := reflect.ValueOf("key").Convert(v.Type().Key())
		value := reflect.New(v.Type().Elem()).Elem()
		if v.IsNil() {
			v.Set(reflect.MakeMap(v.Type()))
		} else {
			value.Set(v.MapIndex(key))
		}
		eachText(field, value, visit)
		v.SetMapIndex(key, value)
	case kind == reflect.Struct:
		for f, value := range v.Fields() {
			name := v.Type().String() + "." + f.Name
			if v.Type().String() == "ingress.Header" { // its use decides
				name = field + "." + f.Name
			}
			if f.IsExported() {
				eachText(name, value, visit)
			}
		}
	}
}

func textOf(v reflect.Value) string { return v.Convert(reflect.TypeFor[string]()).String() }

func TestEveryFieldOfAStackIsHiddenOrListedAsPublic(t *testing.T) {
	var spec stackspec.Spec
	eachText("", reflect.ValueOf(&spec), func(field string, text reflect.Value) {
		planted := password
		if strings.HasSuffix(field, ".Env") {
			planted = "NAME=" + password
		}
		text.Set(reflect.ValueOf(planted).Convert(text.Type()))
	})
	before, _ := json.Marshal(spec)
	shown := Hide(spec)
	if after, _ := json.Marshal(spec); string(after) != string(before) {
		t.Error("the original has changed")
	}
	readable := map[string]bool{}
	eachText("", reflect.ValueOf(&shown), func(field string, text reflect.Value) {
		if strings.Contains(textOf(text), "hunter2") {
			readable[field] = true
		}
	})

	list, err := os.ReadFile("testdata/public.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(list)) {
		owner, fields, _ := strings.Cut(line, " ")
		if owner == "#" {
			continue
		}
		for field := range strings.FieldsSeq(fields) {
			if !readable[owner+"."+field] {
				t.Errorf("%s.%s is hidden or gone: remove it from testdata/public.txt", owner, field)
			}
			delete(readable, owner+"."+field)
		}
	}
	for _, field := range slices.Sorted(maps.Keys(readable)) {
		t.Errorf("viewers can read %s: hide it in spec.go, or add it to testdata/public.txt if it cannot hold a password", field)
	}
	if Placeholder(spec) != "" || Placeholder(shown) == "" {
		t.Errorf("placeholders in %q before, and in %q after hiding", Placeholder(spec), Placeholder(shown))
	}
}

func TestWhatStaysReadable(t *testing.T) {
	labels := func(key, value string) any { return swarm.Annotations{Labels: map[string]string{key: value}} }
	for want, object := range map[string]any{
		`"Command":["redis-server","(hidden)"],"Args":["(hidden)"],"Env":["A=(hidden)","EMPTY=","BARE"]`: swarm.ContainerSpec{
			Command: []string{"redis-server", "-a"}, Args: []string{"hunter2"}, Env: []string{"A=1", "EMPTY=", "BARE"},
		},
		`["CMD","pg_isready","(hidden)"]`: container.HealthConfig{Test: []string{"CMD", "pg_isready", "hunter2"}},
		`["CMD-SHELL","(hidden)"]`:        container.HealthConfig{Test: []string{"CMD-SHELL", "hunter2"}},
		`"Command":"httpd (hidden)"`:      container.Summary{Command: "httpd -p hunter2"},
		`namespace":"shop"`:               labels(stackspec.Label, "shop"),
		`"a.test:80"`:                     labels("shoal.route", "a.test:80"),
		`set_header=X-Key:(hidden)`:       labels("shoal.route.api", "a.test:80,set_header=X-Key:hunter2"),
		`"shoal.route":"(hidden)"`:        labels("shoal.route", "invalid=hunter2"),
		`webhook=https://a.test/(hidden)`: labels("shoal.autoscale", "cpu=70%,max=2,webhook=https://a.test/hunter2"),
		`"exec_start: (hidden)","Actor":{"ID":"","Attributes":{"key":"(hidden)","name":"web"}}`: events.Message{
			Type: events.ContainerEventType, Action: "exec_start: check hunter2",
			Actor: events.Actor{Attributes: map[string]string{"name": "web", "key": "hunter2"}},
		},
	} {
		shown := Hide(object)
		got, _ := json.Marshal(shown)
		if !strings.Contains(string(got), want) || strings.Contains(string(got), "hunter2") {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestEveryChangeIsMarked(t *testing.T) {
	before := swarm.ContainerSpec{Args: []string{"cp", "a", "b"}, Env: []string{"SAME=1", "OTHER=1"}}
	after := swarm.ContainerSpec{Args: []string{"cp", "b", "a"}, Env: []string{"NEW=1", "OTHER=2", "SAME=1"}}
	_, got := HideChange(before, after)
	want := swarm.ContainerSpec{Args: []string{Hidden, Changed, Changed}, Env: []string{"NEW=" + Hidden, "OTHER=" + Changed, "SAME=" + Hidden}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q and %q", got.Args, got.Env)
	}
}

func TestInOutputLeavesOptionsAndShortValues(t *testing.T) {
	got := InOutput(swarm.ContainerSpec{
		Env:  []string{"PORT=8080", "SK=hunter2", "DB=pg://app:p%40ss@db"},
		Args: []string{"/app/server.js", "--verbose", "--word=hunter3"},
	})
	want := map[string]string{"hunter2": "(hidden $SK)", "p%40ss": Hidden, "p@ss": Hidden, "pg://app:p%40ss@db": "(hidden $DB)", "hunter3": Hidden}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
