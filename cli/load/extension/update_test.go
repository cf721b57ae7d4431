package extension

import "testing"

func TestParsePercent(t *testing.T) {
	for text, want := range map[string]int{"25%": 25, "100%": 100, "0%": 0, "101%": 0, "25": 0, "%": 0} {
		if got, err := parsePercent(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%s: got %d, %v", text, got, err)
		}
	}
}
