package route

import (
	"bytes"
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"go.yaml.in/yaml/v4"

	"shoal/api"
	"shoal/internal/net/httperr"
)

const openAPIFile = "../../docs/reference/openapi.yaml"

const openAPIBase = `
openapi: 3.0.3
info:
  title: shoal API
  version: "1"
  description: >-
    Extensions to the Docker Engine API, served on /run/shoal/shoal.sock and on 2377/tcp with a client certificate.
    Requests must not contain unknown fields. Later versions may add fields to responses.
paths: {}
components:
  schemas: {}
  parameters:
    RequestID:
      name: ` + api.RequestHeader + `
      in: header
      description: A unique ID. A retry with the same ID is applied at most once.
      schema: {type: string, maxLength: 64}
  responses:
    Error:
      description: |
        - 400: invalid request, or a feature that requires "shoal cluster finalize"
        - 401, 403: the caller is unknown or not authorized
        - 404: no such object
        - 409: conflict with the current state
        - 413: the body is too large
        - 429: rate limit exceeded
        - 500: internal error, or no leader
        - 501: not supported by this version
        - 503: the node is not a manager, is locked or is not ready
        - 504: the leader was lost, and the write may have been applied
`

func TestOpenAPIIsCurrent(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromData([]byte(openAPIBase))
	must(t, err)
	types, documented := schemas(doc.Components.Schemas), operations()
	doc.Components.Responses["Error"].Value.Content = types.content(httperr.Response{})
	for _, rt := range For(API) {
		method, urlPath := rt.Split()
		if rest, ok := strings.CutPrefix(urlPath, "/shoal/v1"); ok {
			o, ok := documented[method+" "+rest]
			if !ok {
				t.Fatalf("add %s to operations_test.go", rt.Pattern)
			}
			delete(documented, method+" "+rest)
			doc.AddOperation(urlPath, method, o.describe(rt, types))
		}
	}
	for pattern := range documented {
		t.Errorf("%s is documented but not in the route table", pattern)
	}
	out := bytes.NewBufferString("# Generated from api/route by `make golden`. Do not edit.\n")
	enc := yaml.NewEncoder(out)
	enc.SetIndent(2)
	must(t, errors.Join(enc.Encode(doc), enc.Close()))
	doc, err = openapi3.NewLoader().LoadFromData(out.Bytes())
	must(t, err)
	must(t, doc.Validate(t.Context()))
	if os.Getenv("UPDATE_GOLDEN") != "" {
		must(t, os.WriteFile(openAPIFile, out.Bytes(), 0o644))
	}
	if published, err := os.ReadFile(openAPIFile); err != nil || !bytes.Equal(published, out.Bytes()) {
		t.Errorf("%s is out of date; run `make golden` (read error: %v)", openAPIFile, err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (o operation) describe(rt Route, types schemas) *openapi3.Operation {
	op := &openapi3.Operation{
		OperationID: o.id, Summary: o.summary, Tags: []string{string(rt.Resource)},
		Extensions: map[string]any{"x-verb": rt.Verb, "x-roles": rt.Roles},
	}
	method, urlPath := rt.Split()
	for _, match := range regexp.MustCompile(`{(\w+)}`).FindAllStringSubmatch(urlPath, -1) {
		op.AddParameter(openapi3.NewPathParameter(match[1]).WithSchema(openapi3.NewStringSchema()))
	}
	for _, p := range o.params {
		op.AddParameter(p)
	}
	if rt.Servers == Leader && method != http.MethodGet && rt.Resource != Credentials {
		op.Parameters = append(op.Parameters, &openapi3.ParameterRef{Ref: "#/components/parameters/RequestID"})
	}
	if o.in != nil {
		op.RequestBody = &openapi3.RequestBodyRef{Value: &openapi3.RequestBody{Required: true, Content: types.content(o.in)}}
	}
	respond := func(status int, body any) *openapi3.Response {
		response := openapi3.NewResponse().WithDescription(http.StatusText(status)).WithContent(types.content(body))
		op.AddResponse(status, response)
		return response
	}
	success := respond(cmp.Or(o.status, http.StatusOK), o.out)
	op.Responses.Set("default", &openapi3.ResponseRef{Ref: "#/components/responses/Error"})
	switch o.id {
	case "Readyz":
		respond(http.StatusServiceUnavailable, text)
	case "DebugProfile":
		respond(http.StatusNotFound, text)
	case "Backup":
		sum := openapi3.Parameter{Description: "SHA-256 of the body, in hex.", Required: true, Schema: openapi3.NewStringSchema().NewRef()}
		success.Headers = openapi3.Headers{api.BackupSumHeader: {Value: &openapi3.Header{Parameter: sum}}}
	}
	return op
}

// schemas derives schemas from Go types as encoding/json encodes them, with one component per struct.
type schemas openapi3.Schemas

func (s schemas) content(body any) openapi3.Content {
	switch media, _ := body.(mediaType); {
	case body == nil:
		return nil
	case media == binary:
		return openapi3.NewContentWithSchema(openapi3.NewStringSchema().WithFormat("binary"), []string{string(media)})
	case media != "":
		return openapi3.NewContentWithSchema(openapi3.NewStringSchema(), []string{string(media)})
	}
	return openapi3.NewContentWithJSONSchemaRef(s.of(reflect.TypeOf(body)))
}

func (s schemas) of(t reflect.Type) *openapi3.SchemaRef {
	var out *openapi3.Schema
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return s.of(t.Elem())
	case t == reflect.TypeFor[time.Time]():
		out = openapi3.NewDateTimeSchema()
	case t == reflect.TypeFor[time.Duration]():
		out = openapi3.NewInt64Schema()
		out.Description = "Nanoseconds."
	case t == reflect.TypeFor[[]byte]():
		out = openapi3.NewBytesSchema().WithNullable()
	case kind == reflect.String, t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		out = openapi3.NewStringSchema()
	case kind == reflect.Bool:
		out = openapi3.NewBoolSchema()
	case reflect.Zero(t).CanInt(), reflect.Zero(t).CanUint():
		out = openapi3.NewInt64Schema()
	case reflect.Zero(t).CanFloat():
		out = openapi3.NewFloat64Schema()
	case kind == reflect.Slice, kind == reflect.Array:
		out = openapi3.NewArraySchema().WithNullable()
		out.Items = s.of(t.Elem())
	case kind == reflect.Map:
		out = openapi3.NewObjectSchema().WithNullable()
		out.AdditionalProperties.Schema = s.of(t.Elem())
	case kind == reflect.Struct && t.Name() != "":
		return s.component(t)
	default:
		panic(fmt.Sprintf("the API must not use type %s", t))
	}
	return out.NewRef()
}

func (s schemas) component(t reflect.Type) *openapi3.SchemaRef {
	name := path.Base(t.PkgPath()) + "." + t.Name()
	if s[name] == nil {
		object := openapi3.NewObjectSchema()
		s[name] = object.NewRef()
		for _, f := range reflect.VisibleFields(t) {
			key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
			if !f.IsExported() || f.Anonymous && key == "" || key == "-" {
				continue
			}
			field := s.of(f.Type)
			if f.Type.Kind() == reflect.Pointer && !strings.Contains(options, "omit") {
				cmp.Or(s[path.Base(field.Ref)], field).Value.Nullable = true // a reference cannot be nullable itself
			}
			object.WithPropertyRef(cmp.Or(key, f.Name), field)
		}
	}
	return &openapi3.SchemaRef{Ref: "#/components/schemas/" + name}
}
