package compose

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus" // compose-go's, to silence it
)

// silenceLibrary discards compose-go's log, which can quote values. The scan reports
// what matters, with file and line.
func silenceLibrary() { logrus.SetOutput(io.Discard) }

// merge has compose-go make one project of all files. model is the same as
// plain values, with the keys that the files have.
func merge(ctx context.Context, in *input, o *origin) (model map[string]any, p *types.Project, err error) {
	defer func() {
		// It follows values without asking for their type. The scan has checked
		// them, but not what merging makes of them.
		if fault := recover(); fault != nil {
			err = fmt.Errorf("cannot merge the compose files: %v", fault)
		}
	}()
	stack := in.env[projectName]
	generates := o.hasGenerated()
	temporary, root, err := in.stage(o)
	defer os.RemoveAll(temporary) //nolint:errcheck // it has no secret
	if err != nil {
		return nil, nil, err
	}
	details := types.ConfigDetails{WorkingDir: root + in.dir, Environment: in.env.Clone()}
	for _, d := range in.files {
		details.ConfigFiles = append(details.ConfigFiles, types.ConfigFile{Filename: root + d.path, Content: d.content})
	}
	var expanded expansion // the scan reads a file once, however often it is included
	options := func(o *loader.Options) {
		o.SetProjectName("stack", true) // stacks may have names that projects may not
		o.SkipNormalization, o.SkipConsistencyCheck, o.SkipDefaultValues = true, true, true
		o.SkipResolveEnvironment, o.SkipResolveLabels = true, true
		o.Profiles, o.SkipInterpolation = in.profiles, in.raw
		o.SkipValidation = generates
		o.ResolvePaths = in.rendered == nil
		o.Interpolate.Substitute = func(text string, look template.Mapping) (string, error) {
			if in.rendered != nil { // interpolation still has to convert strings to numbers and booleans
				return text, nil
			}
			return template.SubstituteWithOptions(text, func(name string) (string, bool) {
				if name == projectName {
					return stack, true
				}
				return expanded.counting(look)(name)
			}, template.WithoutLogging)
		}
	}
	model, err = loader.LoadModelWithContext(ctx, details, options)
	err = cmp.Or(expanded.err(), err)
	if root != "" {
		withoutRoot(model, root)
	}
	if err == nil && generates {
		err = validateWithGenerated(model)
	}
	if err != nil || in.raw {
		return model, nil, err
	}
	details.Environment[projectName] = stack
	resolved := cloneModel(model).(map[string]any)
	if err := inheritPreStart(resolved); err != nil {
		return nil, nil, err
	}
	p, err = loader.ModelToProject(escapeCommands(resolved), loader.ToOptions(&details, []func(*loader.Options){options}), details)
	return model, p, err
}

// replaceSteps gives each canary the steps that were written last, because compose-go appends lists.
func (o *origin) replaceSteps(model map[string]any) {
	replace := func(parent path, key string) {
		merged, _ := modelAt(model, parent).(map[string]any)
		if list(merged[key]) == nil {
			return
		}
		if s, p := o.lastWritten(parent.next(key).parts()); s != nil && s.lists[p] != nil {
			merged[key] = s.lists[p]
		}
	}
	services, _ := model["services"].(map[string]any)
	for name := range services {
		config := at("services", name, "deploy", "update_config")
		replace(config, "x-canary")
		replace(config.next("x-canary"), "steps")
	}
}

// locate says where in the files an error of compose-go comes from.
func (s *scan) locate(err error) error {
	for line := range strings.Lines(err.Error()) {
		line = strings.TrimPrefix(strings.TrimSpace(line), "validating ")
		if line == "" || strings.HasPrefix(line, "decoding failed") {
			continue
		}
		f := finding{text: line}
		if m := regexp.MustCompile(`^'([^']+)' (.*)$`).FindStringSubmatch(line); m != nil {
			f.path, f.text = decoded(m[1]), castFault(m[2])
		} else if m := regexp.MustCompile(`\b(services|jobs|networks|volumes|configs|secrets)\.[^\s:'"]+`).FindString(line); m != "" {
			f.path = path(strings.ReplaceAll(strings.TrimRight(m, ".,"), ".", separator))
			f.text = strings.TrimSpace(strings.Trim(strings.Replace(line, m, "", 1), ": "))
		}
		if strings.HasSuffix(f.text, "cannot override") {
			f.text += " a list or mapping with another form: use the same form, or add !override"
		}
		f.place = s.origin.find(f.path)
		s.report.problems = append(s.report.problems, f)
	}
	return s.report.err()
}

