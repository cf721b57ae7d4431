package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	"go.yaml.in/yaml/v4"

	"shoal/api/stackspec"
	"shoal/cli/load/compose/writer"
	"shoal/core/specdiff"
)

// Describer shows stored specs as compose files, without their sensitive values. It reads no file.
type Describer struct{}

// Compare returns the lines that differ, below the keys that contain them. The sign of such a key is a space.
// A changed password is a difference.
func (Describer) Compare(stack string, from, to stackspec.Spec, mask specdiff.Masker) ([]specdiff.Line, error) {
	from, to = mask.Specs(from, to)
	before, err := documentOf(stack, from)
	if err != nil {
		return nil, err
	}
	after, err := documentOf(stack, to)
	if err != nil {
		return nil, err
	}
	c := &comparison{mask: mask}
	c.mappings("", before, after)
	return c.lines, c.err
}

// Describe returns a whole file.
func (Describer) Describe(stack string, spec stackspec.Spec, mask specdiff.Masker) (string, error) {
	spec, _ = mask.Specs(spec, stackspec.Spec{})
	document, err := documentOf(stack, spec)
	if err != nil {
		return "", err
	}
	maskNode(mask, document)
	return encodeNode(document)
}

func documentOf(stack string, spec stackspec.Spec) (*yaml.Node, error) {
	spec, _ = withoutArchives(spec)
	for i, s := range spec.Services {
		spec.Services[i] = withoutDefaults(specdiff.PlainService(s))
	}
	file, err := writer.Marshal(stack, spec)
	if err != nil {
		return nil, err
	}
	var document yaml.Node
	if err := yaml.Unmarshal(file, &document); err != nil {
		return nil, fmt.Errorf("describe stack %s: %w", stack, err)
	}
	return document.Content[0], nil
}

// withoutDefaults leaves out what the managers fill in for every service.
func withoutDefaults(s stackspec.Service) stackspec.Service {
	if c := s.TaskTemplate.ContainerSpec; c != nil && c.Isolation.IsDefault() {
		s.TaskTemplate.ContainerSpec = new(*c)
		s.TaskTemplate.ContainerSpec.Isolation = ""
	}
	if e := s.EndpointSpec; e != nil && e.Mode == swarm.ResolutionModeVIP {
		s.EndpointSpec = &swarm.EndpointSpec{Ports: e.Ports}
	}
	return s
}

func encodeNode(n *yaml.Node) (string, error) {
	var out strings.Builder
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err := encoder.Encode(n)
	return out.String(), err
}

// maskNode hides the sensitive values of a release.
func maskNode(mask specdiff.Masker, n *yaml.Node) {
	isNested := func(item *yaml.Node) bool { return item.Kind != yaml.ScalarNode }
	switch {
	case n.Kind == yaml.MappingNode:
		for entry := range slices.Chunk(n.Content, 2) {
			maskNode(mask, entry[1])
			entry[0].Value = mask.Text(entry[0].Value)
		}
	case slices.ContainsFunc(n.Content, isNested):
		for _, item := range n.Content {
			maskNode(mask, item)
		}
	case n.Kind == yaml.SequenceNode:
		maskWords(mask, n)
	default:
		setLiteral(n, mask.Text(literalOf(n)))
	}
}

func maskWords(mask specdiff.Masker, list *yaml.Node) {
	var words []string
	for _, item := range list.Content {
		words = append(words, literalOf(item))
	}
	shown := mask.Arguments(words)
	if line := strings.Join(shown, " "); mask.Text(line) != line { // a sensitive value spans several words
		*list = yaml.Node{Kind: yaml.ScalarNode, Value: mask.Text(line)}
	}
	for i, item := range list.Content {
		setLiteral(item, shown[i])
	}
}

func literalOf(n *yaml.Node) string { return strings.ReplaceAll(n.Value, "$$", "$") }

func setLiteral(n *yaml.Node, text string) {
	if text != literalOf(n) {
		*n = yaml.Node{Kind: yaml.ScalarNode, Value: strings.ReplaceAll(text, "$", "$$")}
	}
}
