package platform

import (
	"testing"

	"github.com/containerd/platforms"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"linux/x86_64": "linux/amd64", "linux/aarch64": "linux/arm64", "arm64": "linux/arm64", "linux/armhf": "linux/arm",
		"linux/arm/6": "linux/arm/v6", "windows/amd64": "windows/amd64", "": "", "pentium": "", "linux/": "", "linux/arm/v7/x": "",
	} {
		p, err := Parse(text)
		if (err != nil) != (want == "") || err == nil && platforms.Format(p) != want {
			t.Errorf("%q: got %v and error %v, want %q", text, p, err, want)
		}
	}
}

func TestSatisfiesAndEqual(t *testing.T) {
	for _, c := range []struct {
		have, wanted     string
		satisfies, equal bool
	}{
		{"linux/amd64", "", true, false},
		{"linux/amd64", "linux/x86_64", true, true},
		{"linux/arm64/v8", "linux/aarch64", true, true},
		{"linux/arm64", "linux/arm64/v8", true, true},
		{"linux/arm64", "arm64", true, true},
		{"linux/arm", "linux/arm/v6", true, false},
		{"linux/arm/v6", "linux/arm/v7", true, false},
		{"linux/arm/v7", "linux/arm/v6", false, false},
		{"linux/amd64", "linux/arm64", false, false},
		{"windows/amd64", "linux/amd64", false, false},
		{"", "linux/amd64", false, false},
		{"linux/amd64", "pentium", false, false},
	} {
		if got := Satisfies(c.have, c.wanted); got != c.satisfies {
			t.Errorf("Satisfies(%q, %q) = %t", c.have, c.wanted, got)
		}
		if got := Equal(c.have, c.wanted); got != c.equal {
			t.Errorf("Equal(%q, %q) = %t", c.have, c.wanted, got)
		}
	}
}

func TestNamesOfArchitectures(t *testing.T) {
	for name, want := range map[string]string{"x86_64": "amd64", "aarch64": "arm64", "arm64": "arm64", "armv7l": "arm", "s390x": "s390x", "": ""} {
		if got := Architecture(name); got != want {
			t.Errorf("Architecture(%q) = %q, want %q", name, got, want)
		}
	}
	for name, want := range map[string]string{"amd64": "x86_64", "arm64": "aarch64", "s390x": "s390x"} {
		if got := Machine(name); got != want {
			t.Errorf("Machine(%q) = %q, want %q", name, got, want)
		}
	}
}
