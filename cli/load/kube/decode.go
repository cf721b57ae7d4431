package kube

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	yamlv4 "go.yaml.in/yaml/v4"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	strictjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/yamlalias"
)

// object is one decoded document, with what was found to be wrong with it.
type object struct {
	location         string // FILE:LINE
	apiVersion, kind string
	meta             metav1.ObjectMeta
	value            any // a pointer to a k8s.io/api type; nil for other kinds and after an error
	raw              []byte
	unknown          []string // paths of fields that the type does not have
	test             bool     // it is a hook that only "app test" runs, which is skipped if it is refused
	used             bool     // a workload refers to it
	hookCopy         bool     // it is a hook, and an ordinary object has the same name
	carried          bool     // only an earlier revision renders it
	repeated         bool     // the files define it again, with the same content
	inList           bool     // it shares its document with others
	malformed        bool     // its document is not valid YAML

	problems, warnings []string
	harmless           []string // its kind or fields, if they have no effect that matters

	file        File // only the object's document
	linesBefore int
	syntax      yamlv4.Node // of file, parsed when a line is needed
	// origins has the sources of a workload's service, by a segment of the field's path.
	origins map[string]field
}

// header is what all objects have.
type header struct {
	metav1.TypeMeta
	Metadata metav1.ObjectMeta `json:"metadata"`
	Items    []json.RawMessage `json:"items"` // of a List
}

var (
	flowMapping = lazyregexp.New(`\A(\s*#.*\n)*\s*\{`)
	firstKey    = lazyregexp.New(`(?m)^( *)["']?\w[\w-]*["']?:`)
)

// IsManifest reports whether a YAML or JSON text has a Kubernetes object at its top level.
// It also recognizes one that has syntax errors.
func IsManifest(text string) bool {
	var h struct {
		metav1.TypeMeta
		Services json.RawMessage `json:"services"`
	}
	for _, document := range documents(text) {
		isSmallFlow := flowMapping.MatchString(document) && yamlalias.Check(document) == nil
		if isSmallFlow && yaml.Unmarshal([]byte(document), &h) == nil && h.Kind+h.APIVersion != "" && h.Services == nil {
			return true
		}
		m := firstKey.FindStringSubmatch(document)
		has := func(key string) bool {
			return regexp.MustCompile(`(?m)^` + m[1] + `["']?` + key + `["']?:`).MatchString(document)
		}
		if m != nil && (has("apiVersion") || has("kind")) && !has("services") {
			return true
		}
	}
	return false
}

// documents splits a stream of YAML documents or JSON objects. It yields the number of
// lines before each one.
func documents(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		line, start := 0, 0
		for _, m := range append(separators(text), []int{len(text), len(text)}) {
			document := text[start:m[0]]
			if !yield(line, document) {
				return
			}
			line, start = line+strings.Count(document, "\n"), m[1]
		}
	}
}

var documentMarker = lazyregexp.New(`(?m)^(---|\.\.\.\s*?$)`)

// separators returns where each document but the last ends, and where the next one starts.
// The YAML parser would silently stop after the first.
func separators(text string) (found [][]int) {
	decoder := json.NewDecoder(strings.NewReader(text))
	for object := (map[string]json.RawMessage{}); decoder.Decode(&object) == nil; {
		end := int(decoder.InputOffset())
		found = append(found, []int{end, end})
	}
	// As in Helm, a template may have trimmed the line break after the separator.
	return append(found, documentMarker.FindAllStringIndex(text, -1)...)
}

var contentLine = lazyregexp.New(`(?m)^[ \t]*[^#\s]`)

func decode(f File, aliases *yamlalias.Budget) (objects []*object) {
	for before, document := range documents(f.Text) {
		first := contentLine.FindStringIndex(document)
		if first == nil {
			continue
		}
		if err := aliases.Spend(document); err != nil {
			o := &object{location: fmt.Sprintf("%s:%d", f.Name, before+1), malformed: true}
			o.at("").refuse("%v", err)
			return append(objects, o)
		}
		raw, err := yaml.YAMLToJSON([]byte(document))
		if err != nil {
			line, problem := syntaxError(err)
			o := &object{location: fmt.Sprintf("%s:%d", f.Name, before+line), malformed: true}
			o.at("").refuse("invalid YAML: %s", withAdvice(problem, document))
			objects = append(objects, o)
		} else if string(raw) != "null" && string(raw) != "{}" {
			line := before + 1 + strings.Count(document[:first[0]], "\n")
			place := object{location: fmt.Sprintf("%s:%d", f.Name, line), file: File{f.Name, document}, linesBefore: before}
			objects = append(objects, decodeObject(place, raw)...)
		}
	}
	return objects
}

