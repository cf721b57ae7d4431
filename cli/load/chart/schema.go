package chart

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"golang.org/x/text/language"
	"golang.org/x/text/message"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"

	"shoal/dashboard/catalog"
	"shoal/internal/text/textfile"
)

// checkSchemas validates the values of a chart and its subcharts, and adds those that a schema
// marks as sensitive to r.sensitive. It replaces Helm's validation, which follows references to the
// client's files and to the network, and quotes values in its errors.
func (r *renderer) checkSchemas(c *helmchart.Chart, v any, prefix string) error {
	var errs []error
	if len(bytes.TrimSpace(c.Schema)) > 0 {
		file := c.ChartFullPath() + "/" + schemaFile
		schema, err := compileSchema(c, &r.sensitive)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", file, err))
		} else if invalid, ok := errors.AsType[*jsonschema.ValidationError](schema.Validate(v)); ok {
			var problems []string
			for _, found := range violations(invalid, v, prefix) {
				r.violations = append(r.violations, found)
				problems = append(problems, found.Path+": "+found.Problem)
			}
			problems = slices.Compact(slices.Sorted(slices.Values(problems)))
			errs = append(errs, fmt.Errorf("values do not match %s:\n  %s", file, strings.Join(problems, "\n  ")))
		}
	}
	table, _ := v.(values)
	for _, sub := range c.Dependencies() {
		if table[sub.Name()] != nil {
			errs = append(errs, r.checkSchemas(sub, table[sub.Name()], joinPath(prefix, sub.Name())))
		}
	}
	return errors.Join(errs...)
}

func compileSchema(c *helmchart.Chart, found *sensitive) (*jsonschema.Schema, error) {
	compiler := jsonschema.NewCompiler()
	compiler.UseLoader(schemaLoader{c})
	compiler.AssertVocabs()
	compiler.RegisterVocabulary(&jsonschema.Vocabulary{
		URL: "urn:shoal:sensitive",
		Compile: func(_ *jsonschema.CompilerContext, schema map[string]any) (jsonschema.SchemaExt, error) {
			if schema["writeOnly"] == true || schema["sensitive"] == true || schema["format"] == "password" {
				return sensitiveKeyword{found}, nil
			}
			return nil, nil
		},
	})
	schema, err := compiler.Compile(schemaBase + schemaFile)
	if load, ok := errors.AsType[*jsonschema.LoadURLError](err); ok {
		if load.URL == schemaBase+schemaFile {
			return nil, load.Err
		}
		return nil, fmt.Errorf("reference to %s: %w", strings.TrimPrefix(load.URL, schemaBase), load.Err)
	}
	return schema, err
}

// sensitiveKeyword records the values that its schema applies to.
type sensitiveKeyword struct{ found *sensitive }

func (k sensitiveKeyword) Validate(_ *jsonschema.ValidatorContext, v any) { k.found.addAll(v) }

// schemaBase is the URL of the chart's directory in references.
const schemaBase = "chart:///"

// schemaLoader resolves references within a chart.
type schemaLoader struct{ chart *helmchart.Chart }

func (l schemaLoader) Load(location string) (any, error) {
	var data []byte
	if u, err := url.Parse(location); err == nil && u.Scheme == "chart" {
		data = textfile.ToUTF8(rawFile(l.chart, strings.TrimPrefix(u.Path, "/")))
	}
	if len(data) == 0 {
		return nil, errors.New("not a file of the chart: copy the schema into the chart, or pass --skip-schema-validation")
	}
	schema, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, fmt.Errorf("line %d: invalid JSON: %w", 1+bytes.Count(data[:min(int(syntax.Offset), len(data))], []byte("\n")), err)
	}
	if err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	return schema, nil
}

// violations lists the causes of an error with their value paths, and without the values.
func violations(e *jsonschema.ValidationError, v any, prefix string) []catalog.Violation {
	if name, isKey := e.ErrorKind.(*kind.PropertyNames); isKey { // the library overwrites the location of this kind
		return []catalog.Violation{{Path: cmp.Or(prefix, "values"), Problem: fmt.Sprintf("the key %q is not allowed", name.Property)}}
	}
	var all []catalog.Violation
	for _, cause := range e.Causes {
		all = append(all, violations(cause, v, prefix)...)
	}
	if len(all) > 0 {
		return all
	}
	at := valuePath(prefix, v, e.InstanceLocation)
	each := func(keys []string, problem string) []catalog.Violation {
		for _, key := range keys {
			all = append(all, catalog.Violation{Path: joinPath(at, key), Problem: problem})
		}
		return all
	}
	var problem string
	switch k := e.ErrorKind.(type) {
	case *kind.Required:
		return each(k.Missing, "is required")
	case *kind.AdditionalProperties:
		return each(k.Properties, "unknown key")
	case *kind.Pattern:
		problem = "must match the pattern " + k.Want
	case *kind.Not:
		problem = "this value is not allowed"
	case *kind.Format:
		problem = "must have the format " + k.Want
	case *kind.Minimum:
		problem = "must be at least " + formatNumber(k.Want)
	case *kind.Maximum:
		problem = "must be at most " + formatNumber(k.Want)
	default:
		problem = k.LocalizedString(message.NewPrinter(language.English))
	}
	return []catalog.Violation{{Path: cmp.Or(at, "values"), Problem: problem}}
}

func formatNumber(n *big.Rat) string {
	f, _ := n.Float64()
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// valuePath formats a location in the syntax of --set.
func valuePath(prefix string, v any, location []string) string {
	for _, part := range location {
		list, isList := v.([]any)
		if i, err := strconv.Atoi(part); isList && err == nil && i < len(list) {
			prefix, v = prefix+"["+part+"]", list[i]
			continue
		}
		table, _ := v.(values)
		prefix, v = joinPath(prefix, part), table[part]
	}
	return prefix
}

func joinPath(prefix, key string) string {
	if prefix == "" {
		return key
	}
	return prefix + "." + key
}
