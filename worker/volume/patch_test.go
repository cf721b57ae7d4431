package volume

import "testing"

func TestHasFewHoles(t *testing.T) {
	for name, test := range map[string]struct {
		source usage
		want   bool
	}{
		"no holes":                  {usage{Allocated: 800, Filled: 800, Largest: 400}, true},
		"an eighth of the data":     {usage{Allocated: 800, Filled: 900, Largest: 400}, true},
		"more than an eighth":       {usage{Allocated: 800, Filled: 901, Largest: 400}, false},
		"more than the largest":     {usage{Allocated: 800, Filled: 900, Largest: 99}, false},
		"1.0 does not report holes": {usage{Allocated: 800, Largest: 400}, false},
	} {
		if got := test.source.hasFewHoles(); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
