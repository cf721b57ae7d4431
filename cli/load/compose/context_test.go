package compose

import (
	"strings"
	"testing"
)

func TestClusterContext(t *testing.T) {
	for value, want := range map[string]string{
		"production":        "production",
		"${CLUSTER}":        "staging",
		"2024":              "2024",
		"&directory ./app":  "",
		"{dockerfile: app}": "",
	} {
		file := strings.NewReader("x-context: " + value + "\nservices: {web: {image: web}}\n")
		p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: file, Stack: "shop", Env: []string{"CLUSTER=staging"}})
		if err != nil {
			t.Errorf("%s: %v", value, err)
		} else if p.Context != want {
			t.Errorf("%s selects %q", value, p.Context)
		}
	}
}
