package kube

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/manager/plan/deploy"
)

func TestRoleBindings(t *testing.T) {
	const rbac, noToken = "rbac.authorization.k8s.io/v1", "automountServiceAccountToken: false"
	role := func(verbs string) string { return manifest(rbac, "Role", "rules: [{verbs: ["+verbs+"]}]") }
	account := manifest("v1", "ServiceAccount", noToken) + role("list")
	for text, refused := range map[string]bool{
		pod("", ""):                                false,
		pod("", "") + role("get"):                  false,
		pod("", "") + role("get, watch"):           true,
		pod(noToken, "") + role("list"):            false,
		pod("serviceAccountName: x", "") + account: false,

		pod("serviceAccountName: x, automountServiceAccountToken: true", "") + account: true,
	} {
		_, err := translate(text+manifest(rbac, "RoleBinding", "roleRef: {kind: Role, name: x}"), Options{})
		if (err != nil) != refused {
			t.Errorf("%sgot %v", text, err)
		}
	}
}

func TestHarmlessWarningsShareALine(t *testing.T) {
	workload := pod("serviceAccountName: x, enableServiceLinks: true", "resources: {limits: {ephemeral-storage: 1Gi}}")
	r := mustTranslate(t, workload+manifest("v1", "ServiceAccount", ""), Options{Chart: true})
	if len(r.Warnings) != 1 || !strings.HasSuffix(r.Warnings[0], "ServiceAccount, enableServiceLinks, ephemeral-storage, serviceAccountName") {
		t.Errorf("got %q", r.Warnings)
	}
}

func TestKeysThatDifferInCase(t *testing.T) {
	r := mustTranslate(t, pod("", "envFrom: [{secretRef: {name: x}}]")+manifest("v1", "Secret", "stringData: {proxy: a, PROXY: b}"), Options{})
	if err := deploy.CheckStack("s", &r.Spec); err != nil || len(r.Spec.Secrets) != 2 {
		t.Errorf("%d secrets, %v", len(r.Spec.Secrets), err)
	}
}

func TestKeptClaimStaysWhileItIsUsed(t *testing.T) {
	o := Options{Chart: true, Upgrade: true, Earlier: []string{`{apiVersion: v1, kind: PersistentVolumeClaim,
  metadata: {name: x, annotations: {helm.sh/resource-policy: keep}}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`}}
	user := pod("volumes: [{name: v, persistentVolumeClaim: {claimName: x}}]", "volumeMounts: [{name: v, mountPath: /v}]")
	for text, want := range map[string]int{user: 1, pod("", ""): 0} {
		if got := mustTranslate(t, text, o).Spec.Claims; len(got) != want {
			t.Errorf("%sgot %v", text, got)
		}
	}
}

func TestSizeLimits(t *testing.T) {
	_, err := translate(pod("", "args: [&a "+strings.Repeat("x", 100_000)+strings.Repeat(", *a", 100)+"]"), Options{})
	if !strings.Contains(fmt.Sprint(err), "8 MiB after expanding") {
		t.Errorf("aliases: got %v", err)
	}
	half := pod("", "args: [&a "+strings.Repeat("x", 100_000)+strings.Repeat(", *a", 50)+"]")
	if _, err := Translate("s", []File{{"a.yaml", half}, {"b.yaml", half}}, Options{}); !strings.Contains(fmt.Sprint(err), "8 MiB after expanding") {
		t.Errorf("aliases in two files: got %.300v", err)
	}
	flow := "{kind: Pod, a: [&a " + strings.Repeat("x", 500_000) + strings.Repeat(", *a", 4000) + "]}"
	if IsManifest(flow) {
		t.Error("a document in flow style was expanded beyond the limit")
	}
	name := filepath.Join(t.TempDir(), "a.yaml")
	if err := os.WriteFile(name, []byte("kind: Pod\n#"+strings.Repeat("x", maxInputBytes)), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read([]string{name}, nil); !strings.Contains(fmt.Sprint(err), "more than 8 MiB") {
		t.Errorf("a large file: got %v", err)
	}
}
