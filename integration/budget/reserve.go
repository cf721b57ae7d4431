package budget

import (
	"path"
	"sync"
	"testing"
	"time"
)

var holders sync.Map //nolint:gochecknoglobals // the names of this process's tests that have slots

// ReserveHosts waits until the machine has room for a lab, and keeps that room until the test ends.
// A second lab of a test or of its subtests does not wait, because two such tests could wait for each other.
func ReserveHosts(t testing.TB, hosts int) {
	t.Helper()
	p, err := machinePool()
	if err != nil {
		t.Fatal(err)
	}
	for name := t.Name(); name != "."; name = path.Dir(name) {
		if _, hasSlots := holders.Load(name); hasSlots {
			return
		}
	}
	began := time.Now()
	taken, err := p.take(t.Context(), hosts)
	if err != nil {
		t.Fatal(err)
	}
	holders.Store(t.Name(), true)
	t.Cleanup(func() {
		holders.Delete(t.Name())
		taken.release()
	})
	if waited := time.Since(began); waited > time.Second {
		t.Logf("queued for %s behind other labs", waited.Round(time.Second))
	}
}

// RunScenarios runs functions side by side on a lab with the given number of hosts, and waits for them.
func RunScenarios(hosts int, scenarios []func()) error {
	p, err := machinePool()
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	defer running.Wait()
	own := make(chan struct{}, hosts)
	for _, scenario := range scenarios {
		release, err := p.admit(own)
		if err != nil {
			return err
		}
		running.Go(func() {
			defer release()
			scenario()
		})
	}
	return nil
}

// admit waits for one of a lab's own slots, or for a free one.
func (p pool) admit(own chan struct{}) (release func(), _ error) {
	for {
		select {
		case own <- struct{}{}:
			return func() { <-own }, nil
		case <-time.After(scenarioPoll):
		}
		taken, err := p.tryTake(1)
		if taken != nil || err != nil {
			return taken.release, err
		}
	}
}
