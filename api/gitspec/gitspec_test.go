package gitspec

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestValidate(t *testing.T) {
	const url = "https://git.example.com/shop.git"
	for _, c := range []struct {
		spec Spec
		want string
	}{
		{Spec{URL: url, Branch: "release/1.x", Files: []string{"./deploy/compose.yaml"}}, "<nil>"},
		{Spec{URL: "git@git.example.com:acme/shop.git", Secret: "key", KnownHosts: "host key"}, "<nil>"},
		{Spec{URL: "ssh://git@git.example.com:2222/shop.git", Secret: "key"}, "--known-hosts"},
		{Spec{URL: "https://user:hunter2@git.example.com/shop.git"}, "contains credentials"},
		{Spec{URL: "https://hunter2@git.example.com/shop.git"}, "needs credentials"},
		{Spec{URL: "https://acme@git.example.com/shop.git", Secret: "token", Tag: "v1.2"}, "<nil>"},
		{Spec{URL: "https://ghp_hunter2@git.example.com/shop.git", Secret: "token"}, "contains credentials"},
		{Spec{URL: url, Tag: "v*"}, "one tag"},
		{Spec{URL: url, Tag: "v1", Branch: "main"}, "remove --branch or --tag"},
		{Spec{URL: url + "?token=hunter2"}, "invalid URL"},
		{Spec{URL: "http://git.example.com/shop.git"}, "anybody on the network"},
		{Spec{URL: "file:///run/secrets"}, "invalid URL"},
		{Spec{URL: url, Files: []string{"../compose.yaml"}}, "invalid path"},
		{Spec{URL: url, Chart: "/etc"}, "invalid path"},
		{Spec{URL: url, Branch: "--all"}, "invalid branch"},
		{Spec{URL: url, Interval: time.Second}, "invalid interval"},
		{Spec{URL: url, Values: []string{"values.yaml"}}, "require a chart"},
	} {
		c.spec.Stack = "shop"
		got := fmt.Sprint(c.spec.Validate())
		if !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%+v: got %q, want %q", c.spec, got, c.want)
		}
	}
}
