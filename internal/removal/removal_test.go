package removal

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestWait(t *testing.T) {
	tests := map[string]struct {
		change    func(path string) error
		isRemoved bool
	}{
		"removed":           {os.Remove, true},
		"renamed":           {func(path string) error { return os.Rename(path, path+".old") }, true},
		"replaced":          {func(path string) error { return os.Rename(path+".other", path) }, true},
		"directory removed": {func(path string) error { return os.RemoveAll(filepath.Dir(path)) }, true},
		"directory renamed": {func(path string) error { return os.Rename(filepath.Dir(path), filepath.Dir(path)+".old") }, true},
		"other removed":     {func(path string) error { return os.Remove(path + ".other") }, false},
		"written":           {func(path string) error { return os.WriteFile(path, []byte("new"), 0o600) }, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "dir", "file")
			err := errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600), os.WriteFile(path+".other", nil, 0o600))
			if err != nil {
				t.Fatal(err)
			}
			timeout := time.Second
			if test.isRemoved {
				timeout = recheckPeriod / 2
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			watching := &watchedContext{Context: ctx, started: make(chan struct{}, 1)}
			done := make(chan error)
			go func() { done <- Wait(watching, path) }()
			<-watching.started
			if err := test.change(path); err != nil {
				t.Fatal(err)
			}
			if err := <-done; (err == nil) != test.isRemoved {
				t.Errorf("Wait returned %v, want a removal: %t", err, test.isRemoved)
			}
		})
	}
}

// watchedContext reports its first use, by which time Wait has seen the original file.
type watchedContext struct {
	context.Context

	started chan struct{}
}

func (c *watchedContext) Done() <-chan struct{} {
	select {
	case c.started <- struct{}{}:
	default:
	}
	return c.Context.Done()
}

func TestWaitForMissingFile(t *testing.T) {
	if err := Wait(t.Context(), filepath.Join(t.TempDir(), "missing")); err != nil {
		t.Error(err)
	}
}
