package ingress

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"

	"shoal/overlay/floating"
)

// floatingAddress takes part in the election for the address of the settings. Only state is for other goroutines.
type floatingAddress struct {
	cfg    floating.Config
	run    func(context.Context, floating.Config) error
	remove func(netip.Addr) error
	cancel func() // waits for run; nil: it never ran
	state  atomic.Pointer[addressState]
}

type addressState struct {
	holding bool
	problem error
}

func newFloatingAddress(eligible func() bool, log *slog.Logger) *floatingAddress {
	f := &floatingAddress{cfg: floating.Config{Eligible: eligible, Log: log}, run: floating.Run, remove: floating.Release}
	f.cfg.OnChange = func(holding bool, problem error) { f.state.Store(&addressState{holding, problem}) }
	return f
}

// set releases the previous address. The zero address means none.
func (f *floatingAddress) set(ctx context.Context, addr netip.Addr) {
	if addr == f.cfg.Addr {
		return
	}
	if err := f.release(); err != nil {
		f.cfg.Log.Warn("failed to release the floating address; it expires within seconds", "address", f.cfg.Addr, "error", err)
	}
	f.cfg.Addr = addr
	if !addr.IsValid() {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	f.cancel = func() {
		cancel()
		<-done
	}
	go func() {
		defer close(done)
		if err := f.run(ctx, f.cfg); err != nil {
			f.cfg.OnChange(false, err)
		}
	}()
}

// stop leaves the address in place, so that the next daemon can resume it.
func (f *floatingAddress) stop() {
	if f.cancel != nil {
		f.cancel()
	}
}

func (f *floatingAddress) release() error {
	if !f.cfg.Addr.IsValid() {
		return nil
	}
	f.stop()
	f.state.Store(nil)
	return f.remove(f.cfg.Addr)
}
