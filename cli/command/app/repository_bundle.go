package app

import (
	"context"

	"shoal/api/appspec"
	"shoal/cli/chart/source"
	"shoal/cli/command"
)

// loadBundleImages loads the images of a bundle into the engine and pins the services and
// hooks to them. It returns the images that must not be resolved in a registry.
func loadBundleImages(context.Context, *command.Shell, *source.Located, *appspec.Content) (map[string]bool, error) {
	return nil, nil
}
