//go:build docker

package network

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"shoal/api"
	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// doctorFailures returns what doctor reports as broken or not tested.
func doctorFailures(t *testing.T, s *harness.Site) (lines []string) {
	t.Helper()
	var d api.Diagnosis
	harness.Must(t, json.Unmarshal([]byte(harness.OnHost(t, s.Host(1), "curl -s --unix-socket %s http://shoal/shoal/v1/doctor", s.Host(1).ShoalSocket())), &d))
	if len(d.Nodes) == 0 {
		return []string{"no node was checked"}
	}
	for _, f := range d.Findings {
		if f.Level == api.Bad || f.Check == "containers" {
			lines = append(lines, fmt.Sprintf("%s: %s; %s", f.Node, f.Detail, f.Remedy))
		}
	}
	return lines
}

func doctorPasses(t *testing.T, s *harness.Site) {
	harness.WaitFor(t, "doctor to pass", func() (string, bool) {
		lines := doctorFailures(t, s)
		return fmt.Sprint(lines), len(lines) == 0
	})
	for _, h := range s.Hosts()[:2] {
		if left := harness.OnHost(t, h, "docker ps -a; docker images; docker network ls"); strings.Contains(left, "probe") {
			t.Errorf("doctor left objects on %s:\n%s", h.Name, left)
		}
	}
}

func doctorFindsCauses(t *testing.T, s *harness.Site) {
	for i, c := range []struct{ name, hook, rule, want string }{
		{"mesh", "forward", "iifname shoal0 drop", "unreachable through published ports"},
		{"dns", "input", `iifname "shoal*" iifname != shoalwg drop`, "h2: containers cannot resolve service names"},
		{"vxlan", "input", "udp dport 4789 drop", "4789/udp"},
		{"wireguard", "input", "udp dport 7947 drop", "7947/udp"},
		{"vip", "forward", `iifname "shoalb*" oifname "shoalb*" ct status dnat drop`, "unreachable through virtual IPs"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if i > 0 {
				tiertest.FullOnly(t)
			}
			harness.OnHost(t, s.Host(2), "nft 'table inet fault { chain c { type filter hook %s priority 5; %s; }; }'", c.hook, c.rule)
			defer harness.OnHost(t, s.Host(2), "nft delete table inet fault")
			harness.WaitFor(t, "doctor to report only "+c.want, func() (string, bool) {
				lines := doctorFailures(t, s)
				all := strings.Join(lines, "\n")
				return all, len(lines) > 0 && strings.Count(all, c.want) == len(lines)
			})
		})
	}
}
