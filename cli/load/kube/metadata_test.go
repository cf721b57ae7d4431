package kube

import (
	"fmt"
	"strings"
	"testing"
)

func TestIgnoredMetadataIsReported(t *testing.T) {
	const file = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: d, %s}, spec: {selector: {matchLabels: {app: d}},
  template: {metadata: {labels: {app: d}, %s}, spec: {containers: [{name: c, image: i}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: d, %s}, spec: {selector: {app: d}, ports: [{port: 80}]}}`
	const route = "annotations: {shoal.route: 'a.test:80'}"
	for _, c := range []struct{ workload, pod, service, want string }{
		{pod: route, want: `spec.template.metadata.annotations: "shoal.route" is ignored; move it to metadata.annotations of the workload`},
		{service: route, want: `Service d: metadata.annotations: "shoal.route" is ignored`},
		{workload: "annotations: {shoal.io/canary: '10'}", want: `did you mean "shoal.canary"?`},
		{workload: "annotations: {helm.sh/hooks: pre-install}", want: `did you mean the annotation "helm.sh/hook"?`},
		{workload: "labels: {helm.sh/resource-policy: keep}", want: "move it to the annotations of the object itself"},
		{pod: "annotations: {helm.sh/hook: pre-install}", want: "move it to the annotations of the object itself"},
		{service: "annotations: {nginx.ingress.kubernetes.io/auth-type: basic}", want: "move it to the annotations of the Ingress"},
		{workload: route, pod: route, service: route},
	} {
		got := mustTranslate(t, fmt.Sprintf(file, c.workload, c.pod, c.service), Options{}).Warnings
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%+v: warnings %q", c, got)
		}
	}
}
