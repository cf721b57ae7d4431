package certificate

import (
	"context"
	"errors"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"shoal/api/ingress"
	"shoal/internal/net/outbound"
	"shoal/manager/dnschallenge"
	"shoal/raftstore/state"
)

// maxRemovalFailures take about a day. After them, a challenge record is left in its zone.
const maxRemovalFailures = 32

// locate is the self-check for DNS-01.
func (a *attempt) locate(ctx context.Context) error {
	solver, err := a.solver(a.settings.DNS)
	if err != nil {
		return err
	}
	_, err = solver.Locate(ctx, a.cert.Host)
	return err
}

func (a *attempt) solver(settings ingress.DNSSettings) (*dnschallenge.Solver, error) {
	transport := outbound.NewTransport(nil)
	transport.DisableKeepAlives = true
	return dnschallenge.New(a.config.Store.View(), settings, transport)
}

// publish stores the record before it creates it, so that any later leader removes it.
func (a *attempt) publish(ctx context.Context, challenge acme.Challenge) error {
	solver, err := a.solver(a.settings.DNS)
	if err != nil {
		return err
	}
	record, err := solver.Locate(ctx, a.cert.Host)
	if err != nil {
		return err
	}
	record.Value = challenge.DNS01KeyAuthorization()
	record.Provider = a.settings.DNS
	if old := a.cert.Challenge; old != nil { // also if it is the same: providers refuse duplicates
		if err := a.remove(ctx, *old); err != nil {
			a.config.Log.Warn("failed to remove a challenge record", "name", old.Name, "error", err)
		}
	}
	if err := a.storeRecord(ctx, &record); err != nil {
		return err
	}
	err = solver.Create(ctx, record)
	mayExist := a.cert.Challenge != nil && a.cert.Challenge.Value == record.Value // from an earlier attempt
	if errors.Is(err, dnschallenge.ErrRefused) && !mayExist {
		return errors.Join(err, a.storeRecord(ctx, nil))
	}
	if err != nil {
		return err
	}
	return solver.Await(ctx, record)
}

func (a *attempt) storeRecord(ctx context.Context, record *state.ChallengeRecord) error {
	return a.update(ctx, func(c *state.Certificate) error {
		c.Challenge = record
		return nil
	})
}

func (a *attempt) remove(ctx context.Context, r state.ChallengeRecord) error {
	solver, err := a.solver(r.Provider)
	if err != nil {
		return err
	}
	return solver.Remove(ctx, r)
}

// hasObsoleteRecord reports whether c has a challenge record that no open order of the account needs.
func hasObsoleteRecord(c *state.Certificate, account string) bool {
	return c != nil && c.Challenge != nil && (c.Order.URL == "" || c.Order.Account != account)
}

// cleanUp removes an obsolete challenge record, or schedules another try.
func (a *attempt) cleanUp(ctx context.Context) error {
	record := *a.cert.Challenge
	err := a.remove(ctx, record)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var next *state.ChallengeRecord
	if err != nil {
		a.config.Log.Warn("failed to remove a challenge record", "name", record.Name, "error", err)
		record.Failures++
		record.RetryAt = time.Now().UTC().Add(delay(10*time.Second, 2, record.Failures, time.Hour))
		if record.Failures < maxRemovalFailures && !errors.Is(err, dnschallenge.ErrNoSecret) {
			next = &record
		}
	}
	return a.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		old := v.Certificate(a.cert.Host)
		if old == nil { // the cluster has been restored
			return nil, nil
		}
		c := *old
		c.Challenge = next
		return []state.Change{state.Put(&c)}, nil
	})
}
