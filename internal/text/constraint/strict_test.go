package constraint

import "testing"

func TestParseStrictOnlyAddsChecksOfMeaning(t *testing.T) {
	for expression, want := range map[string]struct{ parse, strict bool }{
		"NODE.ROLE != Manager":  {true, true},
		"node.ip==192.0.2.0/24": {true, true},
		"node.labels.-a==b":     {true, true},
		"engine.labels.a==b\tc": {true, true},
		"node.color==red":       {true, false},
		"node.labels.==a":       {true, false},
		"node.role==leader":     {true, false},
		"node.labels.a!=b==c":   {false, false},
		"node.labels.a/b==c":    {true, true},
		"node.id==":             {false, false},
		"node.id=a":             {false, false},
	} {
		if _, err := Parse([]string{expression}); (err == nil) != want.parse {
			t.Errorf("Parse(%q): %v", expression, err)
		}
		if _, err := ParseStrict(expression); (err == nil) != want.strict {
			t.Errorf("ParseStrict(%q): %v", expression, err)
		}
	}
}
