package extension

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Schema has the keywords of JSON Schema that the extensions and the Compose specification use.
type Schema struct {
	Dialect     string `json:"$schema,omitempty"`
	ID          string `json:"$id,omitempty"`
	Comment     string `json:"$comment,omitempty"`
	Ref         string `json:"$ref,omitempty"`
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"`
	// ErrorMessage replaces the message of editors that use yaml-language-server.
	ErrorMessage string          `json:"errorMessage,omitempty"`
	Deprecated   bool            `json:"deprecated,omitempty"`
	Default      json.RawMessage `json:"default,omitempty"`

	Type    JSONTypes         `json:"type,omitempty"`
	Enum    []json.RawMessage `json:"enum,omitempty"`
	Pattern string            `json:"pattern,omitempty"`
	Minimum json.Number       `json:"minimum,omitempty"`
	Maximum json.Number       `json:"maximum,omitempty"`

	Items       *Schema `json:"items,omitempty"`
	UniqueItems bool    `json:"uniqueItems,omitempty"`

	Required    []string           `json:"required,omitempty"`
	Properties  map[string]*Schema `json:"properties,omitempty"`
	Patterns    map[string]*Schema `json:"patternProperties,omitempty"`
	Additional  *bool              `json:"additionalProperties,omitempty"`
	Unevaluated *bool              `json:"unevaluatedProperties,omitempty"`

	AllOf []*Schema `json:"allOf,omitempty"`
	AnyOf []*Schema `json:"anyOf,omitempty"`
	OneOf []*Schema `json:"oneOf,omitempty"`
	Not   *Schema   `json:"not,omitempty"`

	Definitions Definitions `json:"$defs,omitempty"`
}

// JSONTypes is the keyword "type".
type JSONTypes []string

// UnmarshalJSON reads a list of names, or a single one.
func (t *JSONTypes) UnmarshalJSON(text []byte) error {
	var name string
	if json.Unmarshal(text, &name) == nil {
		*t = JSONTypes{name}
		return nil
	}
	return json.Unmarshal(text, (*[]string)(t))
}

// Definitions are the schemas that others refer to, by name.
type Definitions map[string]*Schema

// DefinitionPrefix precedes the name of a definition in a reference.
const DefinitionPrefix = "#/$defs/"

// VariablePattern matches a string that interpolation may turn into any scalar.
const VariablePattern = `\$`

// Variable returns the schema of such a string.
func Variable() *Schema { return &Schema{Type: JSONTypes{"string"}, Pattern: VariablePattern} }

// Describe returns the schema of a key's value, and defines the parts that are used repeatedly.
func (d Definitions) Describe(k Key) *Schema {
	s := d.value(k.Name[strings.LastIndex(k.Name, ".")+1:], k.Type)
	s.Description = k.Help
	return s
}

// value allows null, which the loader mostly reads as an absent key.
func (d Definitions) value(name string, t Type) *Schema {
	if t.Kind == "" {
		return &Schema{}
	}
	var forms []*Schema
	for kind := range strings.SplitSeq(t.Kind, " or ") {
		forms = append(forms, d.form(name, kind, t))
	}
	if len(forms) == 1 {
		return forms[0]
	}
	return &Schema{AnyOf: forms}
}

// form describes one of the alternatives of t.
func (d Definitions) form(name, kind string, t Type) *Schema {
	isOnlyItem := kind != "list" && t.Item != nil && strings.Contains(t.Kind, "list")
	if isOnlyItem {
		t = *t.Item
	}
	switch kind {
	case "list":
		return d.list(name, t)
	case "mapping":
		return d.mapping(name, t)
	case "word":
		return d.words(name, slices.Concat(t.Words, t.aliases))
	case "boolean":
		return d.words(name, booleanWords())
	case "integer":
		return d.define(kind, &Schema{Type: JSONTypes{"integer", "string", "null"}, Pattern: `^[-+]?[0-9]+$|` + VariablePattern})
	case "duration":
		return d.define(kind, &Schema{
			Type: JSONTypes{"string", "integer", "null"}, Pattern: `^(0|([0-9.]+(ns|us|µs|ms|s|m|h|d))+)$|` + VariablePattern,
			Minimum: "0", Maximum: "0", ErrorMessage: "Use a duration with a unit, such as 30s.",
		})
	}
	return d.define("text", &Schema{Type: JSONTypes{"string", "number", "boolean", "null"}})
}

func booleanWords() []string { return []string{"true", "false"} }

func (d Definitions) words(name string, words []string) *Schema {
	allowed := &Schema{}
	for _, word := range words {
		if json.Valid([]byte(word)) { // YAML does not read it as a string
			allowed.Enum = append(allowed.Enum, json.RawMessage(word))
		}
		allowed.Enum = append(allowed.Enum, json.RawMessage(strconv.Quote(word)))
	}
	if slices.Equal(words, booleanWords()) {
		name = "boolean"
	}
	return d.define(name, &Schema{AnyOf: []*Schema{allowed, {Type: JSONTypes{"string", "null"}, Pattern: VariablePattern}}})
}

func (d Definitions) list(name string, t Type) *Schema {
	item := Type{Kind: "text"}
	if t.Item != nil {
		item = *t.Item
	}
	return &Schema{Type: JSONTypes{"array", "null"}, Items: d.value(name, item)}
}

func (d Definitions) mapping(name string, t Type) *Schema {
	s := &Schema{Type: JSONTypes{"object", "null"}}
	keys := t.Keys
	if t.schemaKeys != nil {
		keys = t.schemaKeys()
	}
	if keys == nil {
		if t.Item != nil {
			s.Patterns = map[string]*Schema{".": d.value(name, *t.Item)}
		}
		return s
	}
	s.Additional = new(false)
	s.Properties = map[string]*Schema{}
	s.Patterns = map[string]*Schema{"^x-": {}}
	for _, k := range keys {
		s.Properties[k.Name] = d.Describe(k)
		if other := hyphenated(k.Name); other != k.Name { // as a pattern, so that editors suggest one spelling
			s.Patterns["^"+other+"$"] = d.value(k.Name, k.Type)
		}
	}
	return d.define(name, s)
}

// define returns a reference to s. Different schemas with one name are numbered.
func (d Definitions) define(name string, s *Schema) *Schema {
	base := "shoal." + name
	name = base
	for n := 2; d[name] != nil && !reflect.DeepEqual(d[name], s); n++ {
		name = base + "." + strconv.Itoa(n)
	}
	d[name] = s
	return &Schema{Ref: DefinitionPrefix + name}
}
