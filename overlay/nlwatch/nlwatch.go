// Package nlwatch follows the kernel's netlink events.
package nlwatch

import (
	"context"
	"fmt"
	"log/slog"
	"syscall"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sync/errgroup"

	"shoal/internal/backoff"
)

// Repeat restarts watch until ctx ends. It calls notify after each failure, because events may have been lost.
func Repeat(ctx context.Context, log *slog.Logger, watch func(context.Context, func()) error, notify func()) error {
	for {
		err := watch(ctx, notify)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		log.Debug("restarting netlink watch", "error", err)
		notify()
		if err := backoff.Pause(ctx, time.Second); err != nil {
			return err
		}
	}
}

// Receive hands on what the kernel tells until ctx ends, or the kernel has
// dropped what nobody read in time. It closes the socket.
func Receive(ctx context.Context, socket *nl.NetlinkSocket, each func([]syscall.NetlinkMessage)) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		<-ctx.Done()
		socket.Close()
		return nil
	})
	g.Go(func() error {
		for {
			messages, _, err := socket.Receive()
			if err != nil {
				return fmt.Errorf("read the kernel's events: %w", err)
			}
			each(messages)
		}
	})
	return g.Wait()
}
