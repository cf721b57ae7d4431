package problem

import (
	"testing"

	"shoal/raftstore/state"
)

func TestCloneCommandRepeatsTheRequest(t *testing.T) {
	for want, clone := range map[string]*state.Clone{
		"shoal clone shop test":                             {Source: "shop", Stack: "test"},
		"shoal clone --backup 4f2a --skip-jobs shop before": {Source: "shop", Stack: "before", Backup: "4f2a", SkipsJobs: true},
	} {
		if got := cloneCommand(clone); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
