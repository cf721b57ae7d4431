package oldclient

import (
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"shoal/api"
	"shoal/api/ingress"
)

// reach returns a field of v, and creates the pointers and the list items on its way.
func reach(v reflect.Value, index []int) reflect.Value {
	switch {
	case len(index) == 0:
		return v
	case v.Kind() == reflect.Struct:
		return reach(v.Field(index[0]), index[1:])
	case v.Kind() == reflect.Pointer:
		setNonZero(v)
		return reach(v.Elem(), index)
	}
	setNonZero(v)
	return reach(v.Index(0), index)
}

func setNonZero(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Struct:
		setNonZero(v.Field(0))
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

func TestEveryTaggedField(t *testing.T) {
	for _, f := range specFields() {
		var before, after specs
		setNonZero(reach(reflect.ValueOf(&before).Elem(), f.Index))
		reach(reflect.ValueOf(&after).Elem(), f.Index)
		from := func(level int) Request {
			return Request{Header: http.Header{api.LevelHeader: {strconv.Itoa(level)}}, Body: &specs{}}
		}
		if dropped := from(f.level-1).droppedField(before, after); dropped == nil || dropped.Path != f.Path {
			t.Errorf("a client of level %d can clear %s", f.level-1, f.Path)
		}
		if from(f.level).droppedField(before, after) != nil || from(1).droppedField(before, before) != nil {
			t.Errorf("%s is refused although its client knows or keeps it", f.Path)
		}
	}
}

// TestEveryTaggedTypeIsCovered fails for a new tag in the API that is neither in specs nor known to be the cluster's own.
func TestEveryTaggedTypeIsCovered(t *testing.T) {
	covered := map[string]bool{}
	for _, f := range specFields() {
		covered[f.Path[strings.LastIndexByte(f.Path, '.')+1:]] = true
	}
	const exempt = "Severity Stack SetSize DataID ScheduleID Check Incomplete Earlier Init Name Login Also Author Commit SameAs AtQuota MissingImages Orphans Generation " +
		"Digest PullRequested PullOnly BaseUpdate " + // in the status of a Git source
		"NoWait Settings Match" // of one operation; compared by their effect on the stack; only changed by a patch
	names, _ := filepath.Glob("../../../../api/*/*.go")
	top, _ := filepath.Glob("../../../../api/*.go")
	tagged := regexp.MustCompile(`(?m)^\t(\w+) .* level:"\d"`)
	found := 0
	for _, name := range append(names, top...) {
		text, _ := os.ReadFile(name)
		for _, match := range tagged.FindAllStringSubmatch(string(text), -1) {
			found++
			if !covered[match[1]] && !slices.Contains(strings.Fields(exempt), match[1]) {
				t.Errorf("%s: an older client may clear %s: add its type to specs", name, match[1])
			}
		}
	}
	if found == 0 {
		t.Error("found no tags")
	}
}

func TestDeliberateChangesPass(t *testing.T) {
	withRoutes := func(routes ...ingress.Route) specs {
		return specs{Service: &api.ServiceSpec{Settings: api.Settings{Routes: routes}}}
	}
	before := withRoutes(ingress.Route{Compress: true, Buffer: true})
	for name, after := range map[string]specs{"all routes are removed": withRoutes(), "the body has a field of that level": withRoutes(ingress.Route{Buffer: true})} {
		if f := (Request{Body: after.Service}).droppedField(before, after); f != nil {
			t.Errorf("%s: refused for %s", name, f.Path)
		}
	}
}
