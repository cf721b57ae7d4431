//go:build docker

package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	"shoal/integration/harness"
)

// BenchmarkServiceCreate counts how many services clients of three managers
// can create in a second.
func BenchmarkServiceCreate(b *testing.B) {
	harness.Compare(b, 3, 3, func(b *testing.B, s *harness.Site) {
		leader := s.Leader(b, s.Host(1))
		b.ReportMetric(createRate(b, "one", s.API[leader]), "creates/s-1-client")
		var apis []*client.Client
		for i := range 32 {
			h := s.Host(1 + i%3)
			apis = append(apis, harness.Dial(b, h.ShoalSocket()))
			if s.Swarm {
				apis[i] = harness.Dial(b, h.DockerSocket())
			}
		}
		b.ReportMetric(createRate(b, "many", apis...), "creates/s-32-clients")
	})
}

// createRate creates services through every one of apis for some seconds.
func createRate(b *testing.B, prefix string, apis ...*client.Client) float64 {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Second)
	defer cancel()
	var done atomic.Int64
	var clients sync.WaitGroup
	start := time.Now()
	for i, api := range apis {
		clients.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				_, err := api.ServiceCreate(ctx, harness.Spec(fmt.Sprintf("%s-%d-%d", prefix, i, n), 0), swarm.ServiceCreateOptions{})
				if err != nil && ctx.Err() == nil {
					b.Error(err)
					return
				}
				if err == nil {
					done.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return float64(done.Load()) / time.Since(start).Seconds()
}

// BenchmarkServiceList lists 300 services.
func BenchmarkServiceList(b *testing.B) {
	harness.Compare(b, 3, 3, func(b *testing.B, s *harness.Site) {
		api := s.API[s.Leader(b, s.Host(1))]
		for i := range 300 {
			harness.Create(b, api, harness.Spec(fmt.Sprint("web-", i), 0))
		}
		var times []time.Duration
		for range 200 {
			start := time.Now()
			list, err := api.ServiceList(b.Context(), swarm.ServiceListOptions{})
			if err != nil || len(list) != 300 {
				b.Fatalf("%d services, err %v", len(list), err)
			}
			times = append(times, time.Since(start))
		}
		b.ReportMetric(harness.Milliseconds(harness.Median(times)), "p50-ms")
	})
}
