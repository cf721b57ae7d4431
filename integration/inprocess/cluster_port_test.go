package inprocess

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/cli/load/kube"
)

func TestPlanWarnsAboutTheClusterPort(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	file := filepath.Join(t.TempDir(), "compose.yaml")
	if err := os.WriteFile(file, []byte(`services: {web: {image: web, ports: ["2377:80"]}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	project, err := compose.Load(t.Context(), compose.Options{Files: []string{file}, Stack: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	specs := map[string]stackspec.Spec{"compose": project.Spec}
	const manifest = `apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec: {containers: [{name: web, image: web}]}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
`
	for name, rest := range map[string]string{
		"LoadBalancer": "  type: LoadBalancer\n  ports: [{port: 2377, targetPort: 80}]\n",
		"NodePort":     "  type: NodePort\n  ports: [{port: 80, nodePort: 2377}]\n",
	} {
		result, err := kube.Translate("shop", []kube.File{{Name: "web.yaml", Text: manifest + rest}}, kube.Options{})
		if err != nil {
			t.Fatal(err)
		}
		specs[name] = result.Spec
	}
	want := "port 2377/tcp is in use as the cluster management port on " + m.name
	for name, spec := range specs {
		plan := m.deploy("shop", stackspec.Deploy{Spec: spec, Plan: true})
		if got := strings.Join(plan.Warnings, "\n"); !strings.Contains(got, want) {
			t.Errorf("%s: warnings %q lack %q", name, got, want)
		}
	}
}
