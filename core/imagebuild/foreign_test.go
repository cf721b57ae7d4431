package imagebuild

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/build"
	"github.com/docker/docker/client"

	"shoal/api/imagespec"
)

// vertexMessage is how BuildKit reports a step.
func vertexMessage(name string) string {
	const vertexes, vertexName = 1, 3
	status, _ := json.Marshal([]byte(message{}.withBytes(vertexes, message{}.withString(vertexName, name))))
	return fmt.Sprintf(`{"id":"moby.buildkit.trace","aux":%s}`, status)
}

func TestOnbuildReadsNoImageOfAnotherStack(t *testing.T) {
	const triggers = `{"stream":"# Executing 1 build trigger\n"}`
	bank := []imagespec.StackImage{{ID: "sha256:" + strings.Repeat("a", 64), Names: []string{"bank-web:latest"}}}
	for name, c := range map[string]struct {
		output  string
		foreign []imagespec.StackImage
		want    string
	}{
		"by its name":               {vertexMessage("[internal] load metadata for docker.io/library/bank-web:latest"), bank, "grant image:bank-web"},
		"by its ID":                 {vertexMessage("[linux/amd64 internal] load metadata for docker.io/library/" + bank[0].ID), bank, "grant image:bank-web"},
		"a public image":            {vertexMessage("[internal] load metadata for docker.io/library/os:latest"), bank, ""},
		"its owner":                 {vertexMessage("[internal] load metadata for docker.io/library/bank-web:latest"), nil, ""},
		"the classic builder":       {triggers, bank, "use BuildKit"},
		"the classic builder, free": {triggers, nil, ""},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, c.output, `{"aux":{"ID":"sha256:1"}}`)
			if c.want != "" { // the build goes on until its client leaves
				_ = http.NewResponseController(w).Flush()
				<-r.Context().Done()
			}
		}))
		defer server.Close()
		api, err := client.NewClientWithOpts(client.WithHost("tcp://" + server.Listener.Addr().String()))
		if err != nil {
			t.Fatal(err)
		}
		j := &job{Client: api, Foreign: c.foreign, Step: func(string) {}}
		err = j.send(t.Context(), nil, build.ImageBuildOptions{})
		_, hasFailed := errors.AsType[*imagespec.BuildFailure](err)
		if hasFailed != (c.want != "") || (err != nil) != hasFailed || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
