package chart_test

import (
	"fmt"
	"strings"
	"testing"

	"shoal/api/appspec"
	"shoal/cli/load/chart"
	"shoal/cli/load/kube"
)

const authPod = `
---
apiVersion: v1
kind: Pod
metadata: {name: db, labels: {app: db}}
spec: {containers: [{name: db, image: db, envFrom: [{secretRef: {name: auth}}]}]}
`

func authSecret(annotations, data string) string {
	return "\n---\napiVersion: v1\nkind: Secret\nmetadata: {name: auth, annotations: {" + annotations + "}}\nstringData: {" + data + "}\n"
}

// upgradeOf returns the options for a release that has only one stored revision.
func upgradeOf(c *appspec.Content) chart.RenderOptions {
	return chart.RenderOptions{Upgrade: true, Previous: c, Lookup: appspec.Lookup{Manifests: []string{c.Manifest}}}
}

func secretData(c *appspec.Content) string { return string(c.Spec.Secrets[0].Data) }

func clusterWithAuth() (*kube.Cluster, error) {
	return &kube.Cluster{Secrets: []string{"auth.key"}, Configs: []string{"site.a"}, ConfigData: map[string][]byte{"site.a": []byte("b")}}, nil
}

func TestLifecycleOfSecrets(t *testing.T) {
	random := func(annotations string) string { return authSecret(annotations, "key: x{{ randAlpha 12 }}") }
	once := func(text string) string { return `{{ if not (lookup "v1" "Secret" "r" "auth") }}` + text + "{{ end }}" }
	const always = `helm.sh/hook: "pre-install,pre-upgrade"`
	const deleted = always + ", helm.sh/hook-delete-policy: hook-succeeded"
	onlyHook := strings.Replace(authPod, "name: db, labels: {app: db}", "name: job, annotations: {"+always+"}", 1) +
		strings.Replace(authPod, "auth", "other", 1)
	for text, kept := range map[string]bool{
		random("helm.sh/hook: pre-install") + authPod:           true,
		once(random("helm.sh/resource-policy: keep")) + authPod: true,
		once(random(always)) + authPod:                          true,
		once(random(deleted)) + authPod:                         true,
		once(random(deleted)) + onlyHook:                        false,
		random(always) + authPod:                                false,
		random("helm.sh/resource-policy: keep") + authPod:       false,
	} {
		all := files{"templates/a.yaml": text}
		first := render(t, all, set())
		third := render(t, all, upgradeOf(render(t, all, upgradeOf(first))))
		equal(t, text, secretData(third) == secretData(first), kept)
		equal(t, "definitions", strings.Count(third.Manifest, "kind: Secret"), 1)
		equal(t, "mask", appspec.Mask(third.Sensitive...).Replace(secretData(third)), appspec.Hidden)
	}
}

func TestSecretOfTheClusterReplacesAKeptOne(t *testing.T) {
	o := upgradeOf(render(t, files{"templates/a.yaml": authSecret("helm.sh/resource-policy: keep", "key: old") + authPod}, set()))
	o.Cluster = clusterWithAuth
	equal(t, "secrets", len(render(t, files{"templates/a.yaml": authPod}, o).Spec.Secrets), 0)
}

func TestHooksUseTheirCopyOfAnObject(t *testing.T) {
	const hook = "helm.sh/hook: pre-install"
	job := strings.Replace(authPod, "name: db, labels: {app: db}", "name: job, annotations: {"+hook+"}", 1)
	c := render(t, files{"templates/a.yaml": authSecret(hook, "key: early") + authSecret("", "key: late") + authPod + job}, set())
	data := map[string]string{}
	for _, s := range c.Spec.Secrets {
		data[s.Name] = string(s.Data)
	}
	equal(t, "hook", data[c.Hooks[0].Service.TaskTemplate.ContainerSpec.Secrets[0].SecretName], "early")
	equal(t, "service", data[c.Spec.Services[0].TaskTemplate.ContainerSpec.Secrets[0].SecretName], "late")
}

