package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"shoal/internal/net/nodeaddr"
)

// hostsOf reads "OWN... [via DIALED] [jump|forwarded|manager|worker] [advertise IP]" for h1, h2 and so on.
func hostsOf(specs ...string) (hosts []Host) {
	for i, spec := range specs {
		h := Host{Name: fmt.Sprint("h", i+1)}
		previous := ""
		for word := range strings.FieldsSeq(spec) {
			switch {
			case previous == "via":
				h.SSH.Dialed = []netip.Addr{netip.MustParseAddr(word)}
			case previous == "advertise":
				h.Advertise = netip.MustParseAddr(word)
			case strings.Contains(word, "/"):
				h.Addrs = append(h.Addrs, netip.MustParsePrefix(word))
			case word == "manager" || word == "worker":
				h.Member = &Member{Manager: word == "manager", Ready: true, Addr: h.Addrs[0].Addr()}
			}
			h.SSH.Proxied = h.SSH.Proxied || word == "jump"
			h.SSH.Forwarded = h.SSH.Forwarded || word == "forwarded"
			previous = word
		}
		hosts = append(hosts, h)
	}
	return hosts
}

func lan(n int, members ...string) (specs []string) {
	members = append(members, make([]string, n)...)
	for i := range n {
		specs = append(specs, fmt.Sprintf("10.1.0.%d/24 %s", i+1, members[i]))
	}
	return specs
}

func internet() []string {
	return []string{"192.168.1.2/24 via 203.0.113.3 forwarded", "192.0.2.1/24", "172.31.0.5/20 via 198.51.100.2", "192.168.1.2/24 via 192.168.1.2 jump"}
}

