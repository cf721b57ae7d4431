package volume

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"

	"shoal/core/volumerpc"
)

var _ volumerpc.PathChecker = (*Agent)(nil)

// MissingPaths implements volumerpc.PathChecker.
func (a *Agent) MissingPaths(ctx context.Context, r volumerpc.Paths) (missing volumerpc.Paths, _ error) {
	for _, path := range r.Paths {
		isMissing, err := probeNamed(ctx, &a.probes, "source "+path, "the file system of "+path, func() (bool, error) {
			_, err := os.Stat(a.hostPath(path))
			return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR), nil
		})
		if err != nil {
			return volumerpc.Paths{}, err
		}
		if isMissing {
			missing.Paths = append(missing.Paths, path)
		}
	}
	return missing, nil
}
