package api

import "shoal/api"

// Aliases of types that are declared in shoal/api.
//
//nolint:revive // each is documented where it is declared
type (
	AttachRequest = api.AttachRequest
	Attachment    = api.Attachment
	Audit         = api.Audit
	Balance       = api.Balance
	BalanceMove   = api.BalanceMove
	Checkup       = api.Checkup
	JoinToken     = api.JoinToken
	Revision      = api.Revision
	Revisions     = api.Revisions
	Testimony     = api.Testimony
	ValueSet      = api.ValueSet
	ValueVersion  = api.ValueVersion
	Why           = api.Why
)

// Constants that are declared in shoal/api.
const (
	AttachmentPath = api.AttachmentPath
	MaxVersion     = api.MaxVersion
	MinVersion     = api.MinVersion
	RepeatedHeader = api.RepeatedHeader
	RequestHeader  = api.RequestHeader
)
