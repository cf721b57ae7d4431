package command

import (
	"testing"
	"time"

	"shoal/cli/connect/contexts"
)

func TestOnlyAManagerWithABuildCacheIsAwaited(t *testing.T) {
	stored := contexts.Context{
		Node:     "ssh://h1",
		Managers: []contexts.Manager{{Address: "ssh://h3"}, {Address: "ssh://h2"}, {Address: "ssh://h1"}},
		Builders: map[string]string{"built": "ssh://h2", "built on a removed node": "ssh://h4"},
	}
	for stack, want := range map[string]struct {
		first     string
		headStart time.Duration
	}{
		"built":                   {"ssh://h2", builderHeadStart},
		"built on a removed node": {"ssh://h1", 0},
		"new":                     {"ssh://h1", 0},
	} {
		var s Shell
		s.PreferBuilder(stack)
		got := s.sshConfig(Host{Addr: stored.Host(), stored: &stored})
		if got.Preferred != want.first || got.HeadStart != want.headStart {
			t.Errorf("%s: got %s for %s, want %+v", stack, got.Preferred, got.HeadStart, want)
		}
	}
}
