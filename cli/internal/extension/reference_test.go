package extension

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"shoal/api/ingress"
	"shoal/api/runspec"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"sigs.k8s.io/yaml"
)

const (
	pageFile   = "../../../docs/reference/extensions.md"
	schemaFile = "../../../docs/reference/compose.schema.json"
	marker     = "<!-- make golden generates the rest of this page from cli/internal/extension. -->\n"
)

func golden(t *testing.T, file, want string) {
	t.Helper()
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is outdated; run make golden (%v)", file, err)
	}
}

func TestReferencePage(t *testing.T) {
	page, err := os.ReadFile(pageFile)
	if err != nil {
		t.Fatal(err)
	}
	intro, _, _ := strings.Cut(string(page), marker)
	r := reference{first: map[string]string{}}
	r.WriteString(intro + marker)
	r.section("Services", ServiceKeys())
	r.section("Containers", Container(&runspec.Features{}))
	r.section("Volumes", new(Volume).Keys())
	r.section("Secrets", Secret(new(bool)))
	r.section("Top level", topLevelKeys())
	golden(t, pageFile, r.String())
}

func topLevelKeys() []Key {
	return append(Context(new(string)), RouteOptions(new([]ingress.SharedOptions), Scope{})...)
}

type reference struct {
	strings.Builder
	first map[string]string // the first path that has a set of keys
}

func (r *reference) section(title string, keys []Key) {
	fmt.Fprintf(r, "\n## %s\n\n| Key | Value | Meaning |\n|---|---|---|\n", title)
	r.rows("", keys)
}

func (r *reference) rows(prefix string, keys []Key) {
	for _, k := range keys {
		if k.Name == "" {
			continue
		}
		path, inner, kind, help := prefix+k.Name, k.Keys, cmp.Or(k.Kind, "any"), k.Help
		if k.Kind == "word" {
			kind = "`" + strings.Join(k.Words, "`, `") + "`"
		}
		if k.Flag.Name != "" {
			help += " (`--" + k.Flag.Name + "`)"
		}
		below := path
		if k.Item != nil {
			inner, below = k.Item.Keys, path+map[string]string{"list": "[]", "mapping": ".NAME"}[k.Kind]
		}
		var signature strings.Builder
		for _, entry := range inner {
			signature.WriteString(entry.Help)
		}
		if first := r.first[signature.String()]; first != "" && inner != nil {
			kind, inner = "like `"+first+"`", nil
		} else {
			r.first[signature.String()] = path
		}
		fmt.Fprintf(r, "| `%s` | %s | %s |\n", path, kind, help)
		r.rows(below+".", inner)
	}
}

// schema is the part of JSON Schema that the declarations need.
type schema struct {
	Dialect     string             `json:"$schema,omitempty"`
	Ref         string             `json:"$ref,omitempty"`
	Description string             `json:"description,omitempty"`
	Type        []string           `json:"type,omitempty"`
	Enum        []json.RawMessage  `json:"enum,omitempty"`
	Pattern     string             `json:"pattern,omitempty"`
	AnyOf       []*schema          `json:"anyOf,omitempty"`
	Items       *schema            `json:"items,omitempty"`
	Properties  map[string]*schema `json:"properties,omitempty"`
	Patterns    map[string]*schema `json:"patternProperties,omitempty"`
	Additional  *bool              `json:"additionalProperties,omitempty"`
}

// schemaOf allows a string for every scalar, because it may be a variable.
func schemaOf(t Type, help string) *schema {
	s := &schema{Description: help}
	if t.Kind == "word" {
		words := &schema{}
		for _, word := range t.Words {
			words.Enum = append(words.Enum, json.RawMessage(strconv.Quote(word)))
			if json.Valid([]byte(word)) {
				words.Enum = append(words.Enum, json.RawMessage(word))
			}
		}
		s.AnyOf = []*schema{words, {Type: []string{"string", "null"}, Pattern: `\$`}}
		return s
	}
	for kind := range strings.FieldsSeq(strings.ReplaceAll(t.Kind, " or ", " ")) {
		types := map[string]string{"mapping": "object null", "list": "array null"}
		added := strings.Fields(cmp.Or(types[kind], "string number boolean"))
		s.Type = append(s.Type, slices.DeleteFunc(added, func(name string) bool { return slices.Contains(s.Type, name) })...)
	}
	switch {
	case t.Keys != nil:
		s.Additional, s.Patterns = new(false), map[string]*schema{"^x-": {}}
		for _, k := range t.Keys {
			*s.at(k.Name) = *schemaOf(k.Type, k.Help)
			if other := hyphenated(k.Name); other != k.Name {
				s.Patterns["^"+other+"$"] = &schema{}
			}
		}
	case t.Item != nil && t.Kind == "mapping":
		s.Patterns = map[string]*schema{".": schemaOf(*t.Item, "")}
	case t.Item != nil:
		s.Items = schemaOf(*t.Item, "")
	}
	return s
}

