package hostfilter

import (
	"slices"
	"testing"
)

func TestCausesNameTheMissingRule(t *testing.T) {
	const active = "Status: active\nDefault: deny (incoming), allow (outgoing), deny (routed)\n"
	for name, c := range map[string]struct {
		ufw, zone string
		want      []string
	}{
		"no firewall":   {},
		"inactive":      {ufw: "Status: inactive\n"},
		"allows all":    {ufw: "Status: active\nDefault: allow (incoming), allow (outgoing)\n"},
		"profile":       {ufw: active + "80,443/tcp (WWW Full)  ALLOW IN  Anywhere\n"},
		"range, limit":  {ufw: active + "70:90/tcp  ALLOW IN  Anywhere\n443  LIMIT IN  Anywhere\n"},
		"only UDP":      {ufw: active + "80  ALLOW IN  Anywhere\n443/udp  ALLOW IN  Anywhere\n", want: []string{"run ufw allow 443/tcp"}},
		"only outgoing": {ufw: active + "80  ALLOW OUT  Anywhere\n443,8080/tcp  ALLOW IN  Anywhere\n", want: []string{"run ufw allow 80/tcp"}},
		"one ban":       {ufw: active + "443  DENY IN  192.0.2.9\n80,443/tcp  ALLOW IN  Anywhere\n"},
		"denied first": {
			ufw:  active + "443  DENY IN  Anywhere\n80,443/tcp  ALLOW IN  Anywhere\n",
			want: []string{"find that rule with ufw status numbered, and remove it with ufw delete"},
		},
		"trusted zone": {zone: "trusted\n  target: ACCEPT\n  ports: \n"},
		"open zone":    {zone: "public\n  target: default\n  services: http ssh\n  ports: 400-500/tcp\n"},
		"closed zone": {
			zone: "public\n  target: default\n  services: https\n  ports: \n  source-ports: 80/tcp\n",
			want: []string{"run firewall-cmd --add-port=80/tcp, and again with --permanent"},
		},
	} {
		var got []string
		h := Parse("\n@@ ufw\n" + c.ufw + "\n@@ firewalld\n" + c.zone)
		for _, f := range append(h.Causes(80), h.Causes(443)...) {
			got = append(got, f.Remedy)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
