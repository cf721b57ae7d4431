package raftstore

import (
	"errors"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// ioFault records the first I/O error below a running raft. The contents of the
// file are unknown from then on, so every later write fails until the store is
// reopened. A nil ioFault records nothing.
type ioFault struct {
	onFault atomic.Pointer[func(error)] // nil while raft starts: NewRaft returns errors itself
	first   atomic.Pointer[error]
}

func (f *ioFault) record(err error) {
	if f == nil {
		return
	}
	if onFault := f.onFault.Load(); onFault != nil {
		(*onFault)(err)
		f.first.CompareAndSwap(nil, &err)
	}
}

// write runs a write unless the disk has failed. A full disk is not a fault.
func (f *ioFault) write(write func() error) error {
	if f != nil && f.first.Load() != nil {
		return *f.first.Load()
	}
	err := write()
	if err != nil && !noSpace(err) {
		f.record(err)
	}
	return err
}

// exitOn ends the calling goroutine if err has failed the store. raft panics when it
// cannot read a committed entry or store its term, which would take the node's worker
// down too. Only noPanicLogs and noPanicStable call it, and only raft holds those:
// its goroutines release their wait group in a defer, so Shutdown still completes.
func (f *ioFault) exitOn(err error) {
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) && f.first.Load() != nil && f.onFault.Load() != nil {
		runtime.Goexit()
	}
}

type noPanicLogs struct {
	raft.LogStore
	fault *ioFault
}

// GetLog implements raft.LogStore.
func (n noPanicLogs) GetLog(index uint64, l *raft.Log) error {
	err := n.LogStore.GetLog(index, l)
	n.fault.exitOn(err)
	return err
}

type noPanicStable struct{ *stableStore }

// SetUint64 implements raft.StableStore.
func (n noPanicStable) SetUint64(key []byte, value uint64) error {
	err := n.stableStore.SetUint64(key, value)
	n.fault.exitOn(err)
	return err
}
