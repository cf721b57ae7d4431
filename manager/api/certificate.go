package api

import (
	"fmt"
	"net/http"

	"shoal/api"
	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/id"
)

// createCertificate issues the certificate of an admin.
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
