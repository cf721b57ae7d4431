package api

import (
	"fmt"
	"net/http"

	"shoal/api"
	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/authz"
)

// CertificateHandler issues certificates without a role as an admin's credentials. It passes a request to
// irrevocable unless that asks for such a one, or its caller could otherwise outlast their own revocation.
func (a *API) CertificateHandler(irrevocable http.Handler) http.Handler {
	return a.handle("POST /shoal/v1/certificates", func(w http.ResponseWriter, r *http.Request) error {
		isRevocable, err := boolParam(r, "revocable")
		if err != nil {
			return err
		}
		if isRevocable || authz.CallerOf(r.Context()).Credential != "" {
			return withBody(a.createCertificate)(w, r)
		}
		irrevocable.ServeHTTP(w, r)
		return nil
	})
}

func (a *API) createCertificate(w http.ResponseWriter, r *http.Request, in api.ClientRequest, body []byte) error {
	if len(in.CSR) == 0 {
		return apierr.Invalid("field CSR: expected a certificate signing request in PEM")
	}
	request := access.CreateRequest{Name: in.Name, Role: access.Admin, CSR: in.CSR}
	renewed := a.config.Store.View().CredentialByName(in.Name)
	if renewed != nil { // it stays valid
		request.Name = fmt.Sprintf("%.55s-%.8s", in.Name, id.New())
	}
	out, err := a.createCredential(r, request, body, renewed)
	if err != nil {
		return err
	}
	return writeJSON(w, api.ClientResponse{Certificate: out.Certificate, RootCert: out.RootCert, Credential: out.Name})
}
