package command

import "time"

// resizeEvents polls, because Windows has no signal for a changed terminal size.
func resizeEvents() (events <-chan time.Time, stop func()) {
	tick := time.NewTicker(250 * time.Millisecond)
	return tick.C, tick.Stop
}
