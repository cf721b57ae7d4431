package compose

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/interpolation"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/schema"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"shoal/api/stackspec"
)

// Bounds of what a file may ask for, included ones counted in: far above what
// people write, and low enough that any file is done with in a second.
const (
	maxValues  = 20_000 // with what aliases repeat
	maxDepth   = 50
	maxSources = 100
)

// scan reads every file before compose-go does: it refuses what would never
// end, says of each fault where it is, and remembers where all values stand.
type scan struct {
	in     *input
	origin *origin
	report *report
	casts  interpolation.Options
	name   string // of the stack, by the last file that gives one
	values int
	ports  int
	open   []string // the files that are being included

	defaultName  string // of a stack that nothing names
	hasCloneJobs bool   // see Options
	expanded     expansion
	extensions   extensionTable
}

func newScan(in *input) *scan {
	silenceLibrary()
	return &scan{
		in: in, origin: &origin{relative: map[string]bool{}, anchored: map[string]bool{}}, report: &report{},
		casts: *loader.ToOptions(&types.ConfigDetails{}, nil).Interpolate, extensions: newExtensionTable(),
	}
}

// main reads the files that were named.
func (s *scan) main() {
	for _, d := range s.in.files {
		s.file(d, s.in.dir, s.in.env, false)
	}
}

// file reads one file; dir is where its relative paths start.
func (s *scan) file(d document, dir string, env types.Mapping, extended bool) {
	src := &source{
		file: d.name, order: len(s.origin.sources), abs: d.path, dir: dir, extended: extended,
		lines: map[path]int{}, texts: map[path]string{}, lists: map[path][]any{}, extends: map[path]base{},
		sizes: map[path]int{},
	}
	s.origin.sources = append(s.origin.sources, src)
	s.open = append(s.open, d.path)
	defer func() { s.open = s.open[:len(s.open)-1] }()
	if len(s.origin.sources) > maxSources {
		s.fail(src, "", 0, "more than %d files are included and extended", maxSources)
		return
	}
	decoder := yaml.NewDecoder(bytes.NewReader(d.content))
	for documents := 0; ; documents++ {
		var node yaml.Node
		err := decoder.Decode(&node)
		if errors.Is(err, io.EOF) {
			if documents == 0 {
				s.fail(src, "", 0, "the file is empty")
			}
			return
		}
		if err != nil {
			s.syntax(src, err, d.content)
			return
		}
		if d.node != nil {
			node = *d.node
		}
		r := &reader{scan: s, source: src, env: env, owners: map[int]string{}}
		value, ok := r.value(&node, "", 0).(map[string]any)
		switch {
		case r.failed:
			return
		case !ok:
			s.fail(src, "", node.Line, `a compose file must be a mapping with a "services:" key`)
			return
		}
		if s.check(src, value) {
			s.checkReplayedPaths(src, "", value)
			s.follow(src, value, dir, env)
		}
	}
}

func (s *scan) fail(src *source, p path, line int, format string, args ...any) {
	at := src.place
	at.line = line
	s.report.problems = append(s.report.problems, finding{at, p, fmt.Sprintf(format, args...)})
}

// syntax words an error of the YAML library.
func (s *scan) syntax(src *source, err error, content []byte) {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	line := 0
	if m := regexp.MustCompile(`line (\d+)(?:, column \d+)?:? ?`).FindStringSubmatchIndex(text); m != nil {
		line, _ = strconv.Atoi(text[m[2]:m[3]])
		text = text[m[1]:]
	}
	s.fail(src, "", line, "invalid YAML: %s", strings.TrimSpace(text)+pasteHint(content, line))
}

// pasteHint names what editors and web pages leave on the line of a syntax error or the one before.
func pasteHint(content []byte, line int) string {
	lines := strings.Split(string(content), "\n")
	for n := min(line, len(lines)); n > 0 && n >= line-1; n-- {
		switch text := lines[n-1]; {
		case strings.HasPrefix(text, "```"):
			return fmt.Sprintf("; remove the Markdown fence on line %d", n)
		case strings.HasPrefix(strings.TrimLeft(text, " "), "\t"):
			return fmt.Sprintf("; indent line %d with spaces, not tabs", n)
		case strings.Contains(text, "\u00a0"):
			return fmt.Sprintf("; replace the no-break space on line %d with a space", n)
		}
	}
	return ""
}

// check holds a document against the specification.
func (s *scan) check(src *source, value map[string]any) bool {
	known := len(s.report.problems)
	s.unknown(src, keyRoot(), value, "")
	if len(s.report.problems) > known {
		return false
	}
	options := s.casts
	options.Substitute = func(text string, _ interpolationMapping) (string, error) { return text, nil }
	cast, err := interpolation.Interpolate(value, options)
	if err == nil {
		err = schema.Validate(cast)
	}
	if err != nil {
		p, text := explain(err, value)
		s.fail(src, p, s.nearest(src, p), "%s", text)
		return false
	}
	s.entries(src, cast)
	if name, ok := value["name"].(string); ok && !src.extended {
		s.name = name
	}
	return len(s.report.problems) == known
}

