package manager

import "shoal/api"

// Aliases of types that are declared in shoal/api.
//
//nolint:revive // each is documented where it is declared
type (
	Features    = api.Features
	NodeRelease = api.NodeRelease
	Release     = api.Release
)
