package api_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/manager/api"
)

func TestDockerRoutesIgnoreUnknownFields(t *testing.T) {
	h := badCluster(t)
	const task = `"TaskTemplate":{"ContainerSpec":{"Image":"web:1"},"Resources":{"MemorySwappiness":null}}`
	v := h.store.View()
	for _, c := range []struct{ path, body, warning string }{
		{"/services/create", `{"Name":"a",` + task + `}`, ""},
		{"/services/create", `{"Name":"b","Replicas":3,` + task + `}`, "Replicas"},
		{"/services/web/update?version=" + h.service("web").Version.String(), `{"Name":"web","version":7,` + task + `}`, "version"},
		{"/networks/create", `{"Name":"x","Driver":"overlay","Colour":"red"}`, "Colour"},
		{"/nodes/w1/update?version=" + v.Node("w1").Version.String(), `{"Role":"worker","Availability":"drain","Id":"w1"}`, ""},
		{"/swarm/update?version=" + v.Cluster().Version.String(), `{"Name":"default","version":7}`, ""},
		{"/secrets/create", `{"Name":"s","Data":"eA==","version":7}`, ""},
		{"/configs/create", `{"Name":"c","Data":"eA==","Driver":{"Name":"vault"}}`, ""},
	} {
		status, text := h.call(http.MethodPost, c.path, c.body)
		if status > http.StatusCreated || strings.Contains(text, "was ignored") != (c.warning != "") || !strings.Contains(text, c.warning) {
			t.Errorf("%s %s: %d %s; want success with warning %q", c.path, c.body, status, text, c.warning)
		}
	}
}

func specWarnings(body string) []string {
	w := httptest.NewRecorder()
	api.WarnUnknownFields(w, []byte(body), &swarm.ServiceSpec{})
	return w.Header().Values("X-Shoal-Warning")
}

func TestUnknownFieldWarnings(t *testing.T) {
	for body, want := range map[string][]string{
		`{"name":"x","LABELS":{"any":"key"}}`:                     nil,
		`{"a":null,"b":"","c":0,"d":false,"e":[],"f":{"g":null}}`: nil,
		`{"auth":{"password":"secret"}}`:                          {`unknown field "auth" was ignored`},
		`{"Annotations":{"Name":"x"}}`:                            {`unknown field "Annotations" was ignored`},
		`{"a\r\nb":1}`:                                            {`unknown field "a\r\nb" was ignored`},
		`{"EndpointSpec":{"Ports":[{"$$key":1},{"$$key":2}]}}`:    {`unknown field "EndpointSpec.Ports.$$key" was ignored`},
	} {
		if got := specWarnings(body); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func TestUnknownFieldWarningsAreBounded(t *testing.T) {
	fields := make([]string, 100)
	for i := range fields {
		fields[i] = fmt.Sprintf(`"%01000d":1`, i)
	}
	got := strings.Join(specWarnings("{"+strings.Join(fields, ",")+"}"), "\n")
	if len(got) > 4096 || !strings.HasSuffix(got, "90 more unknown fields were ignored") {
		t.Errorf("%d bytes of warnings: %s", len(got), got)
	}
}
