package compose

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestRoutesAreLoadedAndExported(t *testing.T) {
	for route, want := range map[string]string{
		`shop.example.com:8080`: "[host=shop.example.com,port=8080]",
		`["a.test:80,basic_auth=pem", {host: b.test, redirect: /x}]`:                               "[host=a.test,port=80,basic_auth=s_pem host=b.test,redirect=/x]",
		`{host: A.test, port: 80, strip: true, tls: {secret: pem}}`:                                "[host=a.test,port=80,rewrite=/,tls_secret=s_pem]",
		`{host: a.test, port: 80, tls: off, set-header: {a: 1, b: ""}}`:                            "[host=a.test,port=80,tls=off,set_header=A:1,set_header=B:]",
		`{host: a.test, port: 80, forward_auth: {service: web, port: 81, path: /v, headers: [a]}}`: "[host=a.test,port=80,forward_auth=s_web:81/v,forward_auth_header=A]",
		`{host: a.test, port: 80, error_pages: {"404": page}, canary_cookie: {a: b}, use: Office}`: "[host=a.test,port=80,canary_cookie=a:b,error_pages=404:s_page,use=Office]",

		`{host: a.test, port: 80, forward_auth: {service: typo}}`: "undefined service typo",
		`{host: a.test, port: 80, forward_auth: {port: 80}}`:      "x-route.forward_auth.service: is required",
		`{host: a.test, port: 80, forward_auth: {}}`:              "x-route.forward_auth.service: is required",
		`{host: a.test, port: 80, error_pages: typo}`:             "undefined",
		`{host: a.test, port: 80, allow: []}`:                     "x-route.allow: must not be empty",
		`{host: a.test, port: http}`:                              `x-route.port: invalid value "http"`,
		``:                                                        "has no value",
		`{host: a.test}`:                                          "x-route: needs either port or redirect",
		`"a.test:80,basic_auth=typo"`:                             "undefined",
	} {
		file := "secrets: {pem: {external: true, name: s_pem}}\nconfigs: {page: {content: x}}\n" +
			"x-route-options: {Office: {allow: [10.0.0.0/8], client_ca: pem}, fast: compress}\nservices:\n  web:\n    image: web:1\n    x-route: " + route
		p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "s", Dir: t.TempDir()})
		if err != nil {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %s", route, err, want)
			}
			continue
		}
		if got := fmt.Sprint(p.Spec.Services[0].Routes); got != want {
			t.Errorf("%s: got %s, want %s", route, got, want)
		}
		if got := fmt.Sprint(p.Spec.Services[0].RouteOptions); got != "[{fast compress=true} {office client_ca=s_pem,allow=10.0.0.0/8}]" {
			t.Errorf("%s: the shared options are %s", route, got)
		}
		if lost, err := Write(t.Context(), io.Discard, "s", p.Spec); err != nil || len(lost) > 0 {
			t.Errorf("%s: the export loses %v: %v", route, lost, err)
		}
	}
}
