package format

import "shoal/api"

// These types have moved to package api. Use them from there.
type (
	// Why is [api.Why].
	Why = api.Why
	// Testimony is [api.Testimony].
	Testimony = api.Testimony
	// Checkup is [api.Checkup].
	Checkup = api.Checkup
	// Revision is [api.Revision].
	Revision = api.Revision
	// History is [api.Revisions].
	History = api.Revisions
	// Balance is [api.Balance].
	Balance = api.Balance
	// ValueVersion is [api.ValueVersion].
	ValueVersion = api.ValueVersion
	// Node is [api.Node].
	Node = api.Node
	// ManagerStatus is [api.ManagerStatus].
	ManagerStatus = api.ManagerStatus
)
