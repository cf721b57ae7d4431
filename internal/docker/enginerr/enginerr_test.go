package enginerr

import (
	"slices"
	"testing"
)

func TestOnlyACommandIsAMissingExecutable(t *testing.T) {
	for text, want := range map[string]bool{
		`exec: "foo": executable file not found in $PATH`:                     true,
		`exec: "/foo": stat /foo: no such file or directory: unknown`:         true,
		`exec: "/etc": permission denied: unknown`:                            true,
		`failed to mount local volume: mount /srv: no such file or directory`: false,
		`adding custom device "/dev/dri": no such file or directory`:          false,
	} {
		if got := NoExecutable.Matches(text); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

func TestErrorsOfTheContainerdStore(t *testing.T) {
	const unresolved = `failed to resolve reference "reg.example/app:1": `
	for text, want := range map[string][]Kind{
		"unknown: error from registry: You have reached your unauthenticated pull rate limit.": {RegistryBusy},
		"error from registry: Rate exceeded":                                                   {RegistryBusy},
		"error from registry: retry-after: 1.2ms, allowed: 44000/minute":                       {RegistryBusy},
		"error from registry: too many requests":                                               {RegistryBusy},
		"error from registry: requested access to the resource is denied":                      {RegistryDenied},
		"error from registry: the image has critical vulnerabilities":                          nil,
		"failed to extract layer: write /var/lib/x: disk quota exceeded":                       nil,
		unresolved + "reg.example/app:1: not found":                                            {NoImage},
		unresolved + "unexpected status from HEAD: 429 Too Many Requests":                      {RegistryBusy},
		unresolved + "dial tcp 10.0.0.1:443: connect: connection refused":                      {RegistryUnreachable},
	} {
		got := slices.DeleteFunc([]Kind{RegistryUnreachable, RegistryBusy, RegistryDenied, NoImage}, func(k Kind) bool { return !k.Matches(text) })
		if !slices.Equal(got, want) {
			t.Errorf("%s: kinds %v, want %v", text, got, want)
		}
	}
}
