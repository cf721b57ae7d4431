package imagebuild

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"

	"shoal/api/imagespec"
)

var (
	fromFlag   = regexp.MustCompile(`^--(?:mount=(?:\S*,)?)?from=([^,]+)`)
	syntaxLine = regexp.MustCompile(`(?im)^\W*syntax\s*=\s*(\S+)`)
	// expression is what may follow the $ of a variable: its name, and an operator with a literal.
	expression = regexp.MustCompile(`^(\w+)(?:(:?[-+])([^$]*))?$`)
)

// imageReference is a word of a Dockerfile that names an image by its tag.
type imageReference struct {
	word
	tagged string // as NAME:TAG
	// isSource is true in COPY --from and RUN --mount, and false in FROM.
	isSource bool
}

// referenceReader finds the images in FROM, COPY --from and RUN --mount.
type referenceReader struct {
	arguments map[string]*string // of the build
	variables map[string]string  // declared before the first stage
	stages    []string           // their names, in lower case

	found []imageReference
	names []string // of all images, also those with a digest or an ID
	// hasUnknown means that the name of an image may be missing from found, because only the builder can expand it.
	hasUnknown bool
	registries []string // of all images, also pinned ones
}

// BaseTags returns the images that a Dockerfile names by their tags, as NAME:TAG.
func BaseTags(dockerfile []byte, arguments map[string]*string) (tags []string) {
	references, _ := referencesOf(string(dockerfile), arguments, nil)
	for _, ref := range references {
		tags = append(tags, ref.tagged)
	}
	return tags
}

// Sources returns all images that a build on an engine of this architecture reads. hasUnknown means that some may be missing.
func Sources(request imagespec.BuildRequest, architecture string) (names []string, hasUnknown bool) {
	r := readReferences(request.Dockerfile, request.Args, predefinedVariables(architecture, request.Platform))
	return append(r.names, request.CacheFrom...), r.hasUnknown
}

// referencesOf returns the images that a Dockerfile does not pin. predefined are the variables that need no ARG.
func referencesOf(dockerfile string, arguments map[string]*string, predefined map[string]string) (_ []imageReference, hasUnknown bool) {
	r := readReferences(dockerfile, arguments, predefined)
	return r.found, r.hasUnknown
}

// Registries returns those from which a Dockerfile takes images, with repeats.
func Registries(dockerfile []byte, arguments map[string]*string) []string {
	registries := readReferences(string(dockerfile), arguments, nil).registries
	if match := syntaxLine.FindSubmatch(dockerfile); match != nil {
		registries = append(registries, imagespec.RegistryOf(string(match[1])))
	}
	return registries
}

func readReferences(dockerfile string, arguments map[string]*string, predefined map[string]string) referenceReader {
	r := referenceReader{arguments: arguments, variables: map[string]string{}}
	maps.Copy(r.variables, predefined)
	var sources []word
	for _, i := range instructionsOf(dockerfile) {
		flags, words := i.split()
		switch i.keyword() {
		case "ARG":
			r.declare(words)
		case "FROM":
			r.beginStage(words)
		case "COPY", "RUN":
			sources = append(sources, sourcesOf(flags)...)
		}
	}
	for _, source := range sources { // they can also name a later stage, or one by its index
		if _, err := strconv.Atoi(source.text); err != nil {
			r.add(imageReference{word: source, isSource: true})
		}
	}
	slices.SortFunc(r.found, func(a, b imageReference) int { return a.offset - b.offset })
	return r
}

func sourcesOf(flags []word) (sources []word) {
	for _, flag := range flags {
		if at := fromFlag.FindStringSubmatchIndex(flag.text); at != nil {
			sources = append(sources, word{text: flag.text[at[2]:at[3]], offset: flag.offset + at[2]})
		}
	}
	return sources
}

func (r *referenceReader) declare(words []word) {
	if len(r.stages) > 0 { // the variables of a stage do not apply to FROM
		return
	}
	for _, w := range words {
		name, value, hasDefault := strings.Cut(w.text, "=")
		if given := r.arguments[name]; given != nil {
			r.variables[name] = *given
		} else if hasDefault {
			r.variables[name] = r.expand(value)
		}
	}
}

func (r *referenceReader) beginStage(words []word) {
	if len(words) == 0 {
		return
	}
	r.add(imageReference{word: words[0]})
	name := ""
	if len(words) == 3 { // IMAGE AS NAME
		name = strings.ToLower(words[2].text)
	}
	r.stages = append(r.stages, name)
}

func (r *referenceReader) add(ref imageReference) {
	name := r.expand(ref.text)
	if name == "scratch" || slices.Contains(r.stages, strings.ToLower(name)) {
		return
	}
	// The registry is known even if the rest of the name is not.
	r.registries = append(r.registries, imagespec.RegistryOf(name[:strings.Index(name, "/")+1]+"image"))
	r.names = append(r.names, name)
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		r.hasUnknown = true
		return
	}
	if _, isPinned := named.(reference.Digested); !isPinned {
		ref.tagged = reference.FamiliarString(reference.TagNameOnly(named))
		r.found = append(r.found, ref)
	}
}

// unknown stands for a value that only the builder can tell. No name of an image can contain it.
const unknown = "?"

// expand removes quotes and replaces variables.
func (r *referenceReader) expand(text string) string {
	if strings.Contains(text, "'") && strings.Contains(text, "$") {
		return unknown
	}
	return strings.NewReplacer(`"`, "", "'", "").Replace(os.Expand(text, r.evaluate))
}

func (r *referenceReader) evaluate(text string) string {
	match := expression.FindStringSubmatch(text)
	if match == nil {
		return unknown
	}
	value, isSet := r.variables[match[1]]
	operator, rejectsEmpty := strings.CutPrefix(match[2], ":")
	hasValue := value != "" || isSet && !rejectsEmpty
	switch {
	case strings.Contains(value, unknown):
		return unknown
	case operator == "-" && !hasValue, operator == "+" && hasValue:
		return match[3]
	}
	return value
}

// withDigests returns a Dockerfile whose references have the digests of their tags. Its lines keep their numbers.
func withDigests(dockerfile []byte, references []imageReference, digests map[string]digest.Digest) []byte {
	var pinned []byte
	end := 0
	for _, ref := range references {
		if found := digests[ref.tagged]; found != "" {
			pinned = append(pinned, dockerfile[end:ref.offset]...)
			pinned = append(pinned, ref.tagged+"@"+found.String()...)
			end = ref.offset + len(ref.text)
		}
	}
	return append(pinned, dockerfile[end:]...)
}