// at returns the schema of a nested property, which it creates.
func (s *schema) at(path string) *schema {
	for name := range strings.SplitSeq(path, ".") {
		if s.Properties == nil {
			s.Properties = map[string]*schema{}
		}
		s.Properties[name] = cmp.Or(s.Properties[name], &schema{})
		s = s.Properties[name]
	}
	return s
}

func composeSchema() *schema {
	const servicePointer = "#/properties/services/patternProperties/."
	root := &schema{Dialect: "http://json-schema.org/draft-07/schema#", Description: "The x- keys that shoal reads in a compose file"}
	service, volume := &schema{}, &schema{}
	for _, k := range append(ServiceKeys(), Container(&runspec.Features{})...) {
		if k.Name != "" {
			*service.at(k.Name) = *schemaOf(k.Type, k.Help)
		}
		if name := strings.TrimPrefix(k.Name, "deploy."); k.OnService {
			service.at(name).Ref = servicePointer + "/properties/deploy/properties/" + name
		}
	}
	service.at("pre_start").Items = &schema{Ref: servicePointer}
	for _, k := range new(Volume).Keys() {
		*volume.at(k.Name) = *schemaOf(k.Type, k.Help)
	}
	secret := &schema{}
	for _, k := range Secret(new(bool)) {
		*secret.at(k.Name) = *schemaOf(k.Type, k.Help)
	}
	root.at("secrets").Patterns = map[string]*schema{".": secret}
	for _, k := range topLevelKeys() {
		*root.at(k.Name) = *schemaOf(k.Type, k.Help)
	}
	root.at("services").Patterns, root.at("volumes").Patterns = map[string]*schema{".": service}, map[string]*schema{".": volume}
	return root
}

func TestSchema(t *testing.T) {
	text, err := json.MarshalIndent(composeSchema(), "", " ")
	if err != nil {
		t.Fatal(err)
	}
	text = regexp.MustCompile(`\[\n[^][{]*]`).ReplaceAllFunc(text, func(list []byte) []byte { return bytes.Join(bytes.Fields(list), nil) })
	golden(t, schemaFile, string(text)+"\n")
	compiled, err := jsonschema.NewCompiler().Compile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	validate := func(document []byte) error {
		var value any
		if err := yaml.Unmarshal(document, &value); err != nil {
			return err
		}
		return compiled.Validate(value)
	}
	files, _ := filepath.Glob("../../compose/testdata/spec/*.yaml")
	examples, _ := filepath.Glob("../../../examples/*/compose.yaml")
	if len(files) == 0 || len(examples) == 0 {
		t.Fatal("the sample files have moved")
	}
	for _, file := range append(files, examples...) {
		document, err := os.ReadFile(file)
		if err := cmp.Or(err, validate(document)); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
	for document, valid := range map[string]bool{
		"services: {a: {x-probes: {liveness: {tcp: {port: $PORT}, initial-delay: 1s}}}}": true,
		"services: {a: {x-probes: {liveness: {tcp: {prot: 1}}}}}":                        false,
		"services: {a: {deploy: {x-order: sorted}}}":                                     false,
		"services: {a: {x-job: {retry: 1}}}":                                             false,
		"services: {a: {pre_start: [{x-mounts: {}}]}}":                                   false,
		"volumes: {a: {x-claim: {per: task}}}":                                           false,
	} {
		if err := validate([]byte(document)); (err == nil) != valid {
			t.Errorf("%s: got %v, want valid: %t", document, err, valid)
		}
	}
}
