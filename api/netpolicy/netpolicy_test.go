package netpolicy

import "testing"

func TestSelects(t *testing.T) {
	peer := Peer{Service: "shop_web", Stack: "shop", Labels: map[string]string{"tier": "front", StackKey: "forged"}}
	for want, rules := range map[bool][]Rule{
		true: {
			{Service: "Shop_Web"},
			{Stack: "shop"},
			{Stack: AnyStack},
			{Labels: []string{"tier", "!app", "tier=back|front", "app!=x", StackKey + "=shop"}},
		},
		false: {
			{},
			{Service: "web"},
			{Stack: OwnStack},
			{Service: "shop_web", Stack: "db"},
			{Labels: []string{"tier", "app"}},
			{Labels: []string{"tier!=front"}},
			{Labels: []string{"app="}},
			{Labels: []string{StackKey + "=forged"}},
		},
	} {
		for _, r := range rules {
			if r.Selects("db", peer) != want {
				t.Errorf("%s: want %v", r, want)
			}
		}
	}
	if r := (Rule{Stack: OwnStack}); r.Selects("", Peer{Service: "web"}) {
		t.Error("services without a stack count as one stack")
	}
}

func TestParsePortRefuses(t *testing.T) {
	for _, text := range []string{"", "0", "65536", "90-80", "80-", "80:8080", "80/icmp", "http"} {
		if p, err := ParsePort(text); err == nil {
			t.Errorf("%q is %s", text, p)
		}
	}
}
