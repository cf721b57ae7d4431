package gitsource

import (
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/gitspec"
	"shoal/internal/id"
	"shoal/internal/net/pki"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func tokenSecret(s *state.GitSource) string { return s.ServiceName + "-token" }
func ageSecret(s *state.GitSource) string   { return s.ServiceName + "-age-key" }

// ownSecret returns the newest version of a secret that belongs to a source, or nil.
func ownSecret(v *state.View, s *state.GitSource, name string) *query.Value {
	if secret := query.SecretValue.Newest(v, name); secret != nil && secret.Spec.Labels[gitspec.Label] == s.Spec.Stack {
		return secret
	}
	return nil
}

// planSecret adds the first or the next version of a secret.
func planSecret(v *state.View, s *state.GitSource, name, text string) ([]state.Change, error) {
	spec := swarm.SecretSpec{Name: name, Labels: labelsOf(s), Data: []byte(text)}
	next := &query.Value{ID: id.New(), Number: 1, Spec: spec}
	old := ownSecret(v, s, name)
	if old == nil {
		return control.PlanValueCreate(query.SecretValue, v, next)
	}
	next.Number = old.Number + 1
	return []state.Change{state.Put(query.SecretValue.Object(next))}, validate.CheckValueData(query.SecretValue, spec)
}

// planToken gives the token of a source the rights of its spec. It uses spare if the source has none.
func planToken(v *state.View, s *state.GitSource, spare pki.UserToken, author string, now time.Time) ([]state.Change, error) {
	if old := v.Credential(s.CredentialID); old != nil {
		next := *old
		next.Identity.Rights = s.Spec.Rights()
		return []state.Change{state.Put(&next)}, nil
	}
	identity := access.Identity{Name: s.ServiceName, Rights: s.Spec.Rights()}
	changes, err := control.PlanCredential(v, &state.Credential{ID: s.CredentialID, Identity: identity, CreatedBy: author, Hash: spare.Hash()}, now)
	if err != nil {
		return nil, err
	}
	secret, err := planSecret(v, s, tokenSecret(s), spare.Text())
	return append(changes, secret...), err
}

// planAgeKey adds a key, which may be "". The earlier ones stay, because the cluster may have their only copy.
func planAgeKey(v *state.View, s *state.GitSource, key string) ([]state.Change, error) {
	known := string(query.Deref(ownSecret(v, s, ageSecret(s))).Spec.Data)
	if strings.Contains(known, key) {
		return nil, nil
	}
	return planSecret(v, s, ageSecret(s), key+"\n"+known)
}
