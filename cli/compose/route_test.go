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
		`["a.test:80,basic_auth=pem", {host: b.test, redirect: /x}]`:    "[host=a.test,port=80,basic_auth=s_pem host=b.test,redirect=/x]",
		`{host: A.test, port: 80, strip: true, tls: {secret: pem}}`:     "[host=a.test,port=80,rewrite=/,tls_secret=s_pem]",
		`{host: a.test, port: 80, tls: off, set-header: {a: 1, b: ""}}`: "[host=a.test,port=80,tls=off,set_header=A:1,set_header=B:]",

		`{host: a.test, port: 80, allow: []}`: "x-route.allow: must not be empty",
		`{host: a.test, port: http}`:          `x-route.port: invalid value "http"`,
		``:                                    "has no value",
		`{host: a.test}`:                      "x-route: needs either port or redirect",
		`"a.test:80,basic_auth=typo"`:         "undefined",
	} {
		file := "secrets: {pem: {external: true, name: s_pem}}\nservices:\n  web:\n    image: web:1\n    x-route: " + route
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
		if lost, err := Write(t.Context(), io.Discard, "s", p.Spec); err != nil || len(lost) > 0 {
			t.Errorf("%s: the export loses %v: %v", route, lost, err)
		}
	}
}
