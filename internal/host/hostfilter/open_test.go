package hostfilter

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

// iptables and nft return a ruleset with rules that are separated by semicolons.
func iptables(policy, rules string) string {
	return "iptables\n*filter\n:INPUT " + policy + " [0:0]\n:own - [0:0]\n:ufw-before-input - [0:0]\n-A " + strings.ReplaceAll(rules, "; ", "\n-A ") + "\nCOMMIT\n"
}

func nft(policy, rules string) string {
	return "nft\ntable inet f {\nchain in {\ntype filter hook input priority filter; policy " + policy + ";\n" + strings.ReplaceAll(rules, "; ", "\n") + "\n}\n}\n"
}

func TestPlainRules(t *testing.T) {
	const usual = "INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT; INPUT -p icmp -j ACCEPT; INPUT -i lo -j ACCEPT; "
	const accept = "INPUT -p tcp -m state --state NEW -m multiport --dports 80,443 -j ACCEPT"
	for name, c := range map[string]struct{ rules, cause, command string }{
		"final reject":       {iptables("ACCEPT", usual+"INPUT -j REJECT --reject-with icmp-host-prohibited"), "'-j REJECT", "-I INPUT 4 -p tcp --dport 443"},
		"policy":             {iptables("DROP", usual+"INPUT -i eth1 -j ACCEPT"), "the policy", "-A INPUT"},
		"open":               {iptables("DROP", accept), "", ""},
		"open too late":      {iptables("ACCEPT", "INPUT -j DROP; "+accept), "'-j DROP'", "-I INPUT 1"},
		"own chain":          {iptables("ACCEPT", "INPUT -i eth0 -j own; own -p udp -j ACCEPT; own -p tcp -j DROP"), "in chain own", "-I own 2"},
		"shared drop chain":  {iptables("ACCEPT", "INPUT -s 192.0.2.9/32 -j own; INPUT -j own; own -m limit --limit 5/min -j LOG; own -j DROP"), "'-j own'", "-I INPUT 2"},
		"closed by a jump":   {iptables("ACCEPT", "INPUT -p tcp --dport 443 -j own; own -j DROP"), "--dport 443 -j own", ""},
		"flood protection":   {iptables("ACCEPT", "INPUT -p tcp -j own; own -m limit --limit 9/sec --limit-burst 20 -j RETURN; own -j DROP"), "", ""},
		"nft limited reject": {nft("drop", "meta pkttype host limit rate 5/second burst 5 packets counter reject with icmpx admin-prohibited # handle 7"), "reject with", "in position 7"},
		"bans":               {iptables("ACCEPT", "INPUT -j own; own -s 192.0.2.9/32 -j DROP; own -m set --match-set bad src -j DROP"), "", ""},
		"negation":           {iptables("ACCEPT", "INPUT ! -p tcp -j DROP"), "", ""},
		"closed on purpose":  {iptables("ACCEPT", "INPUT -p tcp -m tcp --dport 443 -j DROP"), "--dport 443 -j DROP", ""},
		"only for a CDN":     {iptables("DROP", "INPUT -s 192.0.2.0/24 -p tcp --dport 443 -j ACCEPT"), "", ""},
		"ufw":                {iptables("DROP", "INPUT -j ufw-before-input; ufw-before-input -i lo -j ACCEPT"), "", ""},
		"disabled ufw":       {iptables("DROP", "INPUT -j ufw-before-input"), "the policy", "-A INPUT"},
		"before ufw":         {iptables("DROP", "INPUT -j REJECT; INPUT -j ufw-before-input; ufw-before-input -i lo -j ACCEPT"), "REJECT", "-I INPUT 1"},
		"nft policy":         {nft("drop", `iif "lo" accept; ct state vmap { established : accept, invalid : drop }; tcp dport 22 accept`), "the policy", "nft add rule inet f in"},
		"nft reject":         {nft("accept", `counter log prefix "no: " reject with icmpx admin-prohibited # handle 7`), "reject with", "in position 7"},
		"nft open":           {nft("drop", `tcp dport { ssh, http, https } ct state new counter accept comment "web"`), "", ""},
		"nft long line":      {nft("accept", `ip saddr 192.0.2.9 \; drop`), "", ""},
		"daemon's rule":      {iptables("DROP", "INPUT -i shoalwg -p tcp --dport 443 -j ACCEPT"), "the policy", "-A INPUT"},
		"nft bans":           {nft("accept", "ip saddr @bad drop; ct state invalid drop; tcp dport != 443 drop; limit rate over 9/second drop"), "", ""},
	} {
		h := Parse("\n@@ " + c.rules)
		if got := h.Causes(443); len(got) != min(len(c.cause), 1) || !strings.Contains(fmt.Sprint(got), c.cause) {
			t.Errorf("%s: got the causes %+v", name, got)
		}
		change := h.Open([]Packet{{Protocol: "tcp", Port: 443}, {Protocol: "tcp", Port: 443, IPv6: true}})
		if got := change.Commands; len(got) != min(len(c.command), 1) || !strings.Contains(fmt.Sprint(got), c.command) || len(change.Unsaved) != len(got) {
			t.Errorf("%s: got %q", name, change)
		}
	}
}

