package ingress

import (
	"reflect"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"Shop.Example.com.:8080":            "host=shop.example.com,port=8080",
		"bücher.example/v1/:80, strip":      "host=xn--bcher-kva.example,path=/v1,port=80,rewrite=/",
		"a.test:80/v1,max-body=1M,tls=auto": "host=a.test,path=/v1,port=80,max_body=1048576",
		"*.a.test:80,tls=internal,exact":    "host=*.a.test,path=/,exact=true,port=80,tls=internal",
		"a.test,redirect=https://b.test":    "host=a.test,redirect=https://b.test",
		`a.test:80,"set_header=x-a: 1, 2"`:  `host=a.test,port=80,"set_header=X-A:1, 2"`,
	} {
		if got, err := Parse(text); err != nil || got.String() != want {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestParseNamesTheFault(t *testing.T) {
	for text, want := range map[string]string{
		"a.test":                                "needs either port or redirect",
		"https://a.test:80":                     "remove the scheme",
		"a..test:80":                            "invalid host",
		"a b.test:80":                           "invalid host",
		"a.*.test:80":                           "invalid host",
		"port=80":                               "invalid host",
		"a.test:0":                              "invalid port",
		"a.test/x/../y:80":                      "invalid path",
		"a.test:80,port=81":                     "given twice",
		"a.test:80,basic_auth=":                 "must not be empty",
		"a.test:80,alow=10.0.0.0/8":             "unknown option",
		"*.a.test:80":                           "no automatic certificate",
		"a.test,redirect=javascript:x":          "invalid redirect",
		"a.test:80,set_header=Content-Length:1": "sets the header",
		"a.test:80\nallow=10.0.0.0/8":           "one line",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`a.test/v1:80,allow=10.0.0.0/8,"header=A:b,""c",timeout=1s`)
	f.Fuzz(func(t *testing.T, text string) {
		r, err := Parse(text)
		if err != nil {
			return
		}
		if again, err := Parse(r.String()); err != nil || !reflect.DeepEqual(r, again) {
			t.Errorf("%q becomes %q, and then %q: %v", text, r, again, err)
		}
	})
}
