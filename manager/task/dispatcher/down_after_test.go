package dispatcher

import (
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestSettingsDecideWhenANodeIsDown(t *testing.T) {
	for name, c := range map[string]struct {
		heartbeat, ofNode, failover, want time.Duration
	}{
		"Swarm's default":  {heartbeat: 5 * time.Second, want: DownAfter},
		"a shorter period": {heartbeat: time.Second, want: DownAfter},
		"three periods":    {heartbeat: 20 * time.Second, want: time.Minute},
		"no overflow":      {heartbeat: 1 << 62, want: 24 * time.Hour},
		"longer on a node": {ofNode: time.Hour, want: time.Hour},
		"shorter on one":   {heartbeat: time.Minute, ofNode: 10 * time.Second, want: 10 * time.Second},
		"failover":         {ofNode: time.Hour, failover: 30 * time.Second, want: 30 * time.Second},
	} {
		settings := &state.Cluster{FeatureLevel: state.Level}
		settings.ID = "cluster"
		settings.Spec.Dispatcher.HeartbeatPeriod = c.heartbeat
		objects := []state.Object{settings, statetest.Node("far", func(n *state.Node) { n.DownAfter = c.ofNode })}
		if c.failover != 0 {
			claim := &state.VolumeClaim{ID: "claim", Spec: volumespec.Claim{Name: "data", Failover: &volumespec.Failover{After: c.failover}}}
			volume := &state.PersistentVolume{ID: "volume", Name: "data", Claimed: true, Phase: volumespec.Ready, Location: volumespec.Location{ID: "l", NodeID: "far"}}
			objects = append(objects, claim, volume)
		}
		v := cluster(0, objects...)
		start := now()
		l := newLedger(start)
		early := l.judge(v, start.Add(c.want-time.Millisecond), nobody)
		if isAwaited := c.want > DownAfter; len(early.down) > 0 || isAwaited != (len(early.awaited) == 1) {
			t.Errorf("%s: just before %s: %+v", name, c.want, early)
		}
		if late := l.judge(v, start.Add(c.want), nobody); len(late.down) != 1 {
			t.Errorf("%s: after %s: %+v", name, c.want, late)
		}
	}
}
