package volume

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/containerd/errdefs"

	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/host/hostinfo"
)

// ProbeRepository implements volumerpc.Archiver.
func (*Agent) ProbeRepository(ctx context.Context, r volumerpc.Repository) (p volumerpc.Probe, _ error) {
	p.Local = filepath.IsAbs(r.URL) && !hostinfo.OnSharedStorage(r.URL)
	var err error
	p.ID, err = newRepository(ctx, r).probe(ctx)
	p.WrongPassword = errors.Is(err, errWrongPassword)
	if p.WrongPassword || errdefs.IsNotFound(err) {
		return p, nil
	}
	return p, err
}

// probe returns the ID of the repository. It takes a lock, which is a write. Another's lock proves at least the password.
func (r repository) probe(ctx context.Context) (string, error) {
	if err := r.check(); err != nil {
		return "", err
	}
	timeout := apierr.Precondition("%s did not open within %s; check the URL and the credentials", r.redact(r.URL), checkTime)
	ctx, cancel := context.WithTimeoutCause(ctx, checkTime, timeout)
	defer cancel()
	var out bytes.Buffer
	_, err := r.runImpatiently(ctx, &out, "cat", "config")
	if errdefs.IsUnavailable(err) {
		out.Reset()
		_, err = r.runImpatiently(ctx, &out, "cat", "--no-lock", "config")
	}
	if err != nil {
		return "", err
	}
	var config struct{ ID string }
	if err := json.Unmarshal(out.Bytes(), &config); err != nil {
		return "", fmt.Errorf("parse the output of restic cat config: %w", err)
	}
	return config.ID, nil
}
