package dns

import (
	"bytes"
	"encoding/gob"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestStandbyReceivesTheWholeTable(t *testing.T) {
	var pipe bytes.Buffer
	var got snapshot
	if err := gob.NewEncoder(&pipe).Encode(snapshotOf(sample())); err != nil {
		t.Fatal(err)
	}
	if err := gob.NewDecoder(&pipe).Decode(&got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(sample(), got.table(), cmpopts.EquateEmpty(), cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{}, netip.AddrPort{})); diff != "" {
		t.Errorf("table (-want +got):\n%s", diff)
	}
}
