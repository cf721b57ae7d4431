package stored

import (
	"encoding/json"
	"testing"
)

func TestMissing(t *testing.T) {
	for _, c := range []struct {
		got, want string
		missing   int
	}{
		{`{"a":1,"new":2}`, `{"a":1}`, 0},
		{`{}`, `{"a":0,"b":"","c":null,"d":[],"e":{"f":false}}`, 0},
		{`{"ignored":1}`, `{"ignored":2}`, 0},
		{`{}`, `{"a":1,"b":{"c":"x"},"d":[0]}`, 3},
		{`{"a":1}`, `{"a":0}`, 1},
		{`{"a":{}}`, `{"a":"x"}`, 1},
		{`[1,2]`, `[2,1]`, 2},
		{`[1,2]`, `[1]`, 1},
		{`9007199254740992`, `9007199254740993`, 1},
	} {
		if found := Missing(t, json.RawMessage(c.got), []byte(c.want), "ignored"); len(found) != c.missing {
			t.Errorf("%s against %s: got %q, want %d differences", c.got, c.want, found, c.missing)
		}
	}
}
