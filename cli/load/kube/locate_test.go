package kube_test

import (
	"fmt"
	"strings"
	"testing"

	"shoal/cli/load/kube"
	"shoal/internal/apierr"
	"shoal/manager/plan/deploy"
)

const locatedManifest = `apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  type: NodePort
  selector: {app: web}
  ports:
    - {name: a, port: 80, nodePort: 30080}
    - {name: b, port: 81, nodePort: 30081}
---
# The application
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  hostAliases: [{ip: 10.0.0.1, hostnames: [db]}]
  containers:
    - name: web
      image: web:1
      workingDir: /web
    - name: proxy
      image: web:1
      workingDir: /proxy
`

func translateLocated(t *testing.T, text string) *kube.Result {
	t.Helper()
	result, err := kube.Translate("shop", []kube.File{{Name: "app.yaml", Text: text}}, kube.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestErrorsOfManagersAreLocatedAtTheirField(t *testing.T) {
	for valid, want := range map[string]string{
		"10.0.0.1": "app.yaml:16: Pod web: spec.hostAliases: ",
		"/web":     "app.yaml:20: Pod web: spec.containers[0].workingDir: ",
		"/proxy":   "app.yaml:23: Pod web: spec.containers[1].workingDir: ",
	} {
		result := translateLocated(t, strings.Replace(locatedManifest, valid, "x", 1))
		if err := result.LocateError(deploy.CheckStack("shop", &result.Spec)); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestPortConflictIsLocatedAtTheService(t *testing.T) {
	var problems apierr.List
	problems.Add("service", "shop_web", apierr.At("EndpointSpec.Ports[30081/tcp]", apierr.Invalid("in use")))
	want := "app.yaml:9: Service web: spec.ports[1]: in use; set another nodePort on the Service"
	if err := translateLocated(t, locatedManifest).LocateError(problems.Err()); err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
