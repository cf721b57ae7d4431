package check

import "shoal/api"

// The result types are declared in package api. Other packages should use them from there.
type (
	// Level is [api.Level].
	Level = api.Level
	// Finding is [api.Finding].
	Finding = api.Finding
	// Diagnosis is [api.Diagnosis].
	Diagnosis = api.Diagnosis
	// NodeHealth is [api.NodeHealth].
	NodeHealth = api.NodeHealth
	// Pair is [api.Pair].
	Pair = api.Pair
	// NodeFinding is [api.NodeFinding].
	NodeFinding = api.NodeFinding
)

// The values of [api.Level].
const (
	OK   = api.OK
	Warn = api.Warn
	Bad  = api.Bad
)
