package compose

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// unseen are honoured keys that leave no trace in what Load returns, and why.
func unseen() map[string]string {
	return map[string]string{
		"name":                            "the test names the stack",
		"version":                         "has no meaning",
		"include.[].project_directory":    "is that of the file anyway",
		"services.*.build.isolation":      "has one value that Linux knows",
		"services.*.ports.[].host_ip":     "may only say what holds anyway",
		"services.*.ports.[].mode":        "ingress is what a port has without it, but for the word",
		"services.*.env_file.[].required": "counts for files that are missing",
		"networks.*.driver":               "has one value",
		"networks.*.ipam.driver":          "has one value",
	}
}

// take removes the first value at a path of the specification.
func take(n *yaml.Node, path []string) bool {
	if n.Kind == yaml.SequenceNode && path[0] == "[]" {
		for _, item := range n.Content {
			if take(item, path[1:]) {
				return true
			}
		}
		return false
	}
	if n.Kind != yaml.MappingNode {
		return false
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if path[0] != "*" && n.Content[i].Value != path[0] {
			continue
		}
		if len(path) > 1 {
			if take(n.Content[i+1], path[1:]) {
				return true
			}
			continue
		}
		n.Content = append(n.Content[:i], n.Content[i+2:]...)
		return true
	}
	return false
}

// A key that is honoured makes a difference: without it, another stack comes
// out, or none.
func TestHonouredKeysMakeADifference(t *testing.T) {
	const file = "testdata/spec/full.yaml"
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	dir, err := filepath.Abs(filepath.Dir(file))
	if err != nil {
		t.Fatal(err)
	}
	load := func(content []byte) any {
		p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: bytes.NewReader(content), Dir: dir, Stack: "full", Env: []string{"TOKEN=x"}})
		if err != nil {
			return err.Error()
		}
		p.Warnings = nil
		return generic(p)
	}
	whole := load(raw)
	if text, failed := whole.(string); failed {
		t.Fatal(text)
	}
	for _, key := range supportedKeys() {
		if unseen()[key] != "" {
			continue
		}
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			var root yaml.Node
			if err := yaml.Unmarshal(raw, &root); err != nil {
				t.Fatal(err)
			}
			if !take(root.Content[0], strings.Split(key, ".")) {
				t.Fatalf("it is not in %s: add it", file)
			}
			without, err := yaml.Marshal(&root)
			if err != nil {
				t.Fatal(err)
			}
			if reflect.DeepEqual(load(without), whole) {
				t.Error("it makes no difference, so it is not honoured")
			}
		})
	}
}
