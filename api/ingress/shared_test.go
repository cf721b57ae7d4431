package ingress

import (
	"strings"
	"testing"
)

func TestSharedOptionsLiftNoRestriction(t *testing.T) {
	for _, c := range []struct{ own, shared, want string }{
		{"timeout=1s", "timeout=2s,compress", "compress=true,timeout=1s"},
		{"allow=10.0.0.0/8,allow=192.0.2.1", "allow=10.1.0.0/16,allow=192.0.2.0/24", "allow=10.1.0.0/16,allow=192.0.2.1/32"},
		{"allow=0.0.0.0/0", "allow=10.0.0.0/8", "allow=10.0.0.0/8"},
		{"allow=10.0.0.0/8", "allow=192.0.2.0/24", "no client is in both"},
		{"set_header=A:own", "set_header=a:shared,set_header=B:1", "set_header=A:own,set_header=B:1"},
		{"tls=internal", "tls_secret=pem,key_secret=key", "tls=internal"},
		{"compress", "tls=dns", "tls=dns,compress=true"},
		{"rate_limit=1/s", "rate_limit=9/s,burst=90", "rate_limit=1/s"},
		{"basic_auth=a", "basic_auth=b", "basic_auth is given twice"},
		{"forward_auth=a", "forward_auth=a/b", "forward_auth is given twice"},
		{"client_ca=a", "client_ca=b", "client_ca is given twice"},
		{"basic_auth=a", "forward_auth=b,forward_auth_header=c", "basic_auth=a,forward_auth=b,forward_auth_header=C"},
	} {
		own, errOwn := Parse("a.test:80," + c.own)
		shared, errShared := ParseShared("s", c.shared)
		if errOwn != nil || errShared != nil {
			t.Fatal(errOwn, errShared)
		}
		before := own.String()
		merged, err := own.With(shared.Options)
		isRight := err == nil && merged.String() == "host=a.test,port=80,"+c.want || err != nil && strings.Contains(err.Error(), c.want)
		if !isRight || own.String() != before {
			t.Errorf("%s with %s: got %s, %v; want %s", c.own, c.shared, merged, err, c.want)
		}
	}
}

func TestSharedOptionsHaveNoMatchOrTarget(t *testing.T) {
	for _, text := range []string{"host=a.test", "port=80", "use=other", "exact"} {
		if _, err := ParseShared("s", text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
	if _, err := (SharedOptions{Name: "s", Options: Route{Path: "/a"}}).Canonical(); err == nil {
		t.Error("a path is accepted")
	}
}
