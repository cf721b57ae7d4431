package autoscaler

import (
	"context"
	"fmt"
	"testing"
	"time"

	"shoal/api/autoscale"
	"shoal/api/usage"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// steadyTerm has services with three tasks each at their CPU target, on 100 nodes.
func steadyTerm(b *testing.B, services int) (*term, *statetest.Store) {
	objects, reports := []state.Object{&state.Cluster{FeatureLevel: state.Level}}, map[string]usage.Report{}
	for i := range 100 {
		objects = append(objects, statetest.Node(fmt.Sprint("n", i)))
	}
	for i := range services {
		s, r := statetest.Service(fmt.Sprintf("s%05d", i), 3)
		s.Autoscale = &autoscale.Policy{Min: 1, Max: 10, CPU: autoscale.Target{Percent: 50}, Warmup: new(time.Duration(0))}
		objects = append(objects, s, r)
		for slot := range 3 {
			t := statetest.Task(fmt.Sprint(s.ID, ".", slot), s.ID, slot+1, fmt.Sprint("n", (3*i+slot)%100))
			objects = append(objects, t)
			reports[t.NodeID] = usage.Report{Tasks: append(reports[t.NodeID].Tasks, usage.Task{ID: t.ID, NanoCPUs: 5e8})}
		}
	}
	store := statetest.New(objects...)
	c, err := New(Config{Store: store, Usage: func(_ context.Context, id string) (usage.Report, error) { return reports[id], nil }})
	if err != nil {
		b.Fatal(err)
	}
	return newTerm(c), store
}

// BenchmarkEvaluate compares a round over 5,000 policies with one over 500.
func BenchmarkEvaluate(b *testing.B) {
	small, _ := steadyTerm(b, 500)
	large, store := steadyTerm(b, 5000)
	round := func(t *term) time.Duration {
		start := time.Now()
		if _, err := t.round(b.Context()); err != nil {
			b.Fatal(err)
		}
		return time.Since(start)
	}
	round(small)
	round(large)
	before := store.View().Index()
	var forSmall, forLarge time.Duration
	for b.Loop() {
		forSmall += round(small)
		forLarge += round(large)
	}
	if got := large.Observed("s00000"); got.Recommended != 3 || got.Signals[0].Value != 50 {
		b.Fatalf("got %+v", got)
	}
	b.ReportMetric(float64(forLarge)/float64(forSmall), "x-500")
	b.ReportMetric(forLarge.Seconds()*1e3/float64(b.N), "ms/5000")
	b.ReportMetric(float64(store.View().Index()-before), "writes")
}
