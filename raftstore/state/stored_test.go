package state

import (
	"slices"
	"testing"

	"shoal/integration/stored"
)

func TestEveryKindHasAFixture(t *testing.T) {
	// A kind of the next release belongs here until that is recorded.
	neverWritten := []Kind{KindTrial, KindVolume, KindKeptInputs, KindBuiltImage, KindLoadedImage, KindClone, KindRehearsal}
	releases := stored.Releases()
	if last := releases[len(releases)-1]; last.Level < Level-1 {
		t.Errorf("the last fixture is of level %d: record the release of level %d", last.Level, Level-1)
	}
	stored.Each(t, 1, func(t *testing.T, f stored.Fixture) {
		isLast := f.Release == releases[len(releases)-1]
		changes := f.Changes(t)
		for _, k := range kinds {
			isRecorded := slices.ContainsFunc(changes, func(c stored.Change) bool { return Kind(c.Kind) == k.name && c.Object != nil })
			isRequired := isLast || k.level <= f.Level
			switch {
			case slices.Contains(neverWritten, k.name):
				if isRecorded {
					t.Errorf("the release has written a %s: remove the exception", k.name)
				}
			case isRequired && !isRecorded:
				t.Errorf("the fixture has no %s: see docs/contributing/fixtures.md", k.name)
			}
		}
	})
}
