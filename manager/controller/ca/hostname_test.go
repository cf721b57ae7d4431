package ca

import (
	"strings"
	"testing"
)

func TestJoinWarnsOfAnEqualHostname(t *testing.T) {
	f := newFixture(t)
	r, clone := request(t), request(t)
	r.Token = f.tokens(t).Worker
	r.Hostname = "db"
	clone.Token = r.Token
	clone.Hostname = "DB"
	first, err := f.Join(t.Context(), r, somewhere(2))
	if err != nil || len(first.Warnings) > 0 {
		t.Fatalf("got %+v, %v", first, err)
	}
	second, err := f.Join(t.Context(), clone, somewhere(3))
	if err != nil || len(second.Warnings) != 1 || !strings.Contains(second.Warnings[0], "shoal node rm "+first.NodeID) {
		t.Errorf("got %+v, %v", second, err)
	}
}
