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

func TestRouteOptionsFollowRenames(t *testing.T) {
	renamed := map[string]renames{services: {"old": "service"}, Secrets: {"old": "secret"}, Configs: {"old": "config"}, routeOptions: {"old": "shared"}}
	for route, want := range map[string]string{
		`{use: old, client_ca: old, forward_auth: {service: old}, error_pages: old}`: `{use: shared, client_ca: secret, forward_auth: {service: service}, error_pages: config}`,
		`{use: [old, other], forward_auth: "old:80/old", error_pages: {5xx: old}}`:   `{use: [shared, other], forward_auth: "service:80/old", error_pages: {5xx: config}}`,
		`a.test:80,use=old,forward_auth=old`:                                         `host=a.test,port=80,forward_auth=service,use=shared`,
		`client_ca=old`:                                                              `client_ca=secret`,
	} {
		var document yaml.Node
		if err := yaml.Unmarshal([]byte(route), &document); err != nil {
			t.Fatal(err)
		}
		renameInRoute(document.Content[0], renamed)
		got, err := yaml.Marshal(&document)
		if err != nil || strings.Join(strings.Fields(string(got)), " ") != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}
