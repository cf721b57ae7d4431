package compose

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// onPurpose are the fields that differ because Docker ignores a key.
func onPurpose() map[string][]string {
	return map[string][]string{
		"gitea":         {"shop_server: TaskTemplate.Networks"},        // container_name is a name on the network
		"homeassistant": {"shop_homeassistant: TaskTemplate.Networks"}, // network_mode: host
		"mailu":         {"shop_webmail: Driver"},                      // bridge, which Docker refuses later on
		"nextcloud":     {"shop_redis: TaskTemplate.Networks"},         // linked to under another name
	}
}

// testdata/docker has what Docker's own code (docker/cli v28.5.2, package
// cli/compose/convert) makes of the stacks in integration/testdata/compose that
// its older format can read: what `docker stack deploy` sends.
func TestSameAsDocker(t *testing.T) {
	files, err := filepath.Glob("testdata/docker/*.json")
	if err != nil || len(files) < 15 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".json")
		t.Run(name, func(t *testing.T) {
			raw, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var docker struct {
				Services map[string]any `json:"Services"`
				Networks map[string]any `json:"Networks"`
				Secrets  []any          `json:"Secrets"`
			}
			if err := json.Unmarshal(raw, &docker); err != nil {
				t.Fatal(err)
			}
			p, err := Load(t.Context(), Options{Files: []string{"../../../integration/testdata/compose/" + name + ".yaml"}, Stack: "shop"})
			if err != nil {
				t.Fatal(err)
			}
			if len(p.Spec.Services) != len(docker.Services) || len(p.Spec.Networks) != len(docker.Networks) {
				t.Errorf("%d services and %d networks, Docker has %d and %d", len(p.Spec.Services), len(p.Spec.Networks), len(docker.Services), len(docker.Networks))
			}
			var got []string
			tell := func(name string, docker, ours any) {
				for _, field := range differingFields(generic(docker), generic(ours), "") {
					got = append(got, name+": "+field)
				}
			}
			for _, s := range p.Spec.Services {
				tell(s.Name, docker.Services[strings.TrimPrefix(s.Name, "shop_")], s.ServiceSpec)
			}
			for _, n := range p.Spec.Networks {
				tell(n.Name, docker.Networks[n.Name], n.CreateOptions)
			}
			tell("secrets", docker.Secrets, p.Spec.Secrets)
			if diff := cmp.Diff(onPurpose()[name], got); diff != "" {
				t.Errorf("other fields differ from Docker's than should (-want +got):\n%s", diff)
			}
		})
	}
}
