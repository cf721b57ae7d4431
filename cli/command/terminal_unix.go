//go:build !windows

package command

import (
	"os"
	"os/signal"
	"syscall"
)

// resizeEvents delivers a value whenever the terminal size may have changed.
func resizeEvents() (events <-chan os.Signal, stop func()) {
	changed := make(chan os.Signal, 1)
	signal.Notify(changed, syscall.SIGWINCH)
	return changed, func() { signal.Stop(changed) }
}