func TestLookupOfExistingObjects(t *testing.T) {
	for action, want := range map[string]string{
		"keys .data": "[key]", "empty .data.key": "false", `(lookup "v1" "ConfigMap" "r" "site").data.a`: "b",
		`kindIs "string" .data.key`: "true", "typeOf .data.key": "string", `keys (lookup "v1" "Secret" "other" "auth").data`: "[key]",
		".data.key | b64dec | len": "absent", ".data.key | trunc 1": "absent",
		".data.key": "absent", ".data.key | b64dec": "absent", "toYaml .": "absent", ".data.key | quote | sha256sum": "absent",
	} {
		notes := `{{ with lookup "v1" "Secret" "r" "auth" }}{{ ` + action + ` }}{{ else }}absent{{ end }}`
		out, err := tryRender(t, files{"templates/a.yaml": authPod, "templates/NOTES.txt": notes}, chart.RenderOptions{Cluster: clusterWithAuth})
		must(t, err)
		equal(t, action, out.Content.Notes, want)
		equal(t, "warning", strings.Contains(fmt.Sprint(out.Warnings), "cannot read"), want == "absent")
	}
}

func TestLookupWarnsOfValuesThatItCannotRead(t *testing.T) {
	// Like Bitnami's helper, this fails an upgrade that does not find the password, even if nothing uses it.
	const managed = `{{ $p := "" }}{{ with $s.data }}{{ $p = b64dec .key }}{{ else }}{{ fail "give the current password" }}{{ end }}`
	try := func(notes string, earlier ...string) (*chart.Rendered, error) {
		all := files{"values.yaml": "port: 1", "templates/a.yaml": authPod}
		all["templates/NOTES.txt"] = `{{ $s := lookup "v1" "Secret" "r" "auth" }}` + notes
		return tryRender(t, all, chart.RenderOptions{Cluster: clusterWithAuth, Upgrade: true, Lookup: appspec.Lookup{Manifests: earlier}})
	}
	for notes, want := range map[string]string{
		managed: "placeholders",
		`{{ deepEqual $s.data (dict "key" "YQ==") }}`: "placeholders",
		"{{ eq .Values.port 1 }}{{ $s.data }}":        "as if lookup had not found it",
	} {
		out, err := try(notes)
		must(t, err)
		contains(t, fmt.Sprint(out.Warnings), "Secret auth", want)
		equal(t, "secret", out.Content.Spec.Services[0].TaskTemplate.ContainerSpec.Secrets[0].SecretName, "auth.key")
	}
	for _, read := range []string{managed, "{{ $s.data }}"} {
		out, err := try(read + "{{ randAlpha 20 }}")
		must(t, err)
		equal(t, "has the constant of the comparison", strings.Contains(out.Content.Notes, "1"), false)
	}
	_, err := try(managed + "{{ sha256sum $p }}")
	fails(t, err, "cannot read their values", "give the current password")
	out, err := try(managed, authSecret("", "key: old"))
	must(t, err)
	contains(t, fmt.Sprint(out.Warnings), "Secret auth of an earlier revision")
}

func TestKeptWorkloadWarnsUnlessItIsAHook(t *testing.T) {
	for hook, want := range map[string]bool{"": true, ", helm.sh/hook: pre-install": false} {
		kept := strings.Replace(authPod, "name: db, labels: {app: db}", "name: b, annotations: {helm.sh/resource-policy: keep"+hook+"}", 1)
		out, err := tryRender(t, files{"templates/a.yaml": authPod + kept}, set())
		must(t, err)
		equal(t, "warning", strings.Contains(fmt.Sprint(out.Warnings), "a release of its own"), want)
	}
}

