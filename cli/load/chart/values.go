package chart

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
	"helm.sh/helm/v4/pkg/chart/common/util"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/strvals"
	kubejson "k8s.io/apimachinery/pkg/util/json"
	kubeyaml "k8s.io/apimachinery/pkg/util/yaml"

	"shoal/cli/load/chart/yamlnode"
	"shoal/internal/text/yamlalias"
)

// maxValuesBytes limits a values file and a file of --set-file.
const maxValuesBytes = 4 << 20

// values is a tree of Helm's values.
type values = map[string]any

// ValueFlags are the values given on the command line, in Helm's syntax.
type ValueFlags struct{ Files, Set, SetString, SetFile, SetJSON, SetLiteral []string }

// Reuse selects what an upgrade keeps of the previous revision's values.
type Reuse int

// The modes of Helm's upgrade command.
const (
	ReuseDefault         Reuse = iota // as ResetThenReuseValues; Helm drops the previous values if any are given
	ReuseValues                       // --reuse-values
	ResetValues                       // --reset-values
	ResetThenReuseValues              // --reset-then-reuse-values
)

// merge combines the flags with Helm's precedence.
func (f ValueFlags) merge(stdin io.Reader, encrypted encryptedValues) (values, error) {
	merged := values{}
	for _, name := range f.Files {
		data, err := readInput(name, stdin)
		if err != nil {
			return nil, fmt.Errorf("--values: %w", err)
		}
		parsed, err := encrypted.parse(name, data)
		if err != nil {
			return nil, err
		}
		merged = loader.MergeMaps(merged, parsed)
	}
	var fileErr error
	setFile := func(arg string, into values) error {
		return strvals.ParseIntoFile(arg, into, func(name []rune) (any, error) {
			data, err := readInput(string(name), stdin)
			fileErr = errors.Join(fileErr, err)
			return string(data), err
		})
	}
	const commas = "KEY=VALUE[,KEY=VALUE]; use --set-literal for a value with commas"
	for _, flag := range []struct {
		name, syntax string
		args         []string
		parse        func(string, values) error
	}{
		{"--set-json", "KEY=JSON or a JSON object", f.SetJSON, setJSON},
		{"--set", commas, f.Set, strvals.ParseInto},
		{"--set-string", commas, f.SetString, strvals.ParseIntoString},
		{"--set-file", "KEY=PATH", f.SetFile, setFile},
		{"--set-literal", "KEY=VALUE", f.SetLiteral, strvals.ParseLiteralInto},
	} {
		for i, arg := range flag.args {
			err := flag.parse(arg, merged)
			if fileErr != nil {
				return nil, fmt.Errorf("%s: %w", flag.name, fileErr)
			}
			if err != nil { // its text quotes parts of the value
				return nil, fmt.Errorf("%s %s: invalid syntax, or the key's parent is not a mapping: expected %s", flag.name, describeArg(i, arg), flag.syntax)
			}
		}
	}
	normalizeNumbers(merged)
	return merged, nil
}

// describeArg identifies an argument without its value.
func describeArg(i int, arg string) string {
	if key, _, ok := strings.Cut(arg, "="); ok && !strings.ContainsAny(key, `{"`) {
		return key + "=..."
	}
	return fmt.Sprintf("number %d", i+1)
}

func setJSON(arg string, into values) error {
	if !strings.HasPrefix(strings.TrimSpace(arg), "{") {
		return strvals.ParseJSON(arg, into)
	}
	var parsed values
	if err := kubejson.Unmarshal([]byte(arg), &parsed); err != nil {
		return err
	}
	maps.Copy(into, loader.MergeMaps(into, parsed))
	return nil
}

