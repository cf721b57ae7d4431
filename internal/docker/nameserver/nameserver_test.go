package nameserver

import (
	"slices"
	"testing"
)

func TestFallbacksComeLast(t *testing.T) {
	got := WithFallbacks([]string{"10.0.2.1", "fd00::53", "invalid"})
	want := []string{"10.0.2.1", "fd00::53", "invalid", "0000:0000:0000:0000:0000:ffff:0a00:0201"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
