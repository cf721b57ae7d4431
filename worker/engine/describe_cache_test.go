package engine

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestFactsAreReadAfterEachChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache factsCache
		whileReading := func() {}
		want := func(when, fingerprint string, wantRead bool) {
			t.Helper()
			isRead := false
			_, err := cache.get(fingerprint, func() (facts, error) {
				isRead = true
				whileReading()
				return facts{}, nil
			})
			if err != nil || isRead != wantRead {
				t.Errorf("%s: read: %t, error: %v", when, isRead, err)
			}
		}
		want("first", "h1", true)
		want("without a watch", "h1", true)
		cache.invalidate(true)
		want("the watch has begun", "h1", true)
		want("nothing has changed", "h1", false)
		want("the host was renamed", "h2", true)
		time.Sleep(maxFactsAge)
		whileReading = func() { cache.invalidate(true) }
		want("much later", "h2", true)
		whileReading = func() {}
		want("an event arrived during the last read", "h2", true)
		want("nothing has changed since", "h2", false)
		cache.invalidate(false)
		want("the engine has stopped", "h2", true)
	})
}
