package sshcluster

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cli/connect/remote"
	"shoal/internal/backoff"
)

func TestRace(t *testing.T) {
	const login = time.Second
	const headStart = defaultHeadStart
	behave := func(ctx context.Context, kind string, responds func()) error {
		switch kind {
		case "healthy":
			return backoff.Pause(ctx, login)
		case "slow":
			return backoff.Pause(ctx, 10*login)
		case "silent":
			backoff.Pause(ctx, remote.ConnectTimeout)
		case "leaderless":
			responds()
			backoff.Pause(ctx, 10*time.Second)
		case "locked":
			responds()
		}
		return errors.New(kind)
	}
	for _, c := range []struct {
		hosts          string
		winner, logins int
		takes          time.Duration
	}{
		{"healthy healthy healthy", 0, 1, login},
		{"refused healthy healthy", 1, 2, login},
		{"silent healthy healthy", 1, 2, headStart + login},
		{"leaderless healthy healthy", 1, 2, headStart + login},
		{"locked healthy", 1, 2, login},
		{"slow silent refused", 0, 3, 10 * login},
		{"leaderless silent silent", 0, 3, 3 * headStart},
		{"refused locked locked", 1, 3, 0},
		{"refused silent", -1, 2, remote.ConnectTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			hosts := strings.Fields(c.hosts)
			var logins atomic.Int32
			began := time.Now()
			winner, _ := race(t.Context(), len(hosts), headStart, func(ctx context.Context, i int, responds func()) error {
				logins.Add(1)
				return behave(ctx, hosts[i], responds)
			})
			if winner != c.winner || int(logins.Load()) != c.logins || time.Since(began) != c.takes {
				t.Errorf("%+v: host %d won after %d logins and %s", c, winner, logins.Load(), time.Since(began))
			}
		})
	}
}