// unknown finds keys that the specification does not have.
func (s *scan) unknown(src *source, n *keyNode, value any, p path) {
	switch v := value.(type) {
	case []any:
		if items := n.Below["[]"]; items != nil {
			for i, e := range v {
				s.unknown(src, items, e, p.item(i))
			}
		}
	case map[string]any:
		for name := range strings.FieldsSeq(n.Needs) {
			if _, ok := v[name]; !ok {
				s.fail(src, p, src.lines[p], "%s is required", name)
			}
		}
		for key, e := range v {
			below := cmp.Or(n.Below[key], n.Below["*"])
			switch {
			case below != nil:
				s.unknown(src, below, e, p.next(key))
			case len(n.Below) > 0 && !strings.HasPrefix(key, "x-"):
				at := p.next(key)
				s.fail(src, at, src.lines[at], "unknown key%s", s.extensions.adviseOnKey(n, p, key))
			}
		}
	}
}

func (s *scan) nearest(src *source, p path) int {
	for parts := p.parts(); len(parts) > 0; parts = parts[:len(parts)-1] {
		if line := src.lines[at(parts...)]; line > 0 {
			return line
		}
	}
	return 0
}

// follow reads the files that a document includes, and those of services that
// its services extend.
func (s *scan) follow(src *source, value map[string]any, dir string, env types.Mapping) {
	for own, service := range workloads(value) {
		s.origin.relativeBinds(service, dir)
		var b base
		switch e := service["extends"].(type) {
		case string:
			b.workload = own.parent().next(e)
		case map[string]any:
			name, _ := e["service"].(string)
			b.workload = own.parent().next(name)
			if file, _ := e["file"].(string); file != "" {
				p := own.next("extends", "file")
				b.file = s.linked(src, p, file, dir, filepath.Dir(absolute(dir, file)), env, true)
			}
		default:
			continue
		}
		src.extends[own] = b
	}
	if src.extended { // compose-go leaves these alone too
		return
	}
	for i, v := range list(value["include"]) {
		s.include(src, at("include").item(i), v, dir, env)
	}
}

func (s *scan) include(src *source, p path, v any, dir string, env types.Mapping) {
	config, _ := v.(map[string]any)
	if text, ok := v.(string); ok {
		config = map[string]any{"path": text}
	}
	files := texted(config["path"])
	if len(files) == 0 {
		return
	}
	project := filepath.Dir(absolute(dir, files[0]))
	if given, _ := config["project_directory"].(string); given != "" {
		project = absolute(dir, given)
	}
	var envFiles []string
	for _, f := range texted(config["env_file"]) {
		if f != "/dev/null" {
			envFiles = append(envFiles, absolute(dir, f))
		}
	}
	if standard := filepath.Join(project, ".env"); config["env_file"] == nil && s.in.memory.has(standard) {
		envFiles = []string{standard}
	}
	more, err := s.in.readVariables(env, envFiles, stackspec.FromInclude)
	if err != nil {
		s.fail(src, p.next("env_file"), s.nearest(src, p.next("env_file")), "%v", err)
		return
	}
	s.in.recordEnvFiles(envFiles...)
	if s.in.memory.replays {
		more = nil // compose-go gets only the stored variables, and both must follow the same links
	}
	for _, f := range files {
		s.linked(src, p, f, dir, project, env.Clone().Merge(more), false)
	}
}

// linked reads a file that another one names, once; project is where the
// relative paths in it start.
func (s *scan) linked(src *source, p path, file, dir, project string, env types.Mapping, extended bool) string {
	line, abs := s.nearest(src, p), absolute(dir, file)
	if !extended && slices.Contains(s.open, abs) {
		s.fail(src, p, line, "circular include of %s: remove it", file)
		return abs
	}
	if slices.ContainsFunc(s.origin.sources, func(o *source) bool { return o.abs == abs }) {
		return abs
	}
	content, err := s.in.memory.read(abs, maxFile)
	if err != nil {
		if strings.Contains(file, ":") {
			err = errors.New("only local files are supported: download it first")
		}
		s.fail(src, p, line, "%s: %v", file, err)
		return abs
	}
	s.file(document{name: s.in.short(abs), path: abs, content: content}, project, env, extended)
	return abs
}

// short is a path as it is seen from the stack's directory, if it is in there.
func (in *input) short(abs string) string {
	if rel, err := filepath.Rel(in.dir, abs); err == nil && filepath.IsLocal(rel) {
		return rel
	}
	return abs
}

func absolute(dir, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(dir, name)
}

func list(v any) []any {
	l, _ := v.([]any)
	return l
}

// texted is a text, or a list of texts.
func texted(v any) (out []string) {
	if text, ok := v.(string); ok {
		return []string{text}
	}
	for _, e := range list(v) {
		if text, ok := e.(string); ok {
			out = append(out, text)
		}
	}
	return out
}
