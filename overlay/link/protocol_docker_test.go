//go:build docker

package link

import (
	"slices"
	"strings"
	"testing"
)

func routing(t *testing.T) string {
	t.Helper()
	return run(t, "ip -details rule") + run(t, "ip -6 -details rule") + run(t, "ip -details route show type blackhole")
}

func TestLegacyRulesAreConvertedWithoutAGap(t *testing.T) {
	inNamespace(t)
	run(t, "ip link add shoalb1001 type bridge")
	apply(t, newLinks(t), sample())
	converted := routing(t)
	if strings.Contains(converted, "proto 90") {
		t.Fatalf("systemd-networkd would delete those without protocol kernel:\n%s", converted)
	}

	legacy := sample()
	legacy.Routes[2].legacy = true
	for i := range legacy.Rules {
		legacy.Rules[i].legacy = true
	}
	for limit := 1; limit <= 2*len(legacy.Rules); limit++ {
		apply(t, newLinks(t), legacy)
		interrupted := newLinks(t)
		interrupted.limit = limit
		if _, err := interrupted.Apply(sample()); err == nil {
			t.Fatalf("the conversion took only %d changes", limit)
		}
		have := state{rules: set[Rule]{}}
		if err := (kernel{}).readRules(have, nil, nil); err != nil {
			t.Fatal(err)
		}
		for i, rule := range sample().Rules {
			_, hasNew := have.rules[rule]
			_, hasOld := have.rules[legacy.Rules[i]]
			if !hasNew && !hasOld || strings.Contains(routing(t), "unresolved") {
				t.Fatalf("after %d changes, rule %+v is not in effect:\n%s", limit, rule, routing(t))
			}
		}
		apply(t, newLinks(t), sample())
		if got := routing(t); got != converted {
			t.Fatalf("after the conversion:\n%s\nwant\n%s", got, converted)
		}
	}
}

func TestPurgeTellsOwnRulesFromOthersOfTheKernel(t *testing.T) {
	inNamespace(t)
	foreign := []string{
		"ip rule add priority 9 fwmark 0x200/0xf00 table 2004 proto kernel",
		"ip rule add priority 9002 fwmark 7 table 77 proto kernel",
		"ip rule add priority 100 fwmark 7 table 9002 proto kernel",
		"ip rule add priority 9003 fwmark 7 table 9003",
		"ip route add blackhole 10.9.0.0/24 proto kernel",
	}
	for _, command := range foreign {
		run(t, command)
	}
	before := routing(t)
	for _, legacy := range []bool{false, true} {
		w := Want{Rules: sample().Rules, Routes: slices.Clone(sample().Routes[2:])}
		w.Routes[0].legacy, w.Rules[0].legacy = legacy, legacy
		apply(t, newLinks(t), w)
		if err := Purge(); err != nil {
			t.Fatal(err)
		}
		if got := routing(t); got != before {
			t.Errorf("after a purge:\n%s\nwant\n%s", got, before)
		}
	}
}