// decoded reads a path such as services[web].ports[0].
func decoded(text string) (p path) {
	for _, m := range regexp.MustCompile(`\[([^\]]*)\]|[^.\[\]]+`).FindAllStringSubmatch(text, -1) {
		switch n, err := strconv.Atoi(m[1]); {
		case m[1] != "" && err == nil:
			p = p.item(n)
		case m[1] != "":
			p = p.next(m[1])
		default:
			p = p.next(m[0])
		}
	}
	return p
}

// explain turns an error about one document into a path and words.
func explain(err error, value map[string]any) (path, string) {
	text, _, _ := strings.Cut(err.Error(), "\n")
	text = strings.TrimPrefix(text, "error while interpolating ")
	where, rest, _ := strings.Cut(text, " ")
	where = strings.TrimSuffix(where, ":")
	p := resolve(strings.Split(where, "."), value)
	if _, cause, ok := strings.Cut(rest, "failed to cast to expected type: "); ok {
		if strings.HasSuffix(where, ".update_config.parallelism") {
			return p, castFault(cause) + "; for a percentage, use x-parallelism"
		}
		return p, castFault(cause)
	}
	if m := regexp.MustCompile(`additional properties '(.*)' not allowed`).FindStringSubmatch(rest); m != nil {
		return p, fmt.Sprintf("invalid name %q: use letters, digits, '.', '_' and '-'", m[1])
	}
	if m := regexp.MustCompile(`^'(.*)' does not match pattern`).FindStringSubmatch(rest); m != nil {
		return p, fmt.Sprintf("%q is not allowed%s", m[1], allowed(p))
	}
	if m := regexp.MustCompile(`^items at \d+ and (\d+) are equal$`).FindStringSubmatch(rest); m != nil {
		i, _ := strconv.Atoi(m[1])
		return p.item(i), "duplicate entry: remove one"
	}
	switch rest {
	case "must be a null": // the first of what it may be
		return p, "must be a string or a list of strings"
	case "must be a string":
		return p, "must be a string: put it in quotes"
	}
	return p, rest
}

// allowed is what the table says of a key.
func allowed(p path) string {
	n := keyRoot()
	for _, part := range p.parts() {
		if strings.HasPrefix(part, "[") {
			part = "[]"
		}
		if n = cmp.Or(n.Below[part], n.Below["*"]); n == nil {
			return ""
		}
	}
	if n.Rule == nil {
		return ""
	}
	return ": " + withoutMarkdown(n.Rule.Note)
}

// castFault: the causes are those of strconv.
func castFault(cause string) string {
	m := regexp.MustCompile(`parsing (".*"): `).FindStringSubmatch(cause)
	switch {
	case m != nil:
		return m[1] + " is not a number or is out of range"
	case strings.HasPrefix(cause, "invalid boolean: "):
		return fmt.Sprintf("%q must be true or false", strings.TrimPrefix(cause, "invalid boolean: "))
	}
	return cause
}

// resolve finds a path whose keys may have dots in them.
func resolve(parts []string, value any) (p path) {
	for i := 0; i < len(parts); {
		switch v := value.(type) {
		case map[string]any:
			n := 1
			for n < len(parts)-i && v[strings.Join(parts[i:i+n], ".")] == nil {
				n++
			}
			key := strings.Join(parts[i:i+n], ".")
			if _, ok := v[key]; !ok {
				key, n = parts[i], 1
			}
			p, value, i = p.next(key), v[key], i+n
		case []any:
			index := 0
			if _, err := fmt.Sscanf(parts[i], "%d", &index); err != nil || index < 0 || index >= len(v) {
				return p
			}
			p, value, i = p.item(index), v[index], i+1
		default:
			return p
		}
	}
	return p
}
