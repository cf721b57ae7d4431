package cluster

import (
	"context"
	"io"
	"testing"
	"time"

	"shoal/cli/command"
	"shoal/node"
	"shoal/raftstore"
)

func TestTimeoutFlagsReachTheStore(t *testing.T) {
	var got raftstore.Config
	c := DaemonCommand(&command.Shell{Err: io.Discard}, func(_ context.Context, c node.Config) error {
		c.TuneStore(&got)
		return nil
	})
	run := func(flag, value string) error {
		if err := c.Flags.Find(flag).Set(value); err != nil {
			return err
		}
		return c.Run(t.Context(), nil)
	}
	if err := run("disk-timeout", "1m"); err != nil || got.MaxAppend != time.Minute {
		t.Errorf("--disk-timeout: %s, %v", got.MaxAppend, err)
	}
	if err := run("election-timeout", "2s"); err != nil || got.Election != 2*time.Second || got.Heartbeat != got.Election || got.Lease != got.Election {
		t.Errorf("--election-timeout: %+v, %v", got, err)
	}
	if run("election-timeout", "3s") == nil {
		t.Error("--election-timeout 3s was accepted")
	}
}
