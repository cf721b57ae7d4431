package problem

import (
	"fmt"
	"testing"
	"time"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// BenchmarkRound reports the share of a core that the leader spends on a healthy cluster.
func BenchmarkRound(b *testing.B) {
	const nodes, services, replicas = 1000, 5000, 20
	objects := []state.Object{&state.Cluster{FeatureLevel: state.Level}}
	for i := range nodes {
		objects = append(objects, statetest.Node(fmt.Sprint("n", i)))
	}
	for i := range services {
		service, revision := statetest.Service(fmt.Sprint("s", i), replicas)
		objects = append(objects, service, revision)
		for slot := 1; slot <= replicas; slot++ {
			objects = append(objects, statetest.Task(fmt.Sprint("t", i, "-", slot), service.ID, slot, fmt.Sprint("n", (i+slot)%nodes)))
		}
	}
	f := facts{view: statetest.New(objects...).View(), now: time.Now(), samples: &samples{}}
	t := newTracker(clusterKinds())
	for b.Loop() {
		if problems := t.observe(b.Context(), f).Problems(); len(problems) > 0 {
			b.Fatalf("got %+v", problems)
		}
	}
	b.ReportMetric(100*b.Elapsed().Seconds()/float64(b.N)/checkEvery.Seconds(), "%core")
}
