package traefiklabel

import (
	"reflect"
	"regexp"
	"slices"
	"testing"
)

func FuzzParseRule(f *testing.F) {
	f.Add("Host(`a.test`, `b.test`) && (PathPrefix(`/a`) || !Method(`GET`))")
	f.Add(`hostheader("a.test") || Headers("A", "b") && HOST ("b.test")`)
	f.Add("PathRegexp(`^/(host|b)$`) && HostRegexp(`{n:(a|b)}.test`) || Host(`c.test`)")
	f.Add("Host(`{n:(a|b)}.test`, `c.test`)")
	plainHost := regexp.MustCompile(`^[\w.-]+$`)
	f.Fuzz(func(t *testing.T, text string) {
		alternatives, err := ParseRule(text, true)
		if err != nil || len(text) > maxRuleBytes/2 {
			return
		}
		if len(alternatives) == 0 {
			t.Errorf("%q has no alternative", text)
		}
		if grouped, err := ParseRule("("+text+")", true); err != nil || !reflect.DeepEqual(grouped, alternatives) {
			t.Errorf("parentheses change %q from %q to %q, %v", text, alternatives, grouped, err)
		}
		hosts := Hosts(text)
		for _, m := range slices.Concat(alternatives...) {
			if m.Name == "Host" && plainHost.MatchString(m.Args[0]) && !slices.Contains(hosts, m.Args[0]) {
				t.Errorf("%q matches the host %q, but Hosts returns %q", text, m.Args[0], hosts)
			}
		}
	})
}
