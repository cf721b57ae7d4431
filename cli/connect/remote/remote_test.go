package remote

import (
	"net/netip"
	"reflect"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]struct{ args, url string }{
		"h1":                      {"-- h1", "ssh://h1"},
		"root@192.0.2.1":          {"-l root -- 192.0.2.1", "ssh://root@192.0.2.1"},
		"ssh://me@a.example:2222": {"-l me -p 2222 -- a.example", "ssh://me@a.example:2222"},
		"me@corp.example@h1":      {"-l me@corp.example -- h1", "ssh://me%40corp.example@h1"},
		"root@2001:db8::1":        {"-l root -- 2001:db8::1", "ssh://root@[2001:db8::1]"},
		"[2001:db8::1]:22":        {"-p 22 -- 2001:db8::1", "ssh://[2001:db8::1]:22"},
	} {
		d, err := Parse(text)
		if args := strings.Join(d.args(), " "); err != nil || args != want.args || d.URL() != want.url {
			t.Errorf("%s: got %q, %s, %v", text, args, d.URL(), err)
		}
		if again, err := Parse(d.String()); err != nil || again != d {
			t.Errorf("%s is printed as %s: %v", text, d, err)
		}
	}
	for _, text := range []string{"", "@h1", "root@", "-v", "root@-v", "-l@h1", "h1:", "h1:0", "h1:65536", "h1 h2", "h1,h2", "tcp://h1:2377", "h1/path", "root:sesame@h1"} {
		if d, err := Parse(text); err == nil || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%q: got %+v, %v", text, d, err)
		}
	}
}

func TestParseConfig(t *testing.T) {
	for text, want := range map[string]Route{
		"user root\r\nhostname 192.0.2.1\r\nport 22\r\n":   {Addrs: []netip.Addr{netip.MustParseAddr("192.0.2.1")}, Port: "22"},
		"hostname db.internal\nport 22\nproxyjump bastion": {Port: "22", Proxied: true},
		"hostname h1\nport 2222\nproxycommand none":        {Port: "2222"},
	} {
		if got, _ := parseConfig(text); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v", text, got)
		}
	}
}
