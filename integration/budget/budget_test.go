package budget

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// withSlots runs a test in virtual time, with a pool of its own.
func withSlots(t *testing.T, size string, test func(*testing.T, pool)) {
	t.Helper()
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("SHOAL_LAB_SLOTS", size)
	p, err := machinePool()
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) { test(t, p) })
	all, err := p.tryTake(p.size)
	if all == nil {
		t.Errorf("slots were not released: %v", err)
	}
	all.release()
}

func TestLabWaitsForRoom(t *testing.T) {
	for hosts, want := range map[int]time.Duration{2: 0, 3: time.Minute, 50: time.Minute} {
		withSlots(t, "5", func(t *testing.T, p pool) {
			other, err := p.take(t.Context(), 3)
			if err != nil {
				t.Fatal(err)
			}
			defer other.release()
			defer time.AfterFunc(time.Minute, other.release).Stop()
			began := time.Now()
			ReserveHosts(t, hosts)
			ReserveHosts(t, hosts) // must not wait for the first
			if waited := time.Since(began).Truncate(time.Second); waited != want {
				t.Errorf("%d hosts waited %s, want %s", hosts, waited, want)
			}
		})
	}
}

func TestScenariosUseOwnAndFreeSlots(t *testing.T) {
	for size, want := range map[string]time.Duration{"2": 3 * time.Minute, "3": 2 * time.Minute, "6": time.Minute} {
		withSlots(t, size, func(t *testing.T, _ pool) {
			ReserveHosts(t, 2)
			began := time.Now()
			err := RunScenarios(2, slices.Repeat([]func(){func() { time.Sleep(time.Minute) }}, 6))
			if took := time.Since(began).Truncate(time.Second); err != nil || took != want {
				t.Errorf("six scenarios with %s slots took %s, %v; want %s", size, took, err, want)
			}
		})
	}
}

func TestInvalidSize(t *testing.T) {
	for _, size := range []string{"0", "many"} {
		t.Setenv("SHOAL_LAB_SLOTS", size)
		if _, err := machinePool(); err == nil {
			t.Errorf("%q is accepted", size)
		}
	}
}
