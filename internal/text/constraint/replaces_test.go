package constraint

import "testing"

func TestNodeMeetsTheHostnamesThatItReplaces(t *testing.T) {
	node := Facts{Hostname: "new", NodeLabels: map[string]string{ReplacesLabel: "h1,h2"}}
	for expression, want := range map[string]bool{
		"node.hostname == new":          true,
		"node.hostname == H2":           true,
		"node.hostname == h3":           false,
		"node.hostname in (h1, h3)":     true,
		"node.hostname != h1":           true,
		"node.hostname != new":          false,
		"node.hostname notin (h1, h2)":  true,
		"node.hostname notin (h1, new)": false,
		"node.id == h1":                 false,
	} {
		parsed, err := Parse([]string{expression})
		if err != nil || MatchAll(parsed, node) != want {
			t.Errorf("%s: want %v, got %v", expression, want, err)
		}
	}
}
