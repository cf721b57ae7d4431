package state_test

import (
	"bytes"
	"runtime"
	"testing"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// grown is a replica with a cluster of a size.
func grown(b *testing.B, size statetest.Size) *state.DB {
	db := newDB(b)
	size.Each(1000, func(objs []state.Object) { apply(b, db, objs...) })
	return db
}

func apply(b *testing.B, db *state.DB, objs ...state.Object) {
	b.Helper()
	changes := make([]state.Change, len(objs))
	for i, o := range objs {
		changes[i] = state.Put(o)
	}
	if err := db.Apply(entry(db, time.Now(), changes)); err != nil {
		b.Fatal(err)
	}
}

// One task changes.
func BenchmarkGrowthApply(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		db := grown(b, size)
		return func(i int) {
			task := size.Task(i % size.Tasks)
			task.Status.State = taskstate.Complete
			apply(b, db, task)
		}
	})
}

// A snapshot is written.
func BenchmarkGrowthSnapshot(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		db := grown(b, size)
		return func(int) {
			var written counter
			if err := db.View().WriteSnapshot(&written); err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(written)/float64(size.Tasks), "bytes/task")
		}
	})
}

type counter int

func (c *counter) Write(p []byte) (int, error) {
	*c += counter(len(p))
	return len(p), nil
}

// A snapshot is read.
func BenchmarkGrowthRestore(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		var snapshot bytes.Buffer
		if err := grown(b, size).View().WriteSnapshot(&snapshot); err != nil {
			b.Fatal(err)
		}
		return func(int) {
			if err := newDB(b).Restore(bytes.NewReader(snapshot.Bytes())); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// What one node, one service with its revision, and one task take in memory, and
// all of them.
func BenchmarkGrowthMemory(b *testing.B) {
	for _, size := range statetest.Sizes() {
		b.Run(size.String(), func(b *testing.B) {
			for b.Loop() {
				reportMemory(b, size)
			}
		})
	}
}

func reportMemory(b *testing.B, size statetest.Size) {
	db, start := newDB(b), heap()
	at, before := state.KindNode, start
	used := map[state.Kind]float64{}
	size.Each(1000, func(objs []state.Object) {
		if k := objs[0].Kind(); k != at {
			now := heap()
			used[at] = float64(now - before)
			at, before = k, now
		}
		apply(b, db, objs...)
	})
	now := heap()
	used[at] = float64(now - before)
	b.ReportMetric(used[state.KindNode]/float64(size.Nodes), "B/node")
	b.ReportMetric(used[state.KindService]/float64(size.Services), "B/service")
	b.ReportMetric(used[state.KindTask]/float64(size.Tasks), "B/task")
	b.ReportMetric(float64(now-start)/(1<<20), "MiB")
	runtime.KeepAlive(db)
}

// heap is what is in use once all that is not has been freed.
func heap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
