package raftstore

import (
	"errors"
	"fmt"

	"github.com/containerd/errdefs"
)

var (
	// ErrNotLeader says that only the leader can do this and that nothing was
	// done. It is an errdefs.ErrUnavailable.
	ErrNotLeader = fmt.Errorf("this manager is not the leader: %w", errdefs.ErrUnavailable)

	// ErrOutcomeUnknown says that an update was proposed and that nobody knows
	// yet whether it will be applied. It is an errdefs.ErrUnavailable.
	ErrOutcomeUnknown = fmt.Errorf("leadership was lost before the update was confirmed; it may or may not be applied: %w", errdefs.ErrUnavailable)

	// ErrClosed says that the store was closed.
	ErrClosed = fmt.Errorf("the store is closed: %w", errdefs.ErrUnavailable)

	// ErrMetaPage reports that one of the log's two meta pages is damaged. The other
	// may lack the last write, which can be a vote or an acknowledged entry, so only
	// Recover falls back to it.
	ErrMetaPage = errors.New("one of the two meta pages is invalid")

	// ErrDiskLow says that new objects are refused because the disk that holds
	// the log is nearly full. See Store.RequireSpace.
	ErrDiskLow = fmt.Errorf("the disk of the leader is nearly full, new objects are refused: %w", errdefs.ErrResourceExhausted)
)

// errReplan says that an update was planned on a state that did not come to
// be. It never happened and is planned again.
var errReplan = errors.New("the update depends on an earlier update that was not committed")
