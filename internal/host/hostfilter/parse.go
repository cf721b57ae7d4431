package hostfilter

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	iptablesWord = regexp.MustCompile(`"[^"]*"|\S+`)
	nftHook      = regexp.MustCompile(`^type filter hook (\w+)`)
	nftSet       = regexp.MustCompile(`\{[^{}]*\}`)
	// nftNoise matches what has no effect on the verdict.
	nftNoise = regexp.MustCompile(`\b(comment|prefix) "[^"]*"|\bcounter\b( packets \d+ bytes \d+)?|\blog\b|\b(level|flags all) ?\w*|\bwith .*|;`)
	// nftUsual matches conditions that an ordinary client meets.
	nftUsual     = regexp.MustCompile(`\blimit rate \d+/\w+( burst \d+ packets)?|\b(meta )?pkttype (host|unicast)`)
	nftCondition = regexp.MustCompile(`\b(tcp dport|udp dport|th dport|ip6? saddr|ct state|iifname|iif|ip protocol|meta l4proto) (\S+)`)
	nftVerdict   = regexp.MustCompile(`\b(accept|drop|reject|return|jump|goto)\b *(\S*) *$`)
)

// parseIptables reads the filter table in the format of iptables-save.
func parseIptables(lines []string, ipv6 bool) (chains []*chain) {
	byName := map[string]*chain{}
	isFilter := false
	for i, line := range lines {
		words := iptablesWord.FindAllString(line, -1)
		switch {
		case len(words) == 0:
		case strings.HasPrefix(line, "*"):
			isFilter = words[0] == "*filter"
		case !isFilter:
		case strings.HasPrefix(line, ":"):
			c := &chain{family: family(ipv6), name: words[0][1:], dropsByDefault: slices.Contains(words, "DROP")}
			c.hook = map[string]string{"INPUT": "input"}[c.name] // the daemon adds its own exceptions to FORWARD
			byName[c.name] = c
			chains = append(chains, c)
		case len(words) > 2 && words[0] == "-A" && byName[words[1]] != nil:
			c := byName[words[1]]
			r := iptablesRule(words[2:])
			// These chains have rules while ufw or firewalld is active, which then decides.
			if c.name == "ufw-before-input" || c.name == "ufw6-before-input" || c.name == "INPUT_ZONES" {
				r = rule{verdict: "accept"}
			}
			r.line = i
			r.position = strconv.Itoa(len(c.rules) + 1)
			c.rules = append(c.rules, r)
		case words[0] == "COMMIT":
			for _, c := range chains {
				c.endLine = i
			}
			return chains
		}
	}
	return nil // the output was cut off
}

func iptablesRule(words []string) rule {
	r := rule{text: strings.Join(words, " ")}
	var ignored string
	options := map[string]*string{
		"-p": &r.protocols, "--dport": &r.ports, "--dports": &r.ports, "-s": &r.sources, "--state": &r.states, "--ctstate": &r.states,
		"-i": &r.link, "-j": &r.target, "-g": &r.target, "-m": &ignored, "--comment": &ignored, "--reject-with": &ignored,
		"--limit": &ignored, "--limit-burst": &ignored,
	}
	for i := 0; i < len(words); i++ {
		if value := options[words[i]]; value != nil && i+1 < len(words) {
			i++
			*value = words[i]
		} else {
			r.hasOtherCondition = true
		}
	}
	switch {
	case slices.Contains([]string{"ACCEPT", "DROP", "REJECT", "RETURN"}, r.target):
		r.verdict = strings.ToLower(r.target)
	case slices.Contains(words, "-g"):
		r.verdict = "goto"
	}
	return r
}

// parseNft reads tables with one statement on each line, as nft prints them.
func parseNft(lines []string) (chains []*chain) {
	var table []string
	var c *chain
	depth := 0
	for i, line := range lines {
		text, remark, _ := strings.Cut(line, "#")
		words := strings.Fields(text)
		text = strings.Join(words, " ")
		before := depth
		depth += strings.Count(text, "{") - strings.Count(text, "}")
		isContinued := before > 2 || i > 0 && strings.HasSuffix(lines[i-1], `\`)
		switch {
		case before == 0:
			table = words
		case before == 1 && depth == 2 && len(table) == 4 && words[0] == "chain":
			c = &chain{family: table[1], table: table[2], name: words[1]}
		case isContinued && depth < 2:
			c = nil // it has no line before which a rule could be added
		case c == nil || isContinued:
		case depth < 2:
			c.endLine = i
			if !c.isFromIptables() {
				chains = append(chains, c)
			}
			c = nil
		default:
			c.addStatement(text, i, strings.TrimPrefix(remark, " handle "))
		}
	}
	return chains
}

func (c *chain) isFromIptables() bool {
	return c.family != "inet" && c.table == "filter" && (c.name == "INPUT" || c.name == "FORWARD")
}

func (c *chain) addStatement(text string, line int, handle string) {
	if hook := nftHook.FindStringSubmatch(text); hook != nil {
		c.hook = hook[1]
	}
	if strings.HasPrefix(text, "type ") || strings.HasPrefix(text, "policy ") {
		c.dropsByDefault = c.dropsByDefault || strings.Contains(text, "policy drop")
		return
	}
	r := nftRule(text)
	r.line = line
	r.position = handle
	c.rules = append(c.rules, r)
}

func nftRule(text string) rule {
	r := rule{text: text}
	text = nftNoise.ReplaceAllString(text, "")
	text = nftUsual.ReplaceAllString(text, "")
	text = nftSet.ReplaceAllStringFunc(text, strings.NewReplacer("{", "", "}", "", " ", "").Replace)
	if verdict := nftVerdict.FindStringSubmatch(text); verdict != nil {
		r.verdict = verdict[1]
		r.target = verdict[2]
		text = strings.TrimSuffix(text, verdict[0])
	}
	for _, match := range nftCondition.FindAllStringSubmatch(text, -1) {
		value := strings.ReplaceAll(match[2], `"`, "")
		switch key := match[1]; key {
		case "tcp dport", "udp dport":
			r.protocols = strings.TrimSuffix(key, " dport")
			r.ports = value
		case "th dport":
			r.ports = value
		case "ip saddr", "ip6 saddr":
			r.sources = value
		case "ct state":
			r.states = value
		case "iif", "iifname":
			r.link = value
		default:
			r.protocols = value
		}
	}
	r.hasOtherCondition = strings.TrimSpace(nftCondition.ReplaceAllString(text, "")) != ""
	return r
}
