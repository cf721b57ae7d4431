package autoscaler

import (
	"math"
	"slices"
	"time"

	"shoal/raftstore/state"
)

// maxCheckpointDelay is the longest that a new trend goes unrecorded. A leader change
// can delay scaling by that much.
const maxCheckpointDelay = 15 * time.Second

// window is the recent recommendations of a service, oldest first.
type window struct {
	up, down time.Duration
	steps    []state.Recommendation
	unsaved  time.Time // since when the checkpoint has been out of date
}

// resume starts from a checkpoint, whose last recommendation is taken to have lasted until now.
func (w *window) resume(checkpoint []state.Recommendation, current int, now time.Time) {
	if w.steps = slices.Clone(checkpoint); len(w.steps) == 0 {
		w.steps = []state.Recommendation{{Replicas: current}}
	}
	w.steps[len(w.steps)-1].Until = now
}

// add records a recommendation, and drops those that can no longer matter.
func (w *window) add(n int, now time.Time) {
	w.steps = append(w.steps, state.Recommendation{Replicas: n, Until: now})
	low, high, kept := math.MaxInt, math.MinInt, len(w.steps)
	for i, s := range slices.Backward(w.steps) {
		age := now.Sub(s.Until)
		if i == len(w.steps)-1 || s.Replicas < low && age < w.up || s.Replicas > high && age < w.down {
			kept--
			w.steps[kept] = s
		}
		low, high = min(low, s.Replicas), max(high, s.Replicas)
	}
	w.steps = slices.Delete(w.steps, 0, kept)
}

// stabilize moves current only as far as all recommendations within the window agree.
func (w *window) stabilize(current, latest int, now time.Time) int {
	low, high := latest, latest
	for _, s := range w.steps {
		if now.Sub(s.Until) < w.up {
			low = min(low, s.Replicas)
		}
		if now.Sub(s.Until) < w.down {
			high = max(high, s.Replicas)
		}
	}
	return min(max(current, low), high)
}

// outdates reports whether the checkpoint must be rewritten. That is at once if a new
// leader would scale too early with it. If it would only scale late, the trend must
// last first, so that noise causes no writes.
func (w *window) outdates(checkpoint []state.Recommendation, current int, now time.Time) bool {
	saved, latest := w.trend(checkpoint, current), w.trend(w.steps, current)
	if saved == latest {
		w.unsaved = time.Time{}
		return false
	}
	if saved < 0 && latest > saved || saved > 0 && latest < saved {
		return true
	}
	if w.unsaved.IsZero() {
		w.unsaved = now
	}
	length := w.down
	if latest > 0 {
		length = w.up
	}
	return now.Sub(w.unsaved) >= min(length/5, maxCheckpointDelay)
}

// trend is the change that the last recommendation leads to once its window has passed.
// It is 0 in a direction without a window.
func (w *window) trend(steps []state.Recommendation, current int) int {
	if len(steps) == 0 {
		return 0
	}
	delta := steps[len(steps)-1].Replicas - current
	if delta > 0 && w.up == 0 || delta < 0 && w.down == 0 {
		return 0
	}
	return delta
}
