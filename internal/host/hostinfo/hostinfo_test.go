package hostinfo

import (
	"testing"
)

func TestStopsContainers(t *testing.T) {
	for jobs, want := range map[string]bool{
		"":                                   false,
		"71 shoal.service restart running\n": false,
		"71 shoal.service stop running\n":    false,
		"71 shoal.service stop running\n72 docker.service stop waiting\n":      true,
		"71 shoal.service   stop  running\n9  shutdown.target start waiting\n": true,
	} {
		if got := stopsContainers(jobs); got != want {
			t.Errorf("%q: got %v", jobs, got)
		}
	}
}
