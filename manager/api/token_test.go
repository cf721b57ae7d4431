package api

import (
	"errors"
	"testing"
	"time"

	"shoal/api/access"
	"shoal/manager/authz"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestARevokedCallerCompletesNoCredential(t *testing.T) {
	child := &state.Credential{ID: "child", Identity: access.Identity{Name: "child", Rights: access.Rights{Role: access.Admin}}}
	changes, err := planToken(statetest.New().View(), child, authz.Caller{Credential: "revoked"}, "", time.Now())
	if !errors.Is(err, authz.ErrRevoked) || len(changes) > 0 {
		t.Errorf("got %d changes and the error %v", len(changes), err)
	}
}
