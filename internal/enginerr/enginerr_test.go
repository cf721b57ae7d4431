package enginerr

import "testing"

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
