package assemble

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

func TestRoutesAndPoliciesFollowRenames(t *testing.T) {
	const service = `{x-allow: [{service: old}], x-route: ["a.test:80,basic_auth=old", {tls: {secret: old}, basic_auth: old}]}`
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(service), &document); err != nil {
		t.Fatal(err)
	}
	renameReferences(document.Content[0], map[string]renames{services: {"old": "new"}, Secrets: {"old": "new"}})
	got, err := yaml.Marshal(&document)
	if err != nil || strings.Count(string(got), "new") != 4 {
		t.Errorf("got %s, %v", got, err)
	}
}