func TestManifestsGetHelmsNumbersAndRealCapabilities(t *testing.T) {
	for action, want := range map[string]string{
		`printf "%.0f %T" .Values.port .Values.given`: "5432 int64",
		".Values.size":         "1e+07",
		".Values.password":     "12345678",
		"eq .Values.port 5432": "true",
		`.Capabilities.APIVersions.Has "apps/v1/Deployment"`: "true",
		`.Capabilities.APIVersions.Has "policy/v1beta1"`:     "false",
	} {
		all := files{"values.yaml": "{port: 5432, size: 10000000, password: 12345678}", "templates/a.yaml": authPod}
		all["templates/NOTES.txt"] = "{{ " + action + " }}"
		equal(t, action, render(t, all, set("given=1")).Notes, want)
	}
	all := files{"templates/a.yaml": authSecret("", "key: pin-{{ .Values.pin }}") + authPod}
	equal(t, "a number that was an integer", secretData(render(t, all, upgradeOf(render(t, all, set("pin=12345678"))))), "pin-12345678")
}

func TestMasksLeaveNamesReadable(t *testing.T) {
	_, err := tryRender(t, files{
		"values.yaml":      "{password: templates, secretKeys: {admin: password}, tokenSecretKey: token}",
		"templates/a.yaml": `{{ fail "a password or token, not templates" }}`,
	}, set())
	fails(t, err, "app/templates/a.yaml", "a password or token, not (hidden)")
	c := render(t, files{"templates/a.yaml": authSecret("", "db-user: alice, PASSWORD_DB: sesame, database: 'db://a:b@c'") + authPod}, set())
	equal(t, "text", appspec.Mask(c.Sensitive...).Replace("alice sesame db://a:b@c"), "alice (hidden) (hidden)")
}

func TestNotesWithKubectl(t *testing.T) {
	const endpoint = "---\n{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 80, targetPort: 3000}]}}"
	c := render(t, files{"templates/a.yaml": authSecret("", "key: a") + authPod + endpoint, "templates/NOTES.txt": "kubectl get pods"}, set())
	contains(t, c.Notes, "shoal port-forward r_db 8080:3000\n", "shoal app get secret r auth key\n")
}

func TestLoopsAreLimitedAndUnchanged(t *testing.T) {
	const loops = "{{range until 2}}\n {{- .}}{{end}}|{{range until 2 -}} a {{end}}|{{range until 2}} {{.}}{{end}}|" +
		"{{range until 2}} {{- /**/}} b{{end}}"
	equal(t, "output", render(t, files{"templates/a.yaml": webService, "templates/NOTES.txt": loops}, set()).Notes, "01|a a | 0 1| b b")
	_, err := tryRender(t, files{"templates/a.yaml": `{{ $x := repeat 1000000 "x" }}{{ range until 1000 }}{{ $x }}{{ end }}`}, set())
	fails(t, err, "MiB of memory")
}

func TestTemplatePrintsWhatAnInstallRefuses(t *testing.T) {
	all := files{"crds/a.yaml": "kind: CustomResourceDefinition", "templates/a.yaml": authPod + authSecret("helm.sh/hook: test", "")}
	_, err := tryRender(t, all, set())
	fails(t, err, "app/crds/a.yaml", "--skip-crds")
	render(t, all, chart.RenderOptions{SkipCRDs: true})

	all["templates/b.yaml"] = "apiVersion: a/v1\nkind: Widget\nfor: {{ .Capabilities.KubeVersion.Minor }}"
	all["Chart.yaml"] = metadata("app", "") + "kubeVersion: '>1.20.0'"
	c, o := load(t, write(t, all)), chart.RenderOptions{Release: "r", KubeVersion: "1.16.0"}
	text, warnings, err := chart.Template(t.Context(), c, chart.TemplateOptions{RenderOptions: o, IncludeCRDs: true, SkipTests: true})
	must(t, err)
	contains(t, text, "CustomResourceDefinition", "kind: Pod", "for: 16")
	equal(t, "has the test", strings.Contains(text, "kind: Secret"), false)
	contains(t, fmt.Sprint(warnings), "--skip-crds", "--ignore-kind Widget", "kubeVersion is >1.20.0")
	_, err = chart.Lint(t.Context(), c, o)
	must(t, err)
}
