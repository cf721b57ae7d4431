package ca

import "shoal/api"

// Aliases of types that are declared in shoal/api.
//
//nolint:revive // each is documented where it is declared
type (
	ClientRequest  = api.ClientRequest
	ClientResponse = api.ClientResponse
)
