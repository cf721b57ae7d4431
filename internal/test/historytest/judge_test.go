package historytest

import (
	"testing"
	"time"
)

// A judge that finds nothing wrong is worth nothing if it never would.
func TestJudge(t *testing.T) {
	first := operation{kind: create, value: "a", result: done, call: 1, answered: 2}
	for _, c := range []struct {
		name  string
		legal bool
		ops   []operation
	}{
		{"what was written is read", true, []operation{{kind: read, value: "a", result: done, call: 3, answered: 4}}},
		{"a write is lost", false, []operation{{kind: read, result: refused, call: 3, answered: 4}}},
		{"two that overlap have either order", true, []operation{
			{kind: remove, result: done, call: 3, answered: 6}, {kind: read, value: "a", result: done, call: 4, answered: 5},
		}},
		{"an old value is read", false, []operation{
			{kind: update, old: "a", value: "b", result: done, call: 3, answered: 4}, {kind: read, value: "a", result: done, call: 5, answered: 6},
		}},
		{"two updates of one version", false, []operation{
			{kind: update, old: "a", value: "b", result: done, call: 3, answered: 5}, {kind: update, old: "a", value: "c", result: done, call: 4, answered: 6},
		}},
		{"an unknown write may come late", true, []operation{
			{kind: update, old: "a", value: "b", result: unknown, call: 3, answered: 4},
			{kind: read, value: "a", result: done, call: 5, answered: 6},
			{kind: read, value: "b", result: done, call: 7, answered: 8},
		}},
		{"or never", true, []operation{
			{kind: remove, result: unknown, call: 3, answered: 4}, {kind: read, value: "a", result: done, call: 5, answered: 6},
		}},
		{"a refused write comes late", false, []operation{
			{kind: update, old: "a", value: "b", result: never, call: 3, answered: 4}, {kind: read, value: "b", result: done, call: 5, answered: 6},
		}},
		{"a refusal without a reason", false, []operation{{kind: update, old: "a", value: "b", result: refused, call: 3, answered: 4}}},
		{"an answer that the API does not give", false, []operation{{kind: read, result: strange, call: 3, answered: 4}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := &History{}
			for _, op := range append([]operation{first}, c.ops...) {
				h.note(op, 0, nil)
			}
			if v := h.Judge(time.Minute); (v.Err == nil) != c.legal || v.Undecided > 0 {
				t.Errorf("%+v", v)
			}
		})
	}
}
