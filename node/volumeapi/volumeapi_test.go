package volumeapi

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/docker/docker/api/types/volume"
	"github.com/google/go-cmp/cmp"

	"shoal/api/volumespec"
	"shoal/internal/net/wire"
	"shoal/node/engineproxy"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// fixture is a manager with the claim db, and an engine. It records the writes to both.
type fixture struct {
	membership *engineproxy.Membership
	noLeader   bool
	writes     []string
}

func newFixture() *fixture {
	claim := volumespec.Claim{Name: "db", Class: "local", Access: volumespec.Many, Size: 5, Owner: "7", Labels: map[string]string{"a": "1"}}
	record := func(name, engineName string, driver volumespec.Driver, phase volumespec.Phase) *state.PersistentVolume {
		return &state.PersistentVolume{ID: name + "id", Name: name, Phase: phase, Claimed: name == "db", Location: volumespec.Location{
			ID: name, NodeID: "n1", EngineName: engineName, Storage: volumespec.Storage{Driver: driver},
		}}
	}
	db := record("db", "db-1234", volumespec.Directory, volumespec.Ready)
	view := statetest.View(&state.VolumeClaim{ID: "claimid", Spec: claim}, db, record("plain", "plain", volumespec.Docker, volumespec.Ready),
		record("released", "released", volumespec.Directory, volumespec.Ready), record("trashed", "trashed", volumespec.Docker, volumespec.Trashed))
	status := volumespec.ClaimStatus{ID: "claimid", Claim: claim, Volumes: []volumespec.Volume{{Location: db.Location}}}
	f := &fixture{}
	leader := func(w http.ResponseWriter, r *http.Request) {
		switch ref := strings.TrimPrefix(r.URL.Path, claimsPath); {
		case f.noLeader:
			<-r.Context().Done()
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.Method != http.MethodGet:
			f.record("leader", r)
		case ref == "":
			wire.WriteJSON(w, []volumespec.ClaimStatus{status})
		case ref == "/db" || strings.HasPrefix("/claimid", ref):
			wire.WriteJSON(w, status)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}
	f.membership = &engineproxy.Membership{
		NodeID: "n1", Cluster: http.HandlerFunc(leader), View: func() *state.View { return view },
		NotManager: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
	}
	return f
}

func (f *fixture) record(who string, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	f.writes = append(f.writes, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", who, r.Method, r.URL.RequestURI(), body)))
}

func (f *fixture) Original(w http.ResponseWriter, r *http.Request) { f.ServeHTTP(w, r) }

func (f *fixture) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/volumes/busy":
		w.WriteHeader(http.StatusConflict)
	case r.Method != http.MethodGet:
		f.record("engine", r)
	case r.URL.Path == "/volumes":
		fmt.Fprint(w, `{"Volumes":[{"Name":"plain"},{"Name":"db-1234"}]}`)
	default:
		fmt.Fprint(w, `{"Name":"plain"}`)
	}
}

func (f *fixture) do(request, body string) *httptest.ResponseRecorder {
	mux := http.NewServeMux()
	for pattern, h := range Handlers(f, func() *engineproxy.Membership { return f.membership }) {
		mux.Handle(pattern, h)
	}
	method, target, _ := strings.Cut(request, " ")
	w := httptest.NewRecorder()
	mux.ServeHTTP(w, httptest.NewRequest(method, target, strings.NewReader(body)))
	return w
}

// names returns the volumes of a response, with a star for cluster volumes.
func (f *fixture) names(t *testing.T, target string) string {
	t.Helper()
	var response struct {
		volume.Volume
		Volumes []volume.Volume
	}
	if err := json.Unmarshal(f.do("GET "+target, "").Body.Bytes(), &response); err != nil {
		t.Fatalf("%s: %v", target, err)
	}
	var names []string
	for _, v := range append(response.Volumes, response.Volume) {
		if v.ClusterVolume != nil {
			v.Name += "*"
		}
		names = append(names, v.Name)
	}
	return strings.TrimSpace(strings.Join(names, " "))
}

func TestReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture()
		for _, f.noLeader = range []bool{false, true} {
			for target, want := range map[string]string{
				"/volumes": "plain db*", "/volumes/db": "db*", "/volumes/claimid": "db*", "/volumes/claim": "plain", "/volumes/plain": "plain",
				`/volumes?filters={"label":{"a=1":true}}`: "plain db*", `/volumes?filters={"driver":{"nas":true}}`: "plain", `/volumes?filters={"dangling":{"true":true}}`: "plain",
			} {
				if got := f.names(t, target); got != want {
					t.Errorf("%s (no leader: %v): got %q, want %q", target, f.noLeader, got, want)
				}
			}
		}
		if w := f.do("DELETE /volumes/plain", ""); w.Code != http.StatusNoContent {
			t.Errorf("removing a plain volume without a leader: status %d", w.Code)
		}
	})
}

func TestWrites(t *testing.T) {
	const create = "POST /volumes/create"
	tests := []struct {
		request, body string
		status        int
		writes        []string
	}{
		{create, `{"Name":"x", "Unknown":1}`, 200, []string{`engine POST /volumes/create {"Name":"x", "Unknown":1}`}},
		{create, `not JSON`, 200, []string{`engine POST /volumes/create not JSON`}},
		{
			create, `{"Name":"x","Driver":"nas","ClusterVolumeSpec":{"Group":"g","AccessMode":{"Scope":"multi","Sharing":"all","BlockVolume":{}},"CapacityRange":{"LimitBytes":9},"AccessibilityRequirements":{}}}`,
			201,
			[]string{`leader POST /shoal/v1/volume-claims {"Name":"x","Size":9,"Class":"nas","Access":"many","Group":"g"}`},
		},
		{create, `{"ClusterVolumeSpec":{"AccessMode":{"Scope":"all"}}}`, 400, nil},
		{create, `{"ClusterVolumeSpec":{"Group":1}}`, 400, nil},
		{create, `{"ClusterVolumeSpec":{},"DriverOpts":{"a":"b"}}`, 400, nil},
		{create, `{"ClusterVolumeSpec":{"Secrets":[{}]}}`, 400, nil},
		{create, `{"ClusterVolumeSpec":{"AccessMode":{"MountVolume":{"FsType":"ext4"}}}}`, 400, nil},
		{create, `{"ClusterVolumeSpec":{"CapacityRange":{"RequiredBytes":2,"LimitBytes":1}}}`, 400, nil},
		{
			"PUT /volumes/claimid?version=3", `{"Spec":{"Availability":"drain"}}`, 200,
			[]string{`leader POST /shoal/v1/volume-claims/db?version=3 {"Name":"db","Labels":{"a":"1"},"Size":5,"Class":"local","Access":"many","Owner":"7","Availability":"drain"}`},
		},
		{"PUT /volumes/db", `{"Spec":{}}`, 400, nil},
		{"PUT /volumes/db?version=3", `{}`, 400, nil},
		{"DELETE /volumes/db", "", 204, []string{"leader DELETE /shoal/v1/volumes/db"}},
		{"DELETE /volumes/plain?force=1", "", 204, []string{"engine DELETE /volumes/plain?force=1", "leader DELETE /shoal/v1/volumes/plainid?purge=true"}},
		{"DELETE /volumes/released", "", 204, []string{"engine DELETE /volumes/released"}},
		{"DELETE /volumes/trashed?force=1", "", 204, []string{"engine DELETE /volumes/trashed?force=1"}},
		{"DELETE /volumes/busy", "", 409, nil},
	}
	for _, tt := range tests {
		f := newFixture()
		w := f.do(tt.request, tt.body)
		if diff := cmp.Diff(tt.writes, f.writes); w.Code != tt.status || diff != "" {
			t.Errorf("%s %s: status %d, %s\n%s", tt.request, tt.body, w.Code, w.Body, diff)
		}
	}
}

func TestWorkerUsesItsEngine(t *testing.T) {
	f := newFixture()
	f.membership.Cluster, f.membership.View = nil, nil
	if got := f.names(t, "/volumes"); got != "plain db-1234" {
		t.Errorf("list: %q", got)
	}
	if w := f.do("POST /volumes/create", `{"ClusterVolumeSpec":{}}`); w.Code != http.StatusServiceUnavailable {
		t.Errorf("creating a cluster volume: status %d", w.Code)
	}
	f.do("DELETE /volumes/db", "")
	if diff := cmp.Diff([]string{"engine DELETE /volumes/db"}, f.writes); diff != "" {
		t.Error(diff)
	}
}
