package operation

import (
	"slices"
	"time"

	"shoal/raftstore/state"
)

// A pause between these two neither starts nor ends a series of long ones.
const (
	shortPause = 500 * time.Millisecond
	longPause  = time.Second
)

// pausesAfter returns the long pauses of a volume at the end of an operation. It is the same pointer if they have not changed.
func pausesAfter(op *state.VolumeOperation, part state.VolumePart, p *state.PersistentVolume) *state.LongPauses {
	hasPaused := op.Downtime > 0 && slices.Contains([]string{typeSnapshot, typeBackup, typeStandby}, op.Type)
	switch {
	case !hasPaused || p.Location.ID != part.From.ID:
		return p.LongPauses
	case op.Downtime < shortPause:
		return nil
	}
	count := 0
	if p.LongPauses != nil {
		count = p.LongPauses.Count
	}
	isCounted := op.Background && op.Downtime >= longPause
	if isCounted {
		count++
	}
	if count == 0 {
		return nil
	}
	return &state.LongPauses{Count: count, Last: op.Downtime, Bytes: part.Bytes}
}
