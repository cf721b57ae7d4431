package worker

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/container"
)

func TestRotationYieldsToOtherSettings(t *testing.T) {
	type config = container.LogConfig
	plain, size := config{Type: "json-file"}, map[string]string{"max-size": "1g"}
	for name, c := range map[string]struct {
		own, engine config
		want        string
	}{
		"no setting":       {config{}, plain, "{json-file map[max-file:3 max-size:20m]}"},
		"other option":     {config{Config: map[string]string{"tag": "a"}}, plain, "{json-file map[max-file:3 max-size:20m tag:a]}"},
		"service's limit":  {config{Config: size}, plain, "{ map[max-size:1g]}"},
		"service's driver": {config{Type: "syslog"}, plain, "{syslog map[]}"},
		"engine's limit":   {config{}, config{Type: "json-file", Config: size}, "{ map[]}"},
		"engine's driver":  {config{}, config{Type: "journald"}, "{ map[]}"},
		"unrelated limit":  {plain, config{Type: "local", Config: size}, "{json-file map[max-file:3 max-size:20m]}"},
	} {
		if got := fmt.Sprint(withRotation(c.own, c.engine)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
