package node

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/overview"
	"shoal/api/usage"
	"shoal/api/volumespec"
	"shoal/cli/command"
)

type exitStatus int

func (e exitStatus) Error() string { return "exit status " + strconv.Itoa(int(e)) }
func (e exitStatus) ExitCode() int { return int(e) }

// hosts is a cluster of the leader h1 and of h2. A reboot begins 20 s after the command and takes
// three minutes, during which no manager responds.
type hosts struct {
	h2               api.Maintenance
	exit             error
	noReboot, breaks bool
	refreshTime      time.Duration // of a standby copy, from the leader's reboot
	drained          string
	rebootAt         map[string]time.Time
	steps            []string
}

func (h *hosts) outage() error {
	for _, at := range h.rebootAt {
		if since := time.Since(at); since >= 0 && since < 3*time.Minute {
			return errdefs.ErrUnavailable
		}
	}
	return nil
}

func (h *hosts) Overview(context.Context, overview.Query) (overview.Overview, error) {
	leader := &api.ManagerStatus{Leader: true}
	o := overview.Overview{Nodes: []overview.Node{
		{ID: "h1", Name: "h1", Addr: "a1", ManagerStatus: leader}, {ID: "h2", Name: "h2", Addr: "a2"},
	}}
	if h.breaks && len(h.steps) > 0 {
		o.Services = []overview.Service{{Name: "db", Desired: 1}}
	}
	return o, h.outage()
}

func (h *hosts) rebooted(id string) bool {
	return !h.rebootAt[id].IsZero() && time.Since(h.rebootAt[id]) > 0
}

func (h *hosts) NodeUsage(_ context.Context, ids ...string) ([]usage.NodeUsage, error) {
	return []usage.NodeUsage{{Host: &usage.Host{BootID: strconv.FormatBool(h.rebooted(ids[0]))}}}, h.outage()
}

func (h *hosts) InspectMaintenance(_ context.Context, id string) (st api.Maintenance, _ error) {
	if id == "h2" {
		st = h.h2
	}
	if id == h.drained {
		st.Restore = swarm.NodeAvailabilityPause
	}
	st.Ready = true
	return st, h.outage()
}

func (h *hosts) StartMaintenance(_ context.Context, id string) error {
	h.drained, h.steps = id, append(h.steps, id)
	return nil
}

func (h *hosts) ListClaims(context.Context) ([]volumespec.ClaimStatus, error) {
	ready := time.Since(h.rebootAt["h1"]) >= h.refreshTime
	failover, users := volumespec.Claim{Failover: &volumespec.Failover{}}, []string{"db"}
	return []volumespec.ClaimStatus{
		{Volumes: []volumespec.Volume{{Ref: "cache", Services: users}}},
		{Claim: failover, Volumes: []volumespec.Volume{{Ref: "unused"}, {Ref: "db", Services: users, FailoverReady: ready}}},
	}, h.outage()
}

func (h *hosts) maintain(t *testing.T, flag string) string {
	t.Helper()
	var out strings.Builder
	m := newMaintenance(&command.Shell{Out: &out, Err: &out, Root: (&command.Command{}).Link()})
	m.cluster, m.argv, h.rebootAt = h, []string{"patch", "{addr}", "a b"}, map[string]time.Time{}
	m.execute = func(_ context.Context, n overview.Node) error {
		h.steps = append(h.steps, "run")
		if !h.noReboot {
			h.rebootAt[n.ID] = time.Now().Add(20 * time.Second)
		}
		return h.exit
	}
	m.moveVolume = func(_ context.Context, id string) error {
		h.steps, h.h2.Volumes = append(h.steps, id), h.h2.Volumes[1:]
		return nil
	}
	m.setAvailability = func(_ context.Context, id string, to swarm.NodeAvailability) error {
		if !h.rebootAt[id].IsZero() && !h.rebooted(id) {
			t.Errorf("%s was restored before its reboot", id)
		}
		h.drained, h.steps = "", append(h.steps, string(to))
		return nil
	}
	all, err := h.Overview(t.Context(), overview.Query{})
	if name, value, ok := strings.Cut(flag, "="); ok {
		err = m.flags.Find(name).Set(value)
	}
	err = errors.Join(err, m.run(t.Context(), all.Nodes))
	return fmt.Sprint(out.String(), err)
}