func TestAddresses(t *testing.T) {
	blocked := func(addr string) Reach {
		return func(from, to Host, at netip.Addr) bool { return at.String() != addr && Guess(from, to, at) }
	}
	for name, c := range map[string]struct {
		hosts []string
		reach Reach
		want  string
	}{
		"shared private network": {
			[]string{"192.0.2.1/24 10.1.0.1/24 via 192.0.2.1", "192.0.2.2/24 10.1.0.2/24"}, Guess, "manager at 10.1.0.1; worker at 10.1.0.2",
		},
		"equal subnets in two places": {
			[]string{"192.0.2.1/24 10.1.0.1/24", "198.51.100.2/24 10.1.0.2/24"},
			func(_, _ Host, at netip.Addr) bool { return !at.IsPrivate() }, "manager at 192.0.2.1; worker at 198.51.100.2",
		},
		"routed private network": {
			[]string{"192.0.2.1/32 10.1.0.1/32", "192.0.2.2/32 10.1.0.2/32"},
			func(_, _ Host, _ netip.Addr) bool { return true }, "manager at 10.1.0.1; worker at 10.1.0.2",
		},
		"public, translated and two homes": {
			internet(), Guess, "worker without inbound ports; manager at 192.0.2.1; worker at 198.51.100.2 (1:1 NAT); worker without inbound ports",
		},
		"a router that forwards only port 22": {
			[]string{"192.168.1.2/24 via 203.0.113.3", "192.0.2.1/24"}, blocked("203.0.113.3"), "worker without inbound ports; manager at 192.0.2.1",
		},
		"one cloud host":    {[]string{"172.31.0.5/20 via 198.51.100.2"}, Guess, "manager at 198.51.100.2 (1:1 NAT)"},
		"one local machine": {[]string{"10.0.2.15/24 via 127.0.0.1"}, Guess, "manager at 10.0.2.15"},
		"dual stack":        {[]string{"2001:db8::1/64 192.0.2.1/24", "2001:db8::2/64 192.0.2.2/24"}, Guess, "manager at 192.0.2.1; worker at 192.0.2.2"},
		"one lacks IPv4":    {[]string{"2001:db8::1/64 192.0.2.1/24", "2001:db8::2/64"}, Guess, "manager at 2001:db8::1; worker at 2001:db8::2"},
		"an IPv6 cluster":   {[]string{"192.0.2.2/24 2001:db8::2/64", "2001:db8::1/64 manager"}, Guess, "worker at 2001:db8::2; manager at 2001:db8::1"},
		"chosen": {
			[]string{"10.1.0.1/24 10.2.0.1/24 advertise 10.2.0.1", "10.1.0.2/24"}, Guess, "manager at 10.2.0.1; worker at 10.1.0.2",
		},
		"chosen but blocked": {[]string{"10.1.0.1/24", "10.1.0.2/24 advertise 10.1.0.2"}, blocked("10.1.0.2"), "h2: port 2377/tcp is unreachable at 10.1.0.2 from h1"},
		"nobody reachable":   {[]string{"192.168.1.2/24", "192.168.2.2/24"}, Guess, "h1: port 2377/tcp is unreachable at 192.168.1.2 from h2"},
	} {
		placed, err := Place(hostsOf(c.hosts...), c.reach, Roles{})
		var roles []string
		for _, p := range placed {
			roles = append(roles, p.Role())
		}
		isRefusal := err != nil && strings.Contains(err.Error(), c.want)
		if got := strings.Join(roles, "; "); got != c.want && !isRefusal {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestOnlyAReadyWorkerIsPromotedAndOnlyIfNeeded(t *testing.T) {
	for name, c := range map[string]struct {
		hosts   int
		isReady bool
		want    string
	}{
		"a third host":      {3, true, "manager promoted manager"},
		"its worker is off": {3, false, "manager worker worker"},
		"two new hosts":     {4, true, "manager worker manager manager"},
	} {
		hosts := hostsOf(lan(c.hosts, "manager", "worker")...)
		hosts[1].Member.Ready = c.isReady
		placed, err := Place(hosts, Guess, Roles{Adding: true})
		var roles []string
		for _, p := range placed {
			role, _, _ := strings.Cut(p.Role(), " ")
			if p.IsPromoted() {
				role = "promoted"
			}
			roles = append(roles, role)
		}
		if got := strings.Join(roles, " "); got != c.want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestManagers(t *testing.T) {
	const m, w, refused = "manager", "worker", -1
	for name, c := range map[string]struct {
		hosts []string
		roles Roles
		want  int
	}{
		"1": {lan(1), Roles{}, 1}, "2": {lan(2), Roles{}, 1}, "3": {lan(3), Roles{}, 3}, "6": {lan(6), Roles{}, 3}, "7": {lan(7), Roles{}, 5},
		"two are reachable":       {internet(), Roles{}, 1},
		"too few are reachable":   {internet(), Roles{Managers: 3}, refused},
		"too few hosts":           {lan(2), Roles{Managers: 3}, refused},
		"fewer by choice":         {lan(4), Roles{Managers: 1}, 1},
		"resumed after the first": {lan(4, m), Roles{}, 3},
		"resumed after two":       {lan(4, m, m), Roles{}, 3},
		"resumed with a worker":   {lan(3, m, w), Roles{}, 1},
		"complete":                {lan(3, m, w, w), Roles{}, 1},
		"a second host":           {lan(2, m), Roles{Adding: true}, 1},
		"added to one":            {lan(3, m), Roles{Adding: true}, 3},
		"many added to one":       {lan(8, m), Roles{Adding: true}, 3},
		"a third host":            {lan(3, m, w), Roles{Adding: true}, 3},
		"a third host at home":    {append(lan(2, m, w), "192.168.1.2/24"), Roles{Adding: true}, 1},
		"a third worker":          {lan(3, m, w), Roles{Adding: true, Role: w}, 1},
		"one manager by choice":   {lan(5, m, w, w), Roles{Adding: true}, 1},
		"added to three":          {lan(5, m, m, m), Roles{Adding: true}, 3},
		"added to two":            {lan(4, m, m), Roles{Adding: true}, 3},
		"added as a worker":       {lan(3, m, m), Roles{Adding: true, Role: w}, 2},
		"a second manager":        {lan(2, m), Roles{Adding: true, Role: m}, refused},
		"two more managers":       {lan(3, m), Roles{Adding: true, Role: m}, 3},
		"a manager at home":       {append(lan(3, m, m, m), "192.168.1.2/24"), Roles{Adding: true, Role: m}, refused},
	} {
		placed, err := Place(hostsOf(c.hosts...), Guess, c.roles)
		got := len(slices.DeleteFunc(placed, func(p Placement) bool { return !p.Manager }))
		if err != nil {
			got = refused
		}
		if got != c.want {
			t.Errorf("%s: got %d managers, %v; want %d", name, got, err, c.want)
		}
	}
}

func TestRules(t *testing.T) {
	const (
		all    = "2377/tcp, 7946/tcp, 7946/udp, 4789/udp, 7947/udp from "
		routes = "80/tcp from anywhere"
	)
	used := Ports{Nodes: nodeaddr.Defaults(), Routes: []nodeaddr.Port{{Protocol: "tcp", Number: 80}}}
	for name, c := range map[string]struct {
		hosts       []string
		probe, want string // for h2
	}{
		"private network": {lan(3), "2377/tcp from 10.1.0.1, 10.1.0.3", all + "10.1.0.1, 10.1.0.3; " + routes},
		"a member":        {lan(3, "manager", "worker"), "", all + "10.1.0.3"},
		"nothing is new":  {lan(2, "manager", "worker"), "", ""},
		"peers at home":   {internet(), "2377/tcp from anywhere", "2377/tcp, 7947/udp, " + routes + "; " + all + "198.51.100.2"},
		"at home":         {[]string{"192.0.2.1/24", "192.168.1.2/24", "192.168.1.2/24"}, "2377/tcp from 192.0.2.1, 192.168.1.2", all + "192.0.2.1; " + routes},
	} {
		placed, err := Place(hostsOf(c.hosts...), Guess, Roles{})
		if err != nil {
			t.Fatal(name, err)
		}
		probe := strings.Join(Describe(ProbeRules(placed[1], placed)), "; ")
		if got := strings.Join(Describe(Rules(placed[1], placed, used)), "; "); got != c.want || probe != c.probe {
			t.Errorf("%s: got %q, and %q for the test", name, got, probe)
		}
	}
}

func TestFirewallCommands(t *testing.T) {
	peer := netip.MustParseAddr("2001:db8::2")
	rules := []Rule{{peer, nodeaddr.Defaults()[0]}, {Port: nodeaddr.Port{Protocol: "tcp", Number: 80}}, {Port: nodeaddr.Port{Protocol: "tcp", Number: 443}}}
	const rich = "firewall-cmd --zone=dmz --add-rich-rule=rule family=ipv6 source address=2001:db8::2 port port=2377 protocol=tcp accept"
	const open = "firewall-cmd --zone=dmz --add-port=80/tcp --add-port=443/tcp"
	for want, firewall := range map[string]Firewall{
		"[]": {},
		"[[ufw allow proto tcp from 2001:db8::2 to any port 2377] [ufw allow proto tcp from any to any port 80,443]]": {Name: "ufw"},
		"[[ufw allow proto tcp from any to any port 80,443]]":                                                         {Name: "ufw", NoIPv6: true},
		fmt.Sprintf("[[%s] [%[1]s --permanent] [%s] [%[2]s --permanent]]", open, rich):                                {Name: "firewalld", Zones: []string{"dmz"}},
	} {
		if got := fmt.Sprint(firewall.Commands(rules)); got != want {
			t.Errorf("%+v: got %s", firewall, got)
		}
	}
}
