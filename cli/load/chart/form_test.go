package chart

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"helm.sh/helm/v4/pkg/chart/common"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"

	"shoal/dashboard/catalog"
)

func fieldsOfSchema(t *testing.T, schema, supplied string) []catalog.Field {
	t.Helper()
	c := &Chart{helm: &helmchart.Chart{Schema: []byte(schema), Raw: []*common.File{{Name: schemaFile, Data: []byte(schema)}}}}
	fields, err := c.FormFields(supplied)
	if err != nil {
		t.Fatal(err)
	}
	return fields
}

func TestAFormHasScalarsWithRequiredOnesFirst(t *testing.T) {
	got := fieldsOfSchema(t, `{"required": ["zone"], "$defs": {"port": {"type": "integer"}}, "properties": {
		"db": {"required": ["port"], "properties": {"port": {"$ref": "#/$defs/port"}, "pin": {"type": "string", "writeOnly": true}}},
		"a.b": {"type": "string"}, "hosts": {"type": "array"}, "tls": {"type": "boolean"}, "zone": {"enum": ["eu", "us"]}}}`,
		"db: {port: 5432, pin: hunter2}")
	want := []catalog.Field{
		{Path: "zone", Choices: []string{"eu", "us"}, IsText: true, IsRequired: true},
		{Path: "db.pin", IsText: true, IsSecret: true},
		{Path: "db.port", Current: "5432"},
		{Path: "tls", Choices: []string{"true", "false"}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestTheFormOfARecursiveSchemaIsBounded(t *testing.T) {
	const schema = `{"properties": {"n": {"type": "number"}, "a": {"$ref": "#"}, "b": {"$ref": "#"}, "c": {"$ref": "#"}, "d": {"$ref": "#"}}}`
	if fields := fieldsOfSchema(t, schema, ""); len(fields) != 40 {
		t.Errorf("it has %d fields", len(fields))
	}
}