var slashComment = lazyregexp.New(`(?m)^ *//`)

// withAdvice adds the likely cause of a syntax error.
func withAdvice(problem, document string) string {
	switch {
	case strings.Contains("\n"+document, "\n```"):
		return "remove the Markdown fences"
	case strings.Contains(document, "\n\t"):
		return problem + "; indent with spaces, not tabs"
	case strings.Contains(document, "\u00a0"):
		return problem + "; replace the non-breaking spaces (U+00A0)"
	case slashComment.MatchString(document):
		return problem + "; comments start with #, not //"
	}
	return problem
}

var yamlErrorLine = lazyregexp.New(`^yaml: line (\d+): ([^\x60]*)$`)

// syntaxError returns the line and the problem, without quoting the file, which may hold secrets.
func syntaxError(err error) (line int, problem string) {
	m := yamlErrorLine.FindStringSubmatch(err.Error())
	if m == nil {
		return 1, "check anchors and tags, and put values that start with {, * or ! in quotes"
	}
	line, _ = strconv.Atoi(m[1]) // the pattern matched digits
	return line, m[2]
}

// decodeObject returns copies of place with the content of raw, which may be a List.
func decodeObject(place object, raw []byte) []*object {
	var h header
	err := strictjson.UnmarshalCaseSensitivePreserveInts(raw, &h)
	o := new(place)
	o.apiVersion, o.kind, o.meta, o.raw, o.origins = h.APIVersion, h.Kind, h.Metadata, raw, map[string]field{}
	k, known := kinds()[h.Kind]
	switch {
	case raw[0] != '{' || err == nil && (h.Kind == "" || h.APIVersion == ""):
		o.at("").refuse("not a Kubernetes object: it needs apiVersion and kind; compose files and manifests cannot be combined")
	case err != nil:
		o.at("").findInvalid(raw, reflect.TypeFor[header]())
	case strings.HasSuffix(h.Kind, "List") && h.Metadata.Name == "":
		var items []*object
		place.inList = true
		for _, item := range h.Items {
			items = append(items, decodeObject(place, item)...)
		}
		return items
	case !known:
	case slices.Contains(k.versions, h.APIVersion):
		o.decodeAs(k.new())
	case h.Kind == "HorizontalPodAutoscaler" && h.APIVersion == "autoscaling/v1":
		o.decodeAs(&autoscalerV1{})
	case group(h.APIVersion) == group(k.versions[0]) || group(h.APIVersion) == "extensions":
		o.at("apiVersion").refuse("%s is not supported: use %s", h.APIVersion, k.versions[0])
	}
	return []*object{o}
}

func group(apiVersion string) string {
	name, _, found := strings.Cut(apiVersion, "/")
	if !found {
		return ""
	}
	return name
}

func (o *object) decodeAs(value any) {
	unknown, err := strictjson.UnmarshalStrict(o.raw, value, strictjson.DisallowUnknownFields)
	if err != nil {
		o.at("").findInvalid(o.raw, reflect.TypeOf(value))
		return
	}
	o.value = value
	for _, err := range unknown {
		if f, ok := errors.AsType[strictjson.FieldError](err); ok {
			o.unknown = append(o.unknown, f.FieldPath())
		}
	}
}

// each yields the objects of one type.
func each[T any](t *translator) iter.Seq2[*object, *T] {
	return func(yield func(*object, *T) bool) {
		for _, o := range t.objects {
			if value, ok := o.value.(*T); ok && !yield(o, value) {
				return
			}
		}
	}
}

// find returns the object of a type with this name, or nil.
func find[T any](t *translator, name string) (*object, *T) {
	for o, value := range each[T](t) {
		if o.meta.Name == name {
			return o, value
		}
	}
	return nil, nil
}
