package logstore

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/tasklog"
	"shoal/integration/stored"
)

func TestLogsOfReleasesAreFound(t *testing.T) {
	stored.Each(t, stored.LevelHistory, func(t *testing.T, f stored.Fixture) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(f.StoppedAt))
			n := newNode(t, func(c *Config) { c.Dir = f.Path(stored.Worker, "worker", "logs") })
			w := httptest.NewRecorder()
			request := tasklog.Search{Selectors: []tasklog.Selector{{Service: "talker"}}, Filter: lastHour(), Removed: true}
			if err := n.Search(t.Context(), w, request); err != nil {
				t.Fatal(err)
			}
			var got strings.Builder
			for line := range tasklog.NewDecoder(w.Body, func(g tasklog.Gap) { t.Errorf("gap: %+v", g) }).Lines() {
				fmt.Fprintf(&got, "%s %s\n", line.Time.UTC().Format("2006-01-02T15:04:05.000000000Z"), line.Text)
			}
			if want := string(f.Read(t, "expected/talker.log")); want == "" || got.String() != want {
				t.Errorf("got\n%s\nwant\n%s", &got, want)
			}
		})
	})
}
