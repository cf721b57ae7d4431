package schedspec

import "testing"

func TestParseToleration(t *testing.T) {
	for text, want := range map[string]string{
		"gpu": "gpu", "a.io/b=c:NoSchedule": "a.io/b=c:no-schedule", "*": "*", "*:PreferNoSchedule": "*:prefer-no-schedule",
		"": "", ":no-execute": "", "a:": "", "a:never": "", "a b": "", "a=b=c": "",
	} {
		got, err := ParseToleration(text)
		if (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("ParseToleration(%q) = %v, %v; want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"gpu", "*:no-execute", "=a:no-execute"} {
		if _, err := ParseTaint(text); err == nil {
			t.Errorf("taint %q is accepted", text)
		}
	}
}

func TestPercentagesRoundUp(t *testing.T) {
	for b, want := range map[Budget]int{
		{MinAvailable: "50%"}: 4, {MaxUnavailable: "50%"}: 3, {MaxUnavailable: "1%"}: 6, {MaxUnavailable: "0%"}: 7,
		{MaxUnavailable: "9"}: 0, {MinAvailable: "9"}: 9,
	} {
		if got := b.Required(7); got != want {
			t.Errorf("%v requires %d of 7, want %d", b, got, want)
		}
	}
}
