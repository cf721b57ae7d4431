package rbac

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"shoal/api/access"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func dump(t *testing.T, v *state.View) string {
	t.Helper()
	var text bytes.Buffer
	if err := v.WriteSnapshot(&text); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestViewHidesOtherStacks(t *testing.T) {
	password := volumespec.Storage{Options: map[string]string{"password": "bank"}}
	bank := spec(t, `{"Name":"bank_web","Labels":{"`+stackspec.Label+`":"bank"}}`)
	v := with(t, fixture(t), slices.Concat(putService(bank, 1), putService(spec(t, "{}"), 1), []state.Change{
		state.Put(&state.Task{ID: "t1", ServiceID: "bank_web", Revision: 1}),
		state.Put(&state.Task{ID: "t2", ServiceID: "shop_web", Revision: 1}),
		state.Put(&state.JobRun{ID: "r1", ServiceID: "bank_web"}),
		state.Put(&state.PersistentVolume{ID: "p1", Name: "bank_data"}),
		state.Put(&state.VolumeClass{Spec: volumespec.Class{Name: "nas", Storage: password}}),
		state.Put(&state.PersistentVolume{ID: "p2", Name: "shop_data", Location: volumespec.Location{Storage: password}}),
		state.Put(&state.Audit{ID: "a1", Who: "bank"}),
		state.Put(&state.Credential{ID: "bank"}),
	})...)
	filtered := View(v, deployer())
	if text := dump(t, filtered); strings.Contains(text, "bank") || strings.Contains(text, "shop_admin") {
		t.Errorf("another stack is visible:\n%s", text)
	}
	if names := filtered.StackNames(); !slices.Equal(names, []string{"shop"}) || filtered.Task("t2") == nil || filtered.ServiceByName("bank_web") != nil {
		t.Errorf("lookups ignore the scope: stacks %v", names)
	}
	if View(v, deployer("network:bank_*")).NetworkByName("bank_net") == nil {
		t.Error("a granted network is hidden")
	}
	if v.Task("t1") == nil {
		t.Error("filtering changed the whole view")
	}
}

func TestViewersSeeNoValues(t *testing.T) {
	const own = `"Env":["A=hunter2"],"Mounts":[{"VolumeOptions":{"DriverConfig":{"Options":{"o":"password=hunter2"}}}}]`
	const options = `"Env":[{"Name":"B","Value":"hunter2"}],"PostStart":[{"Env":["C=hunter2"]}],"PreStop":[{"Env":["D=hunter2"]}],` +
		`"Probes":{"Liveness":{"HTTP":{"Headers":[{"Name":"Authorization","Value":"hunter2"}]}}}`
	const further = `[{"Spec":{` + own + `},` + options + `}]`
	const text = `{"TaskTemplate":{"ContainerSpec":{` + own + `},"LogDriver":{"Options":{"token":"hunter2"}}},"Run":{` + options + `,"Sidecars":` + further + `,"InitContainers":` + further + `}}`
	first, second := spec(t, text), spec(t, strings.ReplaceAll(text, "A=hunter2", "A=hunter22"))
	changes := putService(second, 2)
	service, _ := changes[0].Object().(*state.Service)
	service.PreviousSpec = &first.ServiceSpec
	v := with(t, with(t, fixture(t), putService(first, 1)...), append(changes,
		state.Put(&state.ReleaseContent{Release: "shop", Content: appspec.Content{Notes: "hunter2"}}),
		state.Put(&state.StackRevision{Stack: "shop", Number: 1, Spec: stackspec.Spec{Services: []stackspec.Service{first}}}))...)
	before := dump(t, v)

	filtered := View(v, &access.Rights{Role: access.Viewer})
	if got := dump(t, filtered); strings.Contains(got, "hunter2") || strings.Contains(got, base64.StdEncoding.EncodeToString([]byte("hunter2"))) || !strings.Contains(got, "A="+appspec.Hidden) {
		t.Errorf("a viewer sees:\n%s", got)
	}
	current := &filtered.Service("shop_web").Spec
	if state.CompareSpecs(&filtered.Revision("shop_web", 1).Spec, current) != state.Differs || !state.SameJSON(&filtered.Revision("shop_web", 2).Spec, current) {
		t.Error("redaction changes which tasks are up to date")
	}
	if filtered.Service("shop_web") != filtered.ServiceByName("shop_web") {
		t.Error("one service has two copies")
	}
	if dump(t, v) != before {
		t.Error("redaction changed stored objects")
	}
}
