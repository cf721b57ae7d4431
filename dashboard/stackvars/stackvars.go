// Package stackvars has the types with which the dashboard edits the variables that a stack has stored.
package stackvars

import (
	"shoal/api/stackspec"
	"shoal/core/specdiff"
)

// Edit is a change that was entered for a service of a stack.
type Edit struct {
	Stack, Service string
	Stored         stackspec.StoredInputs
	// Values are the new ones by name. nil unsets a variable.
	Values map[string]*string
}

// Deploy applies an [Edit].
type Deploy struct {
	Request         stackspec.Deploy
	Notes, Warnings []string
	// Mask hides the new values.
	Mask specdiff.Masker
}
