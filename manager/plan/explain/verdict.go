package explain

import (
	"fmt"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// explainVerdict adds what the tasks of a service do not show: how its last version has responded.
func explainVerdict(v *state.View, s *state.Service, why *finding) {
	switch verdict := v.VerdictOf(s); {
	case verdict == nil:
	case verdict.InDoubt():
		why.Evidence = append(why.Evidence, fmt.Sprintf("revision %d has not passed yet: %s", verdict.Revision, verdict.Message))
	case verdict.Is(api.VerdictRegressed):
		why.Cause += fmt.Sprintf("; revision %d has gone bad since its update: %s", verdict.Revision, verdict.Message)
		why.fix(query.RollbackCommand(v, s))
	case verdict.Is(api.VerdictFailed) && verdict.Reason.OfResponses():
		why.Cause += fmt.Sprintf("; revision %d has failed: %s", verdict.Revision, verdict.Message)
		why.fix(query.RollbackCommand(v, s))
	case verdict.RolledBack && verdict.Reason.OfResponses():
		why.Evidence = append(why.Evidence, fmt.Sprintf("revision %d was rolled back: %s", verdict.Revision, verdict.Message))
	}
}
