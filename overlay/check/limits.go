package check

import (
	"context"

	"github.com/docker/docker/api/types/system"

	"shoal/api"
	"shoal/core/enginelimit"
)

// describedEngine is an Engine that also reports what its kernel supports.
type describedEngine interface {
	Info(ctx context.Context) (system.Info, error)
}

func limits(ctx context.Context, e Engine) (found []api.Finding) {
	described, ok := e.(describedEngine)
	if !ok {
		return nil
	}
	info, _ := described.Info(ctx) // an unreachable engine is reported by its own check
	for _, limit := range enginelimit.Unsupported(info) {
		if limit != enginelimit.Swap { // many kernels lack it, and few services set it
			found = append(found, api.Finding{Check: "limits", Level: api.Warn, Detail: "the engine cannot enforce " + limit + " limits", Remedy: enginelimit.Remedy(limit)})
		}
	}
	return found
}
