package natural

import (
	"cmp"
	"testing"
)

func TestCompare(t *testing.T) {
	sorted := []string{"", "node", "node2", "node2a", "node02", "node10", "nodes"}
	for i, a := range sorted {
		for j, b := range sorted {
			if got := Compare(a, b); got != cmp.Compare(i, j) {
				t.Errorf("Compare(%q, %q) = %d", a, b, got)
			}
		}
	}
}
