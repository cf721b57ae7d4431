package lineage

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/access"
	"shoal/api/gitspec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// history changes the secret "db", each time a second later in virtual time.
type history struct {
	*statetest.Store
	t *testing.T
}

func (h history) put(id string, number uint64) {
	time.Sleep(time.Second)
	secret := statetest.Secret(id, "db", number)
	secret.Spec.Data = []byte(id)
	h.Put(secret)
}

func (h history) set(id string) {
	time.Sleep(time.Second)
	changes, _, err := control.PlanValueSet(query.SecretValue, h.View(), "db", id, []byte(id))
	if err != nil {
		h.t.Fatal(err)
	}
	h.Apply(changes...)
}

func (h history) deploy(id string, number uint64) {
	h.put(id, number)
	h.Put(&state.StackRevision{Stack: "shop", Number: number, Secrets: []string{id}})
}

func (h history) remove(id string) { h.Apply(state.Delete(state.KindSecret, id)) }

func (h history) finalize() { h.Put(&state.Cluster{FeatureLevel: state.Level}) }

func TestKeptSecrets(t *testing.T) {
	for name, c := range map[string]struct {
		level int
		since func(history)
		want  string
	}{
		"unchanged":                  {6, func(history) {}, "first"},
		"set":                        {6, func(h history) { h.set("second") }, "second"},
		"set twice, and reaped":      {6, func(h history) { h.set("second"); h.set("third"); h.remove("first") }, "third"},
		"set, then deployed":         {6, func(h history) { h.set("second"); h.deploy("third", 3) }, "second"},
		"deployed":                   {6, func(h history) { h.put("second", 2); h.deploy("third", 3) }, "first"},
		"deleted":                    {6, func(h history) { h.remove("first") }, "first"},
		"created again, then set":    {6, func(h history) { h.remove("first"); h.put("other", 1); h.set("second") }, "first"},
		"level 5: set":               {5, func(h history) { h.set("second") }, "second"},
		"level 5: deployed":          {5, func(h history) { h.deploy("second", 2) }, "first"},
		"level 5: created again":     {5, func(h history) { h.remove("first"); h.put("other", 1); h.set("second") }, "first"},
		"level 5: set after upgrade": {5, func(h history) { h.finalize(); h.set("second") }, "second"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := history{statetest.New(&state.Cluster{FeatureLevel: c.level}), t}
				h.put("first", 1)
				backup := h.View()
				c.since(h)
				known := h.View()
				for range 2 { // the second restore knows only the result of the first
					known = restored(t, backup, PlanKeptSecrets(backup, known))
					if got := string(known.SecretByName("db").Spec.Data); got != c.want || known.Secret("first") == nil {
						t.Errorf("the value is %q, want %q, with the version of the backup before it", got, c.want)
					}
				}
			})
		})
	}
}

func restored(t *testing.T, backup *state.View, changes []state.Change) *state.View {
	t.Helper()
	draft := state.NewDraft(backup)
	if err := draft.Add(changes); err != nil {
		t.Fatal(err)
	}
	return draft.View()
}

func TestKeptTokenOfAGitSource(t *testing.T) {
	source := &state.GitSource{Spec: gitspec.Spec{Stack: "shop"}, CredentialID: "token"}
	token := func(hash string) *state.Credential {
		return &state.Credential{ID: "token", Hash: hash, Identity: access.Identity{Rights: source.Spec.Rights()}}
	}
	backup := statetest.View(source, token("old"))
	for name, c := range map[string]struct {
		known *state.View
		want  string
	}{
		"unchanged":      {backup, "old"},
		"revoked":        {statetest.View(source), ""},
		"replaced":       {statetest.View(source, token("new")), "new"},
		"source removed": {statetest.View(), "old"},
	} {
		v := restored(t, backup, PlanKeptAccess(backup, c.known))
		if got := query.Deref(v.Credential("token")).Hash; got != c.want {
			t.Errorf("%s: the hash is %q, want %q", name, got, c.want)
		}
	}
}
