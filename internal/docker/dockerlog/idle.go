package dockerlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// IdleTime is how long an engine or a node has for the next piece of a log that is not followed. One that is stuck
// must not hide the others.
const IdleTime = 10 * time.Second

// ErrIdle ends a log after IdleTime.
var ErrIdle = fmt.Errorf("no response for %s", IdleTime)

// OpenFinite opens a log that has an end. The call and each read fail with ErrIdle after IdleTime; the time between
// reads does not count.
func OpenFinite(ctx context.Context, open func(context.Context) (io.ReadCloser, error)) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	finite := &finiteLog{cancel: cancel, cause: func() error { return context.Cause(ctx) }}
	finite.timer = time.AfterFunc(IdleTime, func() { cancel(ErrIdle) })
	body, err := open(ctx)
	finite.timer.Stop()
	if err != nil {
		err = finite.reason(err)
		cancel(nil)
		return nil, err
	}
	finite.body = body
	return finite, nil
}

type finiteLog struct {
	body   io.ReadCloser
	timer  *time.Timer
	cancel context.CancelCauseFunc
	cause  func() error
}

func (f *finiteLog) Read(p []byte) (int, error) {
	f.timer.Reset(IdleTime)
	n, err := f.body.Read(p)
	f.timer.Stop()
	return n, f.reason(err)
}

func (f *finiteLog) reason(err error) error {
	if err != nil && errors.Is(f.cause(), ErrIdle) {
		return ErrIdle
	}
	return err
}

func (f *finiteLog) Close() error {
	defer f.cancel(nil)
	return f.body.Close()
}