func TestMaintain(t *testing.T) {
	const both, done = "h2 run pause h1 run pause", "h1\n<nil>"
	data := api.Maintenance{Volumes: []api.MovableVolume{{ID: "v1", Failover: true}, {ID: "v2"}}}
	limited := api.Maintenance{Volumes: data.Volumes, Staying: []api.StayingTask{{Budget: "a budget"}}}
	cache := api.Maintenance{Volumes: []api.MovableVolume{{ID: "v3", StartsEmpty: true}}}
	two := api.Maintenance{LosesQuorum: true, Voters: 2}
	for name, c := range map[string]struct {
		hosts
		flag, want, output string
	}{
		"late reboot":     {hosts{}, "", both, done},
		"255 and reboot":  {hosts{exit: exitStatus(255)}, "", both, done},
		"no reboot":       {hosts{noReboot: true}, "", both, done},
		"255 only":        {hosts{exit: exitStatus(255), noReboot: true}, "", "h2 run", "the host did not reboot"},
		"failure":         {hosts{exit: exitStatus(1)}, "reboot-wait=0", "h2 run", "--resume --reboot-wait=0 h2 h1 -- patch '{addr}' 'a b'"},
		"no return":       {hosts{}, "wait-timeout=10s", "h2 run", "shoal node update --availability pause h2"},
		"resume":          {hosts{drained: "h1"}, "resume=true", "run pause h2 run pause", "h2\n<nil>"},
		"another run":     {hosts{drained: "h1"}, "", "", "add --resume"},
		"starts empty":    {hosts{h2: cache}, "", "h2 v3 run pause h1 run pause", done},
		"broken service":  {hosts{breaks: true}, "", "h2 run pause", "shoal node maintain h1 --"},
		"ignored service": {hosts{breaks: true}, "ignore-service=db", both, done},
		"stuck drain":     {hosts{h2: api.Maintenance{Leaving: 1}}, "", "h2 pause", "still waiting after 15m"},
		"budget":          {hosts{h2: limited}, "", "", "a budget does not allow"},
		"quorum":          {hosts{h2: two}, "", "", "add --allow-quorum-loss"},
		"quorum waived":   {hosts{h2: two}, "allow-quorum-loss=true", both, done},
		"failover":        {hosts{h2: data}, "", "h2 v1 run pause h1 run pause", done},
		"new standby":     {hosts{refreshTime: 5 * time.Minute}, "", both, "db cannot fail over yet (see 'shoal volume ls')\n" + done},
		"no standby":      {hosts{refreshTime: time.Hour}, "", both, "after 15m0s: volume db cannot fail over"},
		"ignored standby": {hosts{refreshTime: time.Hour}, "ignore-service=db", both, done},
		"resumed standby": {hosts{drained: "h1", refreshTime: time.Hour}, "resume=true", "run pause h2 run pause", "db cannot fail over"},
		"with data":       {hosts{h2: data}, "with-data=true", "h2 v1 v2 run pause h1 run pause", done},
		"dry run":         {hosts{h2: data}, "dry-run=true", "", "h2: patch a2 'a b'"},
	} {
		synctest.Test(t, func(t *testing.T) {
			out := c.maintain(t, c.flag)
			if got := strings.Join(c.steps, " "); got != c.want || !strings.Contains(out, c.output) {
				t.Errorf("%s: steps %q, want %q and %q in:\n%s", name, got, c.want, c.output, out)
			}
		})
	}
}

func TestMaintainRefusesNamesThatAreNotOneWord(t *testing.T) {
	for name, valid := range map[string]bool{"db-1.example": true, "-v": false, "a b": false, "a;b": false, "": false} {
		err := new(maintenance).checkNode(overview.Node{Name: name, Addr: "2001:db8::1"}, api.Maintenance{Ready: true})
		if (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}
