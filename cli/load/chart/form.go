package chart

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"helm.sh/helm/v4/pkg/chart/v2/loader"

	"shoal/api/appspec"
	"shoal/dashboard/catalog"
	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/redact"
)

const (
	maxFormFields = 40
	// These bound the walk of a schema that refers to itself.
	maxFormDepth   = 8
	maxFormSchemas = 10_000
)

// Other keys would need escapes in --set.
var plainKey = lazyregexp.New(`^[\w-]+$`)

// FormFields returns the scalars of the chart's schema, required ones first. supplied has the values of a release, if any.
func (c *Chart) FormFields(supplied string) ([]catalog.Field, error) {
	if len(bytes.TrimSpace(c.helm.Schema)) == 0 {
		return nil, nil
	}
	schema, err := compileSchema(c.helm, &sensitive{})
	if err != nil {
		return nil, fmt.Errorf("%s/%s: %w", c.helm.Name(), schemaFile, err)
	}
	given, err := decodeValues(supplied)
	if err != nil {
		return nil, err
	}
	f := &form{}
	f.add(schema, catalog.Field{IsRequired: true}, loader.MergeMaps(c.helm.Values, given), 0)
	fields := slices.Concat(f.required, f.optional)
	return fields[:min(len(fields), maxFormFields)], nil
}

// CheckValues reports a syntax error in the text of a form's field, under the name of that field.
func CheckValues(name, text string) error {
	_, err := parseValues(name, []byte(text))
	return err
}

type form struct {
	required, optional []catalog.Field
	visited            int
}

func (f *form) add(schema *jsonschema.Schema, field catalog.Field, value any, depth int) {
	f.visited++
	if depth > maxFormDepth || f.visited > maxFormSchemas {
		return
	}
	field.IsSecret = field.IsSecret || len(schema.Extensions) > 0 // sensitiveKeyword is the only one
	if field.Description == "" {
		field.Description = schema.Description
	}
	if schema.Ref != nil {
		f.add(schema.Ref, field, value, depth+1)
		return
	}
	table, _ := value.(values)
	for _, key := range slices.Sorted(maps.Keys(schema.Properties)) {
		if plainKey.MatchString(key) {
			isRequired := field.IsRequired && slices.Contains(schema.Required, key)
			isSecret := field.IsSecret || redact.LooksSecret(key)
			f.add(schema.Properties[key], catalog.Field{Path: joinPath(field.Path, key), IsRequired: isRequired, IsSecret: isSecret}, table[key], depth+1)
		}
	}
	if field.Path != "" && table == nil {
		f.addScalar(schema, field, value)
	}
}

func (f *form) addScalar(schema *jsonschema.Schema, field catalog.Field, value any) {
	has := func(name string) bool { return schema.Types != nil && slices.Contains(schema.Types.ToStrings(), name) }
	switch {
	case has("object"), has("array"):
		return
	case schema.Enum != nil:
		for _, choice := range schema.Enum.Values {
			_, isText := choice.(string)
			field.IsText = field.IsText || isText
			if choice != nil {
				field.Choices = append(field.Choices, fmt.Sprint(choice))
			}
		}
	case has("string"):
		field.IsText = true
	case has("boolean"):
		field.Choices = []string{"true", "false"}
	case !has("integer") && !has("number"):
		return
	}
	field.IsSecret = field.IsSecret && field.Choices == nil
	if value != nil && !field.IsSecret {
		field.Current = redact.HideURLPasswords(fmt.Sprint(value), appspec.Hidden)
	}
	if field.IsRequired {
		f.required = append(f.required, field)
	} else {
		f.optional = append(f.optional, field)
	}
}
