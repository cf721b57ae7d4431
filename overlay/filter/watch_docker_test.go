//go:build docker

package filter

import (
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netns"
)

func TestWatchTellsOwnChangesFromDamage(t *testing.T) {
	y := newYard(t)
	f := newFilter(t)
	notified := make(chan bool, 1000) // whether the table was damaged by then
	var watching sync.WaitGroup
	watching.Go(func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		if err := netns.Set(y.host); err != nil {
			t.Error(err)
			return
		}
		f.Watch(t.Context(), func() { notified <- f.tampered.Load() })
	})
	t.Cleanup(watching.Wait)
	for i := 0; len(notified) == 0 && !t.Failed(); i++ { // until it has subscribed
		y.run(fmt.Sprint("nft add table ip other", i))
	}
	w := both()
	change := func() {
		w.Peers = append(w.Peers, netip.AddrFrom4([4]byte{203, 0, 113, byte(len(w.Peers))}))
		apply(t, f, w)
	}
	// damage returns the number of notifications before its own.
	damage := func() (earlier int) {
		y.run("nft add chain inet shoal extra")
		for ; ; earlier++ {
			select {
			case tampered := <-notified:
				if tampered {
					return earlier
				}
			case <-time.After(time.Minute):
				t.Fatal("no notification")
			}
		}
	}
	change()
	damage()
	change() // must not hide the damage
	if r, err := f.Audit(); err != nil || len(r.Repaired) == 0 || strings.Contains(y.run("nft list chains inet"), "extra") {
		t.Fatalf("the damage was not repaired: %q, %v", r.Repaired, err)
	}
	change()
	if n := damage(); n > 0 {
		t.Errorf("%d notifications of own changes", n)
	}

	changesFirewall := func(command string) bool {
		y.run(command)
		<-notified
		return f.FirewallChanged()
	}
	changesFirewall("nft add table ip filter")
	for chain, want := range map[string]bool{"DOCKER-FORWARD": false, "DOCKER-USER": true, "FORWARD": true} {
		changesFirewall("nft add chain ip filter " + chain)
		if got := changesFirewall("nft insert rule ip filter " + chain + " accept"); got != want {
			t.Errorf("a rule in %s changes the firewall: %t, want %t", chain, got, want)
		}
	}

	changesFirewall("nft add table ip raw")
	changesFirewall("nft add chain ip raw PREROUTING")
	for _, verdict := range []string{"drop", "accept"} { // accept is last, because it leaves a notification unread
		want := verdict == "accept"
		y.run("nft add rule ip raw PREROUTING ip daddr 172.17.0.2 counter " + verdict)
		y.run("nft flush chain ip raw PREROUTING")
		if got := changesFirewall("nft add rule ip filter DOCKER-FORWARD accept"); got != want {
			t.Errorf("deleting a raw rule with %s changes the firewall: %t, want %t", verdict, got, want)
		}
	}
}
