//go:build docker

package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// All hosts lose their power at once. The one with the database is back last,
// but before anybody could call it down: only what it says of its containers
// tells that none of them runs.
func TestRealHostsStartInOrderAfterAPowerCut(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 3)
	via := s.Host(2)
	db := harness.Pinned("db", s.Host(3).Name)
	web := harness.Pinned("web", s.Host(2).Name, api.Dependency{Service: "db", Condition: api.Started})
	for _, one := range []*stackspec.Service{&db, &web} {
		one.TaskTemplate.ContainerSpec.Command = []string{"/bin/sleep", "1000000"}
		one.Run = &runspec.Spec{PostStart: []runspec.Hook{{Cmd: []string{"/bin/sleep", "1"}}}}
		harness.Post(t, s.API[via], "/services/create", one)
	}
	old := map[string]string{}
	for _, name := range []string{"db", "web"} {
		old[name] = s.Converged(t, via, name, 1)[0].ID
	}
	for _, h := range s.Hosts() {
		harness.Must(t, h.PowerOff())
	}
	for _, h := range s.Hosts() {
		harness.Must(t, h.PowerOn(t.Context()))
		harness.Must(t, h.StartEngine(t.Context()))
		harness.StartDaemon(t, h)
	}
	began := time.Now()
	var since, base time.Time
	harness.WaitFor(t, "both to run again", func() (string, bool) {
		since, _ = harness.RunsSince(t, s.API[via], "web", old["web"])
		base, _ = harness.RunsSince(t, s.API[via], "db", old["db"])
		return fmt.Sprintf("web since %v, db since %v", since, base), !since.IsZero() && !base.IsZero()
	})
	t.Logf("web runs %v after db, %v after the last host was back", since.Sub(base), since.Sub(began))
	if since.Sub(base) < time.Second { // what web runs after its start takes that long
		t.Errorf("web runs since %v, db since %v", since, base)
	}
	if tasks := s.Converged(t, via, "web", 1); tasks[0].Status.State != swarm.TaskStateRunning {
		t.Errorf("%+v", tasks[0].Status)
	}
}
