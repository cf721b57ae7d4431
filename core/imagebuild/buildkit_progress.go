package imagebuild

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/pkg/jsonmessage"
)

// buildKitLookup matches the request for an image. On Engine 20.10, that of COPY --from is a FROM without a stage.
var buildKitLookup = regexp.MustCompile(`^(?:\[[^\]]*internal\] load metadata for|FROM) (\S+)$`)

// Progress decodes the status messages of one build.
type Progress struct {
	started map[string]bool // by vertex digest
	// lookups are the images that BuildKit has requested.
	lookups         []string
	hasFailedLookup bool
}

// Read returns the Dockerfile steps that start with m, and the output of commands in it.
func (p *Progress) Read(m jsonmessage.JSONMessage) (steps []string, output string) {
	const (
		vertexes, logs        = 1, 3    // of StatusResponse
		digest, name, started = 1, 3, 5 // of Vertex
		text                  = 4       // of VertexLog
	)
	var status []byte
	if m.ID != "moby.buildkit.trace" || m.Aux == nil || json.Unmarshal(*m.Aux, &status) != nil {
		return nil, ""
	}
	if p.started == nil {
		p.started = map[string]bool{}
	}
	for _, v := range message(status).list(vertexes) {
		p.readLookup(v)
		if len(v.raw(started)) > 0 && !p.started[v.text(digest)] && !strings.HasPrefix(v.text(name), "[internal]") {
			p.started[v.text(digest)] = true
			steps = append(steps, v.text(name))
		}
	}
	var printed strings.Builder
	for _, entry := range message(status).list(logs) {
		printed.WriteString(entry.text(text))
	}
	return steps, printed.String()
}

func (p *Progress) readLookup(vertex message) {
	const name, failure = 3, 7
	match := buildKitLookup.FindStringSubmatch(vertex.text(name))
	if match == nil {
		return
	}
	if !slices.Contains(p.lookups, match[1]) {
		p.lookups = append(p.lookups, match[1])
	}
	p.hasFailedLookup = p.hasFailedLookup || vertex.text(failure) != ""
}
