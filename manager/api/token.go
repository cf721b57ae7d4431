package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/internal/net/pki"
	"shoal/manager/authz"
	"shoal/manager/plan/control"
	"shoal/manager/plan/lineage"
	"shoal/raftstore/state"
)

func (a *API) addTokenRoutes(add func(method, pattern string, h handler)) {
	add("GET", "/shoal/v1/whoami", reader(a, func(_ *state.View, r *http.Request) (access.Identity, error) {
		return authz.CallerOf(r.Context()).Identity(a.config.Store.View()), nil
	}))
	add("GET", "/shoal/v1/tokens", reader(a, listTokens))
	add("POST", "/shoal/v1/tokens", a.createToken)
	add("POST", "/shoal/v1/certificates", withBody(a.createCertificate))
	add("DELETE", "/shoal/v1/tokens", a.removeTokensOf)
	add("POST", "/shoal/v1/tokens/{name}", writer(a, func(u *access.UpdateRequest) error { return checkOwner(u.Owner) }, transferToken))
	add("POST", "/shoal/v1/token-confirmation", a.changer(func(v *state.View, _ string) ([]state.Change, error) {
		return lineage.PlanConfirmation(v), nil
	}))
	add("DELETE", "/shoal/v1/tokens/{name}", a.changer(control.PlanCredentialRemoval))
}

func listTokens(v *state.View, _ *http.Request) ([]access.Credential, error) {
	list := []access.Credential{}
	for c := range v.Credentials() {
		list = append(list, lineage.Present(v, c))
	}
	return list, nil
}

func (a *API) createToken(w http.ResponseWriter, r *http.Request) error {
	var in access.CreateRequest
	request, err := readJSON(w, r, &in)
	if err != nil {
		return err
	}
	out, err := a.createCredential(r, in, request, nil)
	if err != nil {
		return err
	}
	body, err := encode(out)
	if err == nil {
		writeBody(w, http.StatusCreated, body)
	}
	return err
}

// createCredential does not use commit, which would store the response and with it the token. renewed may be nil.
func (a *API) createCredential(r *http.Request, in access.CreateRequest, body []byte, renewed *state.Credential) (out access.CreateResponse, _ error) {
	if err := checkTokenRequest(in); err != nil {
		return out, err
	}
	key, err := requestKey(r, body)
	if err != nil {
		return out, err
	}
	now := time.Now().UTC()
	caller := authz.CallerOf(r.Context())
	c := &state.Credential{ID: id.New(), Identity: access.Identity{Name: in.Name, Rights: in.Rights}, CreatedBy: caller.String()}
	c.CreatedAt = now
	if in.TTL > 0 {
		c.Identity.ExpiresAt = now.Add(in.TTL)
	}
	plan := func(v *state.View) ([]state.Change, error) { return planToken(v, c, caller, key, now) }
	if err := a.preview(r.Context(), plan); err != nil { // before a CA signs anything
		return out, err
	}
	lineage.Assign(a.config.Store.View(), c, caller, in.Owner)
	if renewed != nil {
		lineage.Inherit(a.config.Store.View(), c, renewed)
	}
	out, err = a.issue(r.Context(), c, in.CSR)
	if err != nil {
		return out, err
	}
	out.Credential = lineage.Present(a.config.Store.View(), c)
	return out, a.config.Store.Update(r.Context(), plan)
}

// planToken stores the credential's ID as the outcome of the request, so that a retry replaces the credential whose response was lost.
func planToken(v *state.View, c *state.Credential, parent authz.Caller, key string, now time.Time) ([]state.Change, error) {
	if err := parent.CheckCredential(v, now); err != nil { // a revocation since the request began has missed c
		return nil, err
	}
	if key == "" {
		return control.PlanCredential(v, c, now)
	}
	record := state.Put(&state.Request{ID: key, Status: http.StatusCreated, Body: []byte(c.ID)})
	done := v.Request(key)
	if done == nil {
		changes, err := control.PlanCredential(v, c, now)
		if err != nil {
			return nil, err
		}
		return append(changes, record), nil
	}
	lost := v.Credential(string(done.Body))
	if lost == nil {
		return nil, apierr.Conflict("this request has created %s before, and it has been revoked: use a new request ID to create it again", c.Identity.Name)
	}
	return []state.Change{state.Delete(state.KindCredential, lost.ID), state.Put(c), record}, nil
}

func checkTokenRequest(in access.CreateRequest) error {
	switch {
	case !pki.ValidClientName(in.Name):
		return apierr.Invalid("invalid name %.80q: use 1 to 64 letters, digits, '_', '.', '@' or '-', starting with a letter or digit", in.Name)
	case in.TTL < 0:
		return apierr.Invalid("invalid TTL %s: use a positive duration, or omit it", in.TTL)
	}
	if err := checkOwner(cmp.Or(in.Owner, in.Name)); err != nil {
		return err
	}
	if err := in.Validate(); err != nil {
		return apierr.Invalid("%v", err)
	}
	return nil
}

// issue creates the token or certificate of c, and completes c with its hash or expiry.
func (a *API) issue(ctx context.Context, c *state.Credential, csr []byte) (out access.CreateResponse, err error) {
	out.RootCert = a.config.Store.View().Cluster().RootCert
	if len(csr) == 0 {
		root, err := pki.ParseCert(out.RootCert)
		if err != nil {
			return out, err
		}
		token := pki.NewUserToken(root)
		c.Hash, out.Token = token.Hash(), token.Text()
		return out, nil
	}
	if a.config.SignUser == nil {
		return out, apierr.NotImplemented("this manager has no certificate authority")
	}
	var notAfter time.Time
	if out.Certificate, notAfter, err = a.config.SignUser(ctx, c.ID, csr); err != nil {
		return out, err
	}
	if c.Identity.ExpiresAt.After(notAfter) {
		return out, apierr.Invalid("invalid TTL: certificates of this cluster expire by %s; use a shorter one, or a token", notAfter.Format(time.RFC3339))
	}
	if c.Identity.ExpiresAt.IsZero() {
		c.Identity.ExpiresAt = notAfter
	}
	return out, nil
}
