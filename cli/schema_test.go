package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"
)

func TestSchemaAcceptsDocumentedComposeFiles(t *testing.T) {
	stdout, stderr, code := newCluster(t).run(t, "stack", "schema")
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(stdout))
	if code != 0 || err != nil {
		t.Fatalf("exit code %d: %s %v", code, stderr, err)
	}
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("schema.json", document); err != nil {
		t.Fatal(err)
	}
	schema := compiler.MustCompile("schema.json")
	yamlBlock := regexp.MustCompile("(?ms)^```yaml\n(.*?)^```")
	composeKey := regexp.MustCompile(`(?m)^(services|volumes|networks|secrets|configs|x-[\w-]+):`)
	template := regexp.MustCompile(`{{[- ]`)
	checked := 0
	for _, path := range manualPages(t) {
		for _, match := range yamlBlock.FindAllStringSubmatch(readWrittenPart(t, path), -1) {
			if !composeKey.MatchString(match[1]) || template.MatchString(match[1]) {
				continue
			}
			checked++
			var file any
			if err := yaml.Unmarshal([]byte(completeExample(t, match[1])), &file); err != nil {
				t.Fatal(err)
			}
			if err := schema.Validate(file); err != nil {
				t.Errorf("%s: %v\n%s", path, err, match[1])
			}
		}
	}
	if checked < 30 {
		t.Errorf("found only %d examples", checked)
	}
}
