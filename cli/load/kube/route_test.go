package kube

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"shoal/api/ingress"
)

func routedPod(annotations string) string {
	return `
{apiVersion: v1, kind: Pod, metadata: {name: p, labels: {app: p}}, spec: {containers: [{name: c, image: i}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: p}, spec: {selector: {app: p}, ports: [{port: 80}]}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: p, annotations: {` + annotations + `}}
spec: {tls: [{secretName: x}], rules: [{host: a.test}], defaultBackend: {service: {name: p, port: {number: 80}}}}
---
`
}

// servedRoutes leaves out those that refuse their requests.
func servedRoutes(routes []ingress.Route) (served []ingress.Route) {
	for _, r := range routes {
		if r.Respond == 0 {
			served = append(served, r)
		}
	}
	return served
}

func TestRouteSecrets(t *testing.T) {
	public, key, errKey := ed25519.GenerateKey(rand.Reader)
	cert, errCert := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, key)
	der, errDER := x509.MarshalPKCS8PrivateKey(key)
	hash, errHash := bcrypt.GenerateFromPassword([]byte("p"), bcrypt.MinCost)
	if err := errors.Join(errKey, errCert, errDER, errHash); err != nil {
		t.Fatal(err)
	}
	secret := manifest("v1", "Secret", fmt.Sprintf("stringData: {auth: 'u:%s', tls.crt: %q, tls.key: %q}", hash,
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	text := routedPod(nginxPrefix + "auth-type: basic, " + nginxPrefix + "auth-secret: x")
	existing := []string{"x.tls.crt", "x.tls.key", "x.auth"}
	o := Options{Cluster: func() (*Cluster, error) { return &Cluster{Secrets: existing}, nil }}
	for text, want := range map[string][]string{text: existing, text + secret: {"s_x.tls.crt", "s_x.tls.key", "s_x.auth"}} {
		r := mustTranslate(t, text, o)
		if routes := r.Spec.Services[0].Routes; len(routes) != 1 || !slices.Equal(routes[0].Secrets(), want) || len(r.Warnings) > 0 {
			t.Errorf("got %v and %q, want the secrets %q", routes, r.Warnings, want)
		}
	}
	o.Cluster = func() (*Cluster, error) { return nil, errors.New("forbidden") }
	for _, text := range []string{text, text + manifest("v1", "Secret", "stringData: {auth: 'u:$apr1$x'}")} {
		if spec := mustTranslate(t, text, o).Spec; servedRoutes(spec.Services[0].Routes) != nil || spec.Secrets != nil {
			t.Errorf("got %v without a usable password", spec.Services[0].Routes)
		}
	}
}

func TestAnnotationsThatRestrictAccess(t *testing.T) {
	for annotation, want := range map[string]int{
		nginxPrefix + "auth-tls-secret: x": 0, nginxPrefix + "auth-url: x": 0, nginxPrefix + "auth-type: digest": 0, nginxPrefix + "server-snippet: x": 0,
		nginxPrefix + "whitelist-source-range: x": 0, nginxPrefix + "denylist-source-range: x": 0, nginxPrefix + "canary: 'true'": 0,
		nginxPrefix + "configuration-snippet: 'deny all; # cors'": 0, nginxPrefix + "backend-protocol: FCGI": 0,
		"traefik.ingress.kubernetes.io/router.middlewares: x": 0, "alb.ingress.kubernetes.io/scheme: internal": 0,
		"traefik.ingress.kubernetes.io/router.entrypoints: websecure": 1, nginxPrefix + "cors-allow-origin: x": 1,
		"author: x": 1, "helm.sh/resource-policy: keep": 1,
	} {
		r := mustTranslate(t, routedPod(annotation), Options{})
		refusal := "get the status 403"
		if strings.Contains(annotation, "canary") { // the main Ingress has the same match
			refusal = "no route"
		}
		isRefused := strings.Contains(fmt.Sprint(r.Warnings), refusal)
		if routes := servedRoutes(r.Spec.Services[0].Routes); len(routes) != want || isRefused != (want == 0) {
			t.Errorf("%s: got %v and %q, want %d routes", annotation, routes, r.Warnings, want)
		}
	}
}

func TestAnnotationValuesOfIngressNginx(t *testing.T) {
	const auto = nginxPrefix + "backend-protocol: AUTO_HTTP"
	withoutTLS := func(text string) string { return strings.Replace(text, "tls: [{secretName: x}], ", "", 1) }
	for text, want := range map[string]string{
		routedPod(auto):             "[host=a.test,port=80,protocol=https,tls=internal]",
		withoutTLS(routedPod(auto)): "[host=a.test,port=80,tls=off]",
		routedPod(auto + ", " + nginxPrefix + "ssl-redirect: 'false'"):    "[]",
		routedPod(nginxPrefix + "canary: 'True'"):                         "[]",
		routedPod(nginxPrefix + "ssl-redirect: 'False'"):                  "[host=a.test,port=80,tls=internal,allow_http=true]",
		withoutTLS(routedPod(nginxPrefix + "force-ssl-redirect: 'True'")): "[host=a.test,port=80,tls=internal]",
	} {
		routes := servedRoutes(mustTranslate(t, text, Options{}).Spec.Services[0].Routes)
		if got := strings.ReplaceAll(fmt.Sprint(routes), ",optional=true", ""); got != want {
			t.Errorf("got %s, want %s for%s", got, want, text)
		}
	}
}

func TestPrivateListenersAndClassesStayClosed(t *testing.T) {
	const public, admin = "{name: web, protocol: HTTP, port: 80}", "{name: admin, protocol: HTTPS, port: 9443}"
	attached := func(class, listeners, section string) string {
		const version = "gateway.networking.k8s.io/v1"
		return "---\n" + manifest(version, "Gateway", "spec: {gatewayClassName: "+class+", listeners: ["+listeners+"]}") +
			manifest(version, "HTTPRoute", "spec: {parentRefs: [{name: x"+section+"}], hostnames: [a.test], rules: [{backendRefs: [{name: p, port: 80}]}]}")
	}
	ofClass := func(class, annotations string) string {
		return strings.Replace(ingressWith("i", annotations, "/", "Prefix"), "spec: {", "spec: {ingressClassName: "+class+", ", 1)
	}
	const served, refused = "[host=a.test]", "[host=a.test,respond=403]"
	for _, c := range []struct{ text, want, warning string }{
		{attached("any", public+","+admin, ", sectionName: admin"), refused, "port 9443 of its Gateway may not be public"},
		{attached("any", public+","+admin, ""), served, ""},
		{attached("any", admin, ""), served, "instead of port 9443"},
		{attached("envoy-internal", public, ""), refused, "may not be public"},
		{ofClass("nginx", ""), served, "[]"},
		{ofClass("office", ""), refused, `its class "office" may not be public`},
		{ofClass("office", "~allowlist-source-range: 0.0.0.0/0"), "[host=a.test,allow=0.0.0.0/0]", ""},
		{ofClass("nginx-internal", ""), refused, "allowlist-source-range"},
		{ofClass("nginx-internal", "~allowlist-source-range: 10.0.0.0/8"), "[host=a.test,allow=10.0.0.0/8]", ""},
		{ingressWith("i", "kubernetes.io/ingress.class: private", "/", "Prefix"), refused, "may not be public"},
	} {
		r := mustTranslate(t, routedService+c.text, Options{})
		if got := shortRoutes(r.Spec.Services[0].Routes); got != c.want || !strings.Contains(fmt.Sprint(r.Warnings), c.warning) {
			t.Errorf("%s:\n got %s and %q\nwant %s and %q", c.text, got, r.Warnings, c.want, c.warning)
		}
	}
}

func TestTLSAppliesToTheWholeHost(t *testing.T) {
	second := manifest("networking.k8s.io/v1", "Ingress",
		"spec: {rules: [{host: a.test, http: {paths: [{path: /x, backend: {service: {name: p, port: {number: 80}}}}]}}]}")
	got := fmt.Sprint(mustTranslate(t, routedPod("")+second, Options{}).Spec.Services[0].Routes)
	if strings.Count(got, "tls=internal") != 2 {
		t.Errorf("got %s", got)
	}
}

const routedService = `
{apiVersion: v1, kind: Pod, metadata: {name: p, labels: {app: p}}, spec: {containers: [{name: c, image: i}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: p}, spec: {selector: {app: p}, ports: [{port: 80}]}}
`

func ingressWith(name, annotations, path, pathType string) string {
	return fmt.Sprintf(`---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %s, annotations: {%s}}, spec: {rules: [{host: a.test,
  http: {paths: [{path: %q, pathType: %s, backend: {service: {name: p, port: {number: 80}}}}]}}]}}
`, name, strings.ReplaceAll(annotations, "~", nginxPrefix), path, pathType)
}

func shortRoutes(routes []ingress.Route) string {
	return strings.NewReplacer(",optional=true", "", ",tls=off", "", ",port=80", "").Replace(fmt.Sprint(routes))
}

func TestIngressMatchesAsIngressNginx(t *testing.T) {
	const office, specific = "~whitelist-source-range: 10.0.0.0/8", "ImplementationSpecific"
	for _, c := range []struct{ annotations, path, pathType, want string }{
		{office, "/admin", specific, "path=/admin,string_prefix=true,allow=10.0.0.0/8"},
		{office, "/admin", "Prefix", "path=/admin,allow=10.0.0.0/8"},
		{"~use-regex: 'true'", "/admin", "Prefix", "path=/admin,string_prefix=true,ignore_case=true,priority=6"},
		{"~use-regex: 'true'", "/a$", specific, "path=/a,exact=true,ignore_case=true,priority=3"},
		{"~rewrite-target: /$1", "/a/(.*)", specific, "path=/a/,string_prefix=true,ignore_case=true,priority=7,rewrite=/"},
		{"~rewrite-target: /b$1x", "/a(.*)", specific, "path=/a,string_prefix=true,ignore_case=true,priority=6,rewrite_pattern=(?i)^/a(.*).* /b${1}x"},
		{"~use-regex: 'true'", "/admins?/[0-9]+", specific, "path=/admin,string_prefix=true,ignore_case=true,priority=15,respond=403"},
		{"~limit-rps: '2'", "/", "Prefix", "rate_limit=2/s,burst=10,rate_group=i"},
		{"~permanent-redirect: 'https://b.test$request_uri'", "/", "Prefix", "redirect_pattern=^https?://[^/]*(.*) https://b.test${1} 301"},
		{
			"~auth-url: 'http://p.ns.svc.cluster.local/auth', ~auth-signin: 'https://$host/start?rd=$escaped_request_uri', ~auth-response-headers: a",
			"/", "Prefix", "forward_auth=s_p:80/auth,forward_auth_header=A,forward_auth_signin=/start",
		},
		{
			"~enable-cors: 'true', ~cors-allow-methods: PUT, ~cors-allow-headers: A, ~cors-max-age: '1'",
			"/", "Prefix", "cors_origin=*,cors_method=PUT,cors_header=A,cors_max_age=1s",
		},
	} {
		routes := mustTranslate(t, routedService+ingressWith("i", c.annotations, c.path, c.pathType), Options{}).Spec.Services[0].Routes
		if got := shortRoutes(routes); got != "[host=a.test,"+c.want+"]" {
			t.Errorf("%s with %s:\n got %s\nwant %s", c.path, c.annotations, got, c.want)
		}
	}
}

func TestHTTPRouteWithItsGateway(t *testing.T) {
	const backend = "backendRefs: [{name: p, port: 80}]"
	gateway := manifest("gateway.networking.k8s.io/v1", "Gateway", `spec: {gatewayClassName: any, listeners: [
  {name: plain, protocol: HTTP, port: 80, hostname: a.test}, {name: secure, protocol: HTTPS, port: 443, hostname: a.test},
  {name: apps, protocol: HTTPS, port: 443, hostname: "*.apps.test"},
  {name: staff, protocol: HTTPS, port: 443, hostname: staff.test, tls: {frontendValidation: {}}}]}`)
	for spec, want := range map[string]string{
		"parentRefs: [{name: x, sectionName: secure}], rules: [{" + backend + "}]":              "[host=a.test]",
		"parentRefs: [{name: x, sectionName: apps}], rules: [{" + backend + "}]":                "[host=*.apps.test,tls=internal]",
		"parentRefs: [{name: x, sectionName: staff}], rules: [{" + backend + "}]":               "[host=staff.test,respond=403]",
		"parentRefs: [{name: x}], hostnames: [b.apps.test, b.test], rules: [{" + backend + "}]": "[host=b.apps.test]",

		"parentRefs: [{name: x, port: 80}], rules: [{" + backend + "}, {matches: [{path: {value: /b}}], backendRefs: [{name: gone, port: 80}]}]": "[host=a.test host=a.test,path=/b,respond=500]",

		"parentRefs: [{name: x, port: 80}], rules: [{matches: [{headers: [{name: z, value: a}]}, {headers: [{name: b, value: a}]}], " + backend + "}]": "[host=a.test,header=Z:a host=a.test,header=B:a,order=1]",
	} {
		text := routedService + "---\n" + gateway + manifest("gateway.networking.k8s.io/v1", "HTTPRoute", "spec: {"+spec+"}")
		if got := shortRoutes(mustTranslate(t, text, Options{}).Spec.Services[0].Routes); got != want {
			t.Errorf("%s:\n got %s\nwant %s", spec, got, want)
		}
	}
}
