package route

import (
	"net/http"

	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api/access"
	"shoal/api/imagespec"
	"shoal/api/quotaspec"
)

func accessOperations() map[string]operation {
	return map[string]operation{
		"GET /whoami":  {id: "Whoami", summary: "Show the caller's name and rights", out: access.Identity{}},
		"GET /tokens":  {id: "TokenList", summary: "List tokens and certificates", out: []access.Credential{}},
		"POST /tokens": {id: "TokenCreate", summary: "Create a token, or a certificate with a role", in: access.CreateRequest{}, out: access.CreateResponse{}, status: http.StatusCreated},
		"DELETE /tokens": {id: "TokenDeleteByOwner", summary: "Revoke all that a person holds or has created", out: []string{}, params: params{
			query("owner", openapi3.NewStringSchema(), "The person. Required."),
		}},
		"POST /tokens/{name}":      {id: "TokenUpdate", summary: "Give a token or certificate another owner", in: access.UpdateRequest{}},
		"POST /token-confirmation": {id: "TokenConfirm", summary: "Confirm the credentials and login rules after a restore"},
		"DELETE /login":            {id: "Logout", summary: "Revoke the caller's token if it is that of a login"},
		"DELETE /tokens/{name}":    {id: "TokenDelete", summary: "Revoke a token or certificate"},
		"GET /login":               {id: "LoginOptions", summary: "List the providers, without a credential", out: []access.LoginOption{}},
		"POST /login/start":        {id: "LoginStart", summary: "Begin a login with a provider, without a credential", in: access.LoginStart{}, out: access.LoginPrompt{}},
		"POST /login":              {id: "Login", summary: "Exchange a provider's proof for a token", in: access.LoginRequest{}, out: access.LoginResponse{}},
		"GET /providers":           {id: "ProviderList", summary: "List providers and their rules", out: []access.Provider{}},
		"POST /providers":          {id: "ProviderCreate", summary: "Check an issuer and add it", in: access.ProviderSpec{}, out: access.Provider{}},
		"POST /providers/{name}":   {id: "ProviderUpdate", summary: "Update a provider", in: access.ProviderUpdate{}, out: access.Provider{}},
		"DELETE /providers/{name}": {id: "ProviderDelete", summary: "Remove a provider and revoke its tokens"},
		"POST /providers/{name}/rules": {id: "ProviderRuleAdd", summary: "Add a rule", in: access.Rule{}, out: access.Provider{}, params: params{
			query("before", openapi3.NewIntegerSchema(), "ID of the rule that it precedes. By default it is the last."),
		}},
		"DELETE /providers/{name}/rules/{rule}": {id: "ProviderRuleDelete", summary: "Remove a rule and revoke its tokens"},
		"GET /registries": {id: "RegistryLoginList", summary: "List the cluster's registry logins", out: []imagespec.Login{}, params: params{
			query("check", openapi3.NewBoolSchema(), "Ask the registries first."),
		}},
		"POST /registries/{name}":   {id: "RegistryLoginPut", summary: "Check and store the login for a registry", in: imagespec.LoginRequest{}, out: imagespec.Login{}},
		"DELETE /registries/{name}": {id: "RegistryLoginDelete", summary: "Remove the login for a registry"},
		"GET /quotas":               {id: "QuotaList", summary: "List quotas and their usage", out: []quotaspec.Status{}},
		"POST /quotas":              {id: "QuotaPut", summary: "Create or replace a quota", in: quotaspec.Spec{}, out: quotaspec.Status{}},
		"DELETE /quotas/{name}":     {id: "QuotaDelete", summary: "Remove a quota"},
	}
}
