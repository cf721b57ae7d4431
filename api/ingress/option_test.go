package ingress

import (
	"reflect"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"Shop.Example.com.:8080":             "host=shop.example.com,port=8080",
		"bücher.example/v1/:80, strip":       "host=xn--bcher-kva.example,path=/v1,port=80,rewrite=/",
		"a.test:80/v1,max-body=1M,tls=auto":  "host=a.test,path=/v1,port=80,max_body=1048576",
		"*.a.test:80,tls=internal,exact":     "host=*.a.test,path=/,exact=true,port=80,tls=internal",
		"a.test,redirect=https://b.test":     "host=a.test,redirect=https://b.test",
		`a.test:80,"set_header=x-a: 1, 2"`:   `host=a.test,port=80,"set_header=X-A:1, 2"`,
		"a.test:80//":                        "host=a.test,port=80",
		"a.test:80/v1//":                     "host=a.test,path=/v1,port=80",
		"*.a.test:80":                        "host=*.a.test,port=80",
		"a.test/x/:80,string_prefix,tls=dns": "host=a.test,path=/x/,string_prefix=true,port=80,tls=dns",
		"a.test/:80,string_prefix":           "host=a.test,port=80",
		"a.test:80,rate-limit=5/10sec":       "host=a.test,port=80,rate_limit=5/10s",
		"a.test:80,forward_auth=sso/a?b=c":   "host=a.test,port=80,forward_auth=sso/a?b=c",
	} {
		if got, err := Parse(text); err != nil || got.String() != want {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestParseNamesTheFault(t *testing.T) {
	for text, want := range map[string]string{
		"a.test":                               "needs either port or redirect",
		"https://a.test:80":                    "remove the scheme",
		"a..test:80":                           "invalid host",
		"a b.test:80":                          "invalid host",
		"a.*.test:80":                          "invalid host",
		"port=80":                              "invalid host",
		"a.test:0":                             "invalid port",
		"a.test/x/../y:80":                     "invalid path",
		"a.test:80,port=81":                    "given twice",
		"a.test:80,basic_auth=":                "must not be empty",
		"a.test:80,alow=10.0.0.0/8":            "unknown option",
		"*:80":                                 "no certificate can be issued",
		"a.test:80,respond=403":                "conflicts with port",
		"a.test/x:80,string_prefix,strip":      "use rewrite_pattern",
		"a.test:80,client_ca=ca,allow_http":    "needs HTTPS",
		"a.test:80,tls=dns,tls_secret=pem":     "conflicts with tls",
		"a.test:80,forward_auth=http://a/b":    "remove the scheme",
		"a.test:80,forward_auth_header=A":      "together with forward_auth",
		"a.test:80,rate_limit=10":              "such as 10/s",
		"a.test:80,rate_limit=0/s":             "such as 10/s",
		"a.test:80,rate_group=api":             "without rate_limit",
		"a.test:80,burst=3":                    "together with rate_limit",
		"a.test:80,rewrite_pattern=^/a":        "separated by a space",
		"a.test:80,rewrite_pattern=^/(?!a) /b": "invalid rewrite_pattern",
		"a.test:80,rewrite_pattern=^/(a) /$1x": "has no group",
		"a.test:80,redirect_pattern=a b 200":   "301, 302",
		"a.test:80,error_pages=200:page":       "invalid error_pages",
		"a.test:80,buffer,max_body=2G":         "at most 1G",
		"a.test:80,basic_auth_user=a:plain":    "bcrypt",
		"a.test:80,cors_origin=a.test":         "invalid cors_origin",
		"a.test:80,cors_method=PUT":            "need cors_origin",
		"a.test:80,canary_header=A:":           "need a value",
		"a.test:80,use=a b":                    "invalid use",

		"a.test:80,cors_origin=*,cors_credentials": "every site",
		"a.test,redirect=javascript:x":             "invalid redirect",
		"a.test:80,set_header=Content-Length:1":    "sets the header",
		"a.test:80\nallow=10.0.0.0/8":              "one line",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`a.test/v1:80,allow=10.0.0.0/8,"header=A:b,""c",timeout=1s`)
	f.Add(`a.test:80,forward_auth=a:1/b,forward_auth_header=c,rate_limit=1/m,error_pages=404:d,redirect_pattern=^(.*)$ ${1}/ 301,use=e`)
	f.Add("b\xfccher.test:80") // Latin-1
	f.Add("a.test:80/ /")
	for _, option := range new(Route).Options() {
		for _, value := range []string{"1", "1s", "true", "a", "/a", "A:b", "https://a.test", "^/(a) /$1"} {
			f.Add("a.test:80," + option.Name + "=" + value)
		}
	}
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

func FuzzSharedOptions(f *testing.F) {
	f.Add("a.test:80,allow=10.0.0.0/8,set_header=A:b", "allow=10.1.0.0/16,basic_auth=users,compress,response_header=A:c")
	f.Add("a.test:80,tls=internal,rate_limit=1/s", "forward_auth=a:1/b,client_ca=ca,rate_limit=5/10s,error_pages=5xx:d")
	f.Fuzz(func(t *testing.T, route, options string) {
		shared, err := ParseShared("s", options)
		if err != nil {
			return
		}
		text := shared.Options.String()
		if again, err := ParseShared("s", text); text != "" && (err != nil || !reflect.DeepEqual(shared, again)) {
			t.Errorf("%q becomes %q, and then %q: %v", options, text, again.Options, err)
		}
		r, err := Parse(route)
		if err != nil {
			return
		}
		combined, err := r.With(shared.Options)
		if err != nil {
			return
		}
		for _, part := range []Route{r, shared.Options} {
			losesSubnets := len(part.Allow) > 0 && len(combined.Allow) == 0
			losesPassword := part.BasicAuth != "" && combined.BasicAuth != part.BasicAuth
			losesLogin := part.ForwardAuth != AuthService{} && combined.ForwardAuth != part.ForwardAuth
			losesCA := part.ClientCA != "" && combined.ClientCA != part.ClientCA
			if losesSubnets || losesPassword || losesLogin || losesCA {
				t.Errorf("%q lifts a restriction of %q", combined, part)
			}
		}
	})
}
