package volumespec

import "testing"

func TestDockerAccess(t *testing.T) {
	for _, a := range []Access{SingleWriter, SingleNode, OneWriter, Many, ReadOnly} {
		if got, err := DockerAccess(a.Docker()); got != a || err != nil {
			t.Errorf("%s became %s, %v", a, got, err)
		}
	}
	for pair, want := range map[[2]string]Access{
		{"", ""}: SingleWriter, {"multi", "none"}: SingleWriter, {"single", "onewriter"}: SingleWriter, {"single", "readonly"}: ReadOnly,
		{"global", "all"}: "", {"multi", "some"}: "",
	} {
		if got, err := DockerAccess(pair[0], pair[1]); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", pair, got, err, want)
		}
	}
}

func TestParseAccess(t *testing.T) {
	for name, want := range map[string]Access{
		"rwop": SingleWriter, "RWO": SingleNode, "rwx": Many, "rox": ReadOnly, "one-writer": OneWriter, "": "", "rw": "",
	} {
		if got, err := ParseAccess(name); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", name, got, err, want)
		}
	}
}
