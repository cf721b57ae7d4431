package kube

import (
	"fmt"
	"strings"
	"testing"
)

const database = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {template: {metadata: {labels: {app: db}},
  spec: {containers: [{name: db, image: db, ports: [{name: sql, containerPort: 5432}]}]}}}}
---
`

func TestNetworkPolicies(t *testing.T) {
	const inNamespace = "ingress: [{from: [{namespaceSelector: {matchLabels: {%s: mon}}}]}]"
	const expressions = "[{key: a, operator: NotIn, values: [c, b]}, {key: d, operator: DoesNotExist}]"
	for _, test := range []struct{ spec, ingress, egress string }{
		{"podSelector: {}", "[]", ""},
		{"podSelector: {matchLabels: {app: web}}", "", ""},
		{"ingress: [{}]", "[all]", ""},
		{"policyTypes: [Egress], ingress: [{}]", "", "[]"},
		{"policyTypes: [Ingress], egress: [{}]", "[]", ""},
		{"ingress: [{ports: [{port: sql}, {protocol: UDP}, {port: 80, endPort: 90}]}]", "[port=5432/tcp,port=1-65535/udp,port=80-90/tcp]", ""},
		{"ingress: [{ports: [{port: other}, {port: sql, protocol: UDP}]}]", "[]", ""},
		{"ingress: [{from: [{podSelector: {}}, {namespaceSelector: {}}]}]", "[stack=self stack=*]", ""},
		{"ingress: [{from: [{namespaceSelector: {}, podSelector: {matchExpressions: " + expressions + "}}]}]", "[stack=*,label=a!=b|c,label=!d]", ""},
		{fmt.Sprintf(inNamespace, "kubernetes.io/metadata.name"), "[stack=*,label=com.docker.stack.namespace=mon]", ""},
		{fmt.Sprintf(inNamespace, "team"), "[]", ""},
		{"egress: [{to: [{ipBlock: {cidr: 0.0.0.0/0, except: [10.0.0.0/8]}}]}]", "[]", "[subnet=0.0.0.0/0,except=10.0.0.0/8]"},
		{"egress: [{to: [{podSelector: {}}], ports: [{port: sql}]}]", "[]", "[service=DB,port=5432/tcp]"},
	} {
		text := database + "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: x}, spec: {" + test.spec + "}}"
		s := mustTranslate(t, text, Options{}).Spec.Services[0]
		policy := valueOf(s.NetworkPolicy)
		var ingress, egress string
		if policy.Ingress.Restricted {
			ingress = fmt.Sprint(policy.Ingress.Allow)
		}
		if policy.Egress.Restricted {
			egress = strings.ReplaceAll(fmt.Sprint(policy.Egress.Allow), s.Name, "DB")
		}
		if ingress != test.ingress || egress != test.egress {
			t.Errorf("%s: ingress %s, egress %s", test.spec, ingress, egress)
		}
	}
}

func TestKindsOfServices(t *testing.T) {
	for spec, want := range map[string]string{
		"type: ExternalName, externalName: db.example.com":     "ExternalName:db.example.com",
		"selector: {statefulset.kubernetes.io/pod-name: db-1}": "Hostname:db-1",
		"selector: {statefulset.kubernetes.io/pod-name: x-1}":  "endpoints []",
		"selector: {apps.kubernetes.io/pod-index: '0'}":        "Hostname:db-0",
		"selector: {app: db}, sessionAffinity: ClientIP":       "SessionAffinity:true",
	} {
		text := database + "{apiVersion: v1, kind: Service, metadata: {name: x}, spec: {" + spec + "}}"
		got := fmt.Sprintf("endpoints %+v", mustTranslate(t, text, Options{}).Spec.Services[0].Endpoints)
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s", spec, got)
		}
	}
}
