package allocator

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// addService creates a service on network "net" and returns its virtual IP.
func addService(t *testing.T, store *statetest.Store, name string) netip.Addr {
	t.Helper()
	s, r := statetest.Service(name, 1, on("net"))
	var err error
	if s.Endpoint, err = Endpoint(store.View(), s); err != nil {
		t.Fatal(err)
	}
	store.Put(s, r)
	return netip.MustParsePrefix(s.Endpoint.VirtualIPs[0].Addr).Addr()
}

func TestVirtualIPsAreReusedInOrderOfRelease(t *testing.T) {
	store := statetest.New(subnetOf("net", "10.1.0.0/29"))
	a, b, c := addService(t, store, "a"), addService(t, store, "b"), addService(t, store, "c")
	store.Apply(state.Delete(state.KindService, "c"))
	detached, _ := statetest.Service("a", 1)
	store.Put(detached)
	store.Apply(state.Delete(state.KindService, "b"))
	var got []netip.Addr
	for i := range 5 {
		got = append(got, addService(t, store, fmt.Sprint("new", i)))
	}
	if want := []netip.Addr{c.Next(), c.Next().Next(), c, a, b}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTasksAndContainersTakeAReleasedVirtualIPLast(t *testing.T) {
	n := subnetOf("net", "10.1.0.0/26")
	store := statetest.New(n)
	released := addService(t, store, "api")
	addService(t, store, "web")
	store.Apply(state.Delete(state.KindService, "api"))
	if got, err := FreeAddr(store.View(), "net", n.Pools[0], netip.Addr{}); err != nil || got == released {
		t.Errorf("container address: got %v, %v; want one other than %v", got, err, released)
	}
	turn, _ := loop(t, store)
	for _, free := Room(store.View(), n); free > 0; free-- {
		store.Put(newTask(fmt.Sprint("t", free), "web"))
		turn()
		if used := store.View().AddrUsed(released); used != (free == 1) {
			t.Fatalf("with %d addresses free, released address used: %v", free, used)
		}
	}
}
