// Package wakeup signals goroutines that wait on a channel with a buffer of one.
package wakeup

// Send wakes the receiver of c without blocking. Signals that it has not received yet count as one.
func Send(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
