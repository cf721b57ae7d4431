package compose

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

// FuzzLoad: whatever a file says, Load ends soon with a stack or with a message
// that has a line, and a stack can be written and read again.
func FuzzLoad(f *testing.F) {
	for _, b := range badFiles(f) {
		f.Add([]byte(b.files["compose.yaml"]))
	}
	for _, text := range []string{
		"services: {a: {image: 'a:1', ports: ['80:80/udp'], volumes: ['v:/v', '/x:/x:ro'], deploy: {mode: global}}}\nvolumes: {v: }\n",
		"services: {a: {image: a, command: 'echo $$HOME ${A:-b}', healthcheck: {test: x}, secrets: [s]}}\nsecrets: {s: {external: true}}\n",
		"x-a: &a {image: a}\nservices: {a: {<<: *a, networks: {n: {aliases: [x]}}}, b: {extends: a, depends_on: [a]}}\nnetworks: {n: {name: m}}\n",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		if strings.Contains(string(file), "/proc") || len(file) > 64<<10 {
			t.Skip() // files that differ from one moment to the next
		}
		start := time.Now()
		p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: bytes.NewReader(file), Dir: "testdata/spec", Stack: "s"})
		if took := time.Since(start); took > patience {
			t.Errorf("took %v", took)
		}
		if err != nil {
			if strings.TrimSpace(err.Error()) == "" || strings.Contains(err.Error(), "runtime error") {
				t.Errorf("no message: %q", err)
			}
			return
		}
		p.Spec.Secrets = nil
		p.Spec.GeneratedSecrets = nil
		roundTrip(t, "s", p.Spec)
	})
}