// readInput reads a file or a pipe that the user named.
func readInput(name string, stdin io.Reader) ([]byte, error) {
	in := stdin
	switch {
	case strings.Contains(name, "://"):
		return nil, errors.New("URLs are not supported: download the file first")
	case name != "-":
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	case stdin == nil:
		return nil, errors.New("standard input is not available")
	}
	data, err := io.ReadAll(io.LimitReader(in, maxValuesBytes+1))
	if len(data) > maxValuesBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB", name, maxValuesBytes>>20)
	}
	return data, err
}

// parseValues reads a values file like Helm, except that integers are int64, as they are with
// --set. Helm's float64 would render 10000000 as 1e+07 and change the digits of large numbers.
func parseValues(name string, data []byte) (values, error) {
	if !utf8.Valid(data) || bytes.ContainsRune(data, 0) {
		return nil, fmt.Errorf("%s: not a UTF-8 text file: save it as UTF-8", name)
	}
	var aliases yamlalias.Budget
	merged := values{}
	reader := kubeyaml.NewYAMLReader(bufio.NewReader(io.MultiReader(bytes.NewReader(data), strings.NewReader(finalNewline(data)))))
	for offset := 0; ; {
		document, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return merged, nil
		}
		if err != nil {
			return nil, fmt.Errorf(`%s: invalid YAML: only a comment may follow "---" on its line`, name)
		}
		offset += max(0, bytes.Index(data[offset:], bytes.TrimSpace(document)))
		if err := aliases.Spend(string(document)); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		var parsed values
		if err := kubeyaml.Unmarshal(document, &parsed); err != nil {
			problem := yamlnode.SyntaxError(err)
			if problem.Line > 0 {
				leading := document[:len(document)-len(bytes.TrimLeft(document, " \t\n"))]
				name += fmt.Sprintf(":%d", problem.Line+bytes.Count(data[:offset], []byte("\n"))-bytes.Count(leading, []byte("\n")))
			}
			return nil, fmt.Errorf("%s: %s", name, problem.Problem)
		}
		merged = loader.MergeMaps(merged, parsed)
	}
}

// finalNewline completes the last line, which the document reader would otherwise lose at some lengths.
func finalNewline(data []byte) string {
	if bytes.HasSuffix(data, []byte("\n")) {
		return ""
	}
	return "\n"
}

// normalizeNumbers converts whole numbers to int64, in place.
func normalizeNumbers(v any) any {
	switch v := v.(type) {
	case values:
		for key, item := range v {
			v[key] = normalizeNumbers(item)
		}
	case []any:
		for i, item := range v {
			v[i] = normalizeNumbers(item)
		}
	case int:
		return int64(v)
	case float64:
		if v == math.Trunc(v) && math.Abs(v) < math.MaxInt64 {
			return int64(v)
		}
	}
	return v
}

// encodeValues returns the stored form of values. Unlike JSON, it keeps binary strings.
func encodeValues(v values) (string, error) {
	if len(v) == 0 {
		return "", nil
	}
	var out strings.Builder
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(v), encoder.Close())
	return out.String(), err
}

func decodeValues(text string) (values, error) {
	if err := yamlalias.Check(text); err != nil {
		return nil, fmt.Errorf("read the previous values: %w; pass --reset-values", err)
	}
	v := values{}
	if err := yaml.Unmarshal([]byte(text), &v); err != nil {
		return nil, fmt.Errorf("read the previous values: %w; pass --reset-values", yamlnode.SyntaxError(err))
	}
	normalizeNumbers(v)
	return v, nil
}

// reuseValues returns the user's values for an upgrade. With --reuse-values, the previous
// revision's computed values also replace the defaults of c.
func reuseValues(c *helmchart.Chart, given values, o RenderOptions) (values, error) {
	if o.Previous == nil || o.Reuse == ResetValues {
		return given, nil
	}
	previous, err := decodeValues(o.Previous.Values)
	if err == nil && o.Reuse == ReuseValues {
		c.Values, err = decodeValues(o.Previous.Computed)
	}
	if err != nil {
		return nil, err
	}
	return util.MergeTables(given, previous), nil
}
