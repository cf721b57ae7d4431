package inprocess

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers/legacy"

	"shoal/api"
	"shoal/integration/harness"
)

// openAPICaller returns a function that sends a request below /shoal/v1 and
// validates it and its response against the published description.
func openAPICaller(t *testing.T, m *machine) func(call, body string, status int) []byte {
	check := func(what string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	doc, err := openapi3.NewLoader().LoadFromFile("../../docs/reference/openapi.yaml")
	check("load", err)
	for _, schema := range doc.Components.Schemas {
		schema.Value.WithoutAdditionalProperties() // report undocumented fields
	}
	router, err := legacy.NewRouter(doc)
	check("validate", err)
	transport := &http.Transport{DisableKeepAlives: true, DialContext: m.dialSocket}
	return func(call, body string, status int) []byte {
		t.Helper()
		method, path, _ := strings.Cut(call, " ")
		r, err := http.NewRequestWithContext(t.Context(), method, "http://shoal/shoal/v1"+path, strings.NewReader(body))
		check(call, err)
		r.Header.Set("Content-Type", "application/json")
		in := &openapi3filter.RequestValidationInput{Request: r}
		in.Route, in.PathParams, err = router.FindRoute(r)
		check(call, err)
		check(call, openapi3filter.ValidateRequest(t.Context(), in))
		response, err := transport.RoundTrip(r)
		check(call, err)
		defer response.Body.Close()
		got, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != status {
			t.Fatalf("%s: %s, want %d: %s %v", call, response.Status, status, got, err)
		}
		out := &openapi3filter.ResponseValidationInput{RequestValidationInput: in, Status: status, Header: response.Header}
		check(call, openapi3filter.ValidateResponse(t.Context(), out.SetBodyBytes(got)))
		return got
	}
}

func TestResponsesMatchOpenAPI(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	call := openAPICaller(t, m)
	for version := range 2 {
		call("POST /stacks/shop", fmt.Sprintf(`{"Spec":{
			"Services":[{"Name":"shop_web","Run":{"ShmSize":67108864},"TaskTemplate":{"ContainerSpec":{"Image":%q,"Env":["V=%d"]}}}],
			"Networks":[{"Name":"shop_net","Driver":"overlay","Attachable":true}],
			"Secrets":[{"Name":"shop_key","Data":"YQ=="}],"Configs":[{"Name":"shop_conf","Data":"YQ=="}]}}`, harness.Image, version), http.StatusOK)
	}
	var attachment api.Attachment
	if err := json.Unmarshal(call("POST /attachments", fmt.Sprintf(`{"Network":"shop_net","NodeID":%q,"Name":"c"}`, m.id()), http.StatusCreated), &attachment); err != nil {
		t.Fatal(err)
	}
	for path := range strings.FieldsSeq(`version healthz livez readyz metrics status preflight doctor why/shop_web audit?last=5 history
		debug/heap features join-token/worker?expires=1h backup backup/key services/shop_web/revisions rebalance?service=shop_web
		stacks stacks/shop stacks/shop/revisions secrets/shop_key/versions configs/shop_conf/versions attachments
		usage/nodes usage/nodes/h1/history usage/services?service=shop_web usage/services/shop_web/history
		usage/figures?stack=shop&since=7d usage/requests?status=5xx overview?limit=5`) {
		call("GET /"+path, "", http.StatusOK)
	}
	for path := range strings.FieldsSeq("features recover stacks/shop/rollback?to=1&plan=true services/shop_web/rollback?to=1") {
		call("POST /"+path, "", http.StatusOK)
	}
	call("POST /secrets/shop_key/set", `{"Data":"Yg=="}`, http.StatusOK)
	call("POST /configs/shop_conf/set", `{"Data":"Yg=="}`, http.StatusOK)
	call("DELETE /attachments/"+attachment.ID, "", http.StatusOK)
	call("DELETE /stacks/shop", "", http.StatusAccepted)
	call("POST /certificates", `{"Name":"alice"}`, http.StatusBadRequest)
	call("GET /stacks/missing", "", http.StatusNotFound)
	call("GET /debug/missing", "", http.StatusNotFound)
}
