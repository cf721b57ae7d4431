package raftstore

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gometrics "github.com/hashicorp/go-metrics"
	"github.com/hashicorp/raft"
)

func TestRaftVersionIsPinned(t *testing.T) {
	mod, err := os.ReadFile("../go.mod")
	must(t, err)
	const module = "github.com/hashicorp/raft "
	if !bytes.Contains(mod, []byte(module+"v1.8.0\n")) || bytes.Count(mod, []byte(module)) != 1 {
		t.Error("raftstore depends on internals of hashicorp/raft v1.8.0: check each guard listed in store.go against the new source, then update this test")
	}
}

// knownVoter gives unknown candidates the ID of another voter. That is safe only
// while raft records its vote by address.
func TestCandidatesDoNotShareAVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 20, nil)
		defer r.Close()
		for _, id := range []string{"n8", "n9", "n3", "n1", "n8"} {
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id + ":2377")}
			var resp raft.RequestVoteResponse
			must(t, r.n1.RequestVote("n2", "n2:2377", &raft.RequestVoteRequest{RPCHeader: header, Term: 3, LastLogIndex: 20, LastLogTerm: 1}, &resp))
			if resp.Granted != (id == "n8") {
				t.Errorf("vote for %s granted: %t", id, resp.Granted)
			}
		}
	})
}

// slowDispatch pauses the leader's goroutine after it has handed entries to replication, as a busy host may.
type slowDispatch struct{ gometrics.BlackholeSink }

func (*slowDispatch) AddSampleWithLabels(key []string, _ float32, _ []gometrics.Label) {
	if slices.Contains(key, "dispatchLog") {
		time.Sleep(time.Millisecond) // virtual
	}
}

// G19: raft ignores an acknowledgement that arrives before it counts the new voter.
func TestPromotionCommitsAfterAnEarlyAcknowledgement(t *testing.T) {
	config := &gometrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}
	_, err := gometrics.NewGlobal(config, &slowDispatch{})
	must(t, err)
	defer gometrics.Shutdown()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		s := c.leader()
		c.open("n3")
		must(t, s.AddNonvoter(t.Context(), "n3", "n3:2377"))
		c.until("n3 has the log")(func() bool { p, err := s.peer("n3"); return err == nil && p.Reachable && p.Behind == 0 })
		c.cut("n2")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		must(t, s.Promote(ctx, "n3"))
	})
}

func TestStableStoreRejectsUnknownKeys(t *testing.T) {
	s, key := &stableStore{StableStore: raft.NewInmemStore()}, []byte("CommitIndex")
	must(t, s.SetUint64([]byte(termKey), 7))
	must(t, s.Set([]byte(voteCandidate), []byte("n1")))
	_, get := s.Get(key)
	_, getUint := s.GetUint64(key)
	for call, err := range map[string]error{"Get": get, "GetUint64": getUint, "Set": s.Set(key, nil), "SetUint64": s.SetUint64(key, 1)} {
		if err == nil || notFound(err) {
			t.Errorf("%s = %v", call, err)
		}
	}
}

func TestPlaceholderEntryCannotBeReplicated(t *testing.T) {
	logs := joinedLogs{raft.NewInmemStore(), raft.NewInmemSnapshotStore()}
	_, wire := raft.NewInmemTransport("n1:2377")
	_, err := logs.snapshots.Create(1, 10, 2, rigConfiguration(), 1, wire)
	must(t, err)
	must(t, logs.GetLog(10, &raft.Log{}))
	must(t, logs.StoreLog(rigEntry(9, 1)))
	if err := logs.GetLog(10, &raft.Log{}); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("GetLog of a placeholder that follows a stored entry = %v", err)
	}
}

func TestSlowDiskDoesNotStopAManagerNeededForQuorum(t *testing.T) {
	for _, managers := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			disks := map[string]*slowDisk{}
			c := newCluster(t, managers, withDisks(disks))
			defer c.close()
			s, release := c.leader(), make(chan struct{})
			disks[s.cfg.NodeID].hang.Store(&release)
			time.AfterFunc(time.Minute, func() { close(release) })
			if err := errors.Join(s.Update(t.Context(), put("a")), s.Err()); err != nil {
				t.Errorf("%d managers: %v", managers, err)
			}
		})
	}
}

func TestDiskErrorReturnsToTheCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disks := map[string]*slowDisk{}
		c := newCluster(t, 1, withDisks(disks))
		defer c.close()
		s, fault := c.leader(), error(syscall.EIO)
		disks["n1"].fail.Store(&fault)
		if err := s.Update(t.Context(), put("a")); !errors.Is(err, ErrOutcomeUnknown) || !errors.Is(s.Err(), fault) {
			t.Errorf("Update = %v, Err = %v", err, s.Err())
		}
		disks["n1"].fail.Store(nil)
		if err := s.disk.timed.StoreLog(rigEntry(9, 9)); !errors.Is(err, fault) {
			t.Errorf("write after a failed write = %v", err)
		}
		time.Sleep(time.Minute) // raft starts an election and must not panic on storing its term
	})
}