func TestSavedRulesAreAddedOnce(t *testing.T) {
	fromPeer := Packet{Protocol: "udp", Port: 4789, From: netip.MustParseAddr("192.0.2.2")}
	packets := []Packet{fromPeer, {Protocol: "tcp", Port: 80}}
	for _, rules := range []string{iptables("ACCEPT", "INPUT -j REJECT"), iptables("DROP", "INPUT -i lo -j ACCEPT"), nft("drop", ""), nft("accept", "drop")} {
		h := Parse("\n@@ " + rules + "\n@@ " + strings.Replace(rules, "\n", " /etc/rules\n", 1))
		if c := h.Open(packets); len(c.Save) != 1 || len(c.Unsaved) > 0 {
			t.Errorf("got %q for\n%s", c, rules)
		}
		h.saved[0].lines = h.saved[0].edited(packets)
		if c := h.Open(packets); len(c.Commands) != 2 || len(c.Save)+len(c.Unsaved) > 0 {
			t.Errorf("after an interruption: got %q for\n%s", c, rules)
		}
		h.active = h.saved
		if len(h.Open(packets).Commands) > 0 || len(h.Open([]Packet{{Protocol: "udp", Port: 4789}}).Commands) != 1 {
			t.Errorf("after a reboot, too little or too much is open: %q", h.active)
		}
	}
}

func TestOnlyARuleThatNamesThePortIsAgainstIt(t *testing.T) {
	for rules, want := range map[string]string{
		iptables("ACCEPT", "INPUT -p tcp --dport 2377 -j DROP"): "iptables blocks port 2377/tcp with the rule '-p tcp --dport 2377 -j DROP' in chain INPUT",
		"ufw\nStatus: active\n2377  DENY IN  Anywhere\n":        "ufw blocks port 2377/tcp with the rule '2377 DENY Anywhere'",
		iptables("ACCEPT", "INPUT -j DROP"):                     "",
		"ufw\nStatus: active\n":                                 "",
	} {
		if got := Parse("\n@@ " + rules).RuleAgainst(2377); got != want {
			t.Errorf("got %q for\n%s", got, rules)
		}
	}
}

func FuzzRules(f *testing.F) {
	f.Add(iptables("DROP", "INPUT -s 192.0.2.0/24 -p tcp -m multiport --dports 80,443 -j ACCEPT; INPUT -j own; own -j REJECT"))
	f.Add(nft("drop", `tcp dport { ssh, http } ct state new accept comment "web"; jump in; counter reject # handle 7`))
	f.Add("ufw\nStatus: active\nDefault: deny (incoming)\n70:90/tcp  ALLOW IN  Anywhere\n")
	f.Add("firewalld\npublic\n  target: default\n  services: http ssh\n  ports: 400-500/tcp\n")
	f.Fuzz(func(t *testing.T, rules string) {
		h := Parse("\n@@ " + rules + "\n@@ " + strings.Replace(rules, "\n", " /etc/rules\n", 1))
		packets := []Packet{{Protocol: "tcp", Port: 443}}
		if commands := h.Open(packets).Commands; len(h.Causes(443)) == 0 && len(commands) > 0 {
			t.Errorf("nothing blocks the port, but set-up would run %q", commands)
		}
		for _, file := range h.saved {
			remaining := file.lines
			for _, line := range file.edited(packets) {
				if len(remaining) > 0 && line == remaining[0] {
					remaining = remaining[1:]
				}
			}
			if len(remaining) > 0 {
				t.Errorf("the saved rules lose the line %q", remaining[0])
			}
		}
	})
}
