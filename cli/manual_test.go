package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"shoal/cli/load/compose"
)

// manualPages returns the paths of the project's Markdown pages.
func manualPages(t *testing.T) []string {
	t.Helper()
	var pages []string
	for _, pattern := range []string{"../*.md", "../docs/*.md", "../docs/*/*.md"} {
		paths, err := filepath.Glob(pattern)
		if err != nil || len(paths) == 0 {
			t.Fatalf("%s matches %d pages: %v", pattern, len(paths), err)
		}
		pages = append(pages, paths...)
	}
	return pages
}

// readWrittenPart returns a page without its generated part, whose sources are checked as messages.
func readWrittenPart(t *testing.T, path string) string {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	written, _, _ := strings.Cut(string(page), "<!-- The rest of this page is generated")
	return written
}

func TestDocumentedComposeFilesLoad(t *testing.T) {
	yamlBlock := regexp.MustCompile("(?ms)^```yaml\n(.*?)^```")
	composeKey := regexp.MustCompile(`(?m)^(services|volumes|networks|secrets|configs|x-[\w-]+):`)
	chartSyntax := regexp.MustCompile(`{{[- ]|x-hook:`)
	checked := 0
	for _, path := range manualPages(t) {
		for i, match := range yamlBlock.FindAllStringSubmatch(readWrittenPart(t, path), -1) {
			example := match[1]
			if !composeKey.MatchString(example) {
				continue
			}
			checked++
			t.Run(fmt.Sprintf("%s/%d", strings.TrimPrefix(path, "../"), i+1), func(t *testing.T) {
				if chartSyntax.MatchString(example) {
					lintChartExample(t, example)
					return
				}
				loadComposeExample(t, completeExample(t, example))
			})
		}
	}
	if checked < 40 {
		t.Errorf("found only %d examples", checked)
	}
}

// completeExample adds a service to an example that shows only volumes, or only keys of a service.
func completeExample(t *testing.T, example string) string {
	t.Helper()
	var file struct{ Services, Volumes map[string]any }
	if err := yaml.Unmarshal([]byte(example), &file); err != nil {
		t.Fatal(err)
	}
	if len(file.Services) > 0 {
		return example
	}
	const service = "services:\n  app:\n    image: app:1\n    "
	if len(file.Volumes) > 0 {
		var mounts []string
		for name := range file.Volumes {
			mounts = append(mounts, name+":/"+name)
		}
		return example + service + "volumes: [" + strings.Join(mounts, ", ") + "]\n"
	}
	lines := strings.Split(strings.TrimSpace(example), "\n")
	firstKey, _, _ := strings.Cut(example, ":")
	if strings.Contains(example, "\n"+firstKey+":") { // each line is another form of one key
		var services strings.Builder
		for i, line := range lines {
			fmt.Fprintf(&services, "  app%d:\n    image: app:1\n    %s\n", i, line)
		}
		return "services:\n" + services.String()
	}
	var secrets []string
	for _, match := range regexp.MustCompile(`secret: (\w+)`).FindAllStringSubmatch(example, -1) {
		secrets = append(secrets, match[1]+": {external: true}")
	}
	return service + strings.Join(lines, "\n    ") + "\nsecrets: {" + strings.Join(secrets, ", ") + "}\n"
}

// loadComposeExample provides the files and variables that example reads. Warnings are errors,
// because a misspelled or misplaced extension only causes a warning.
func loadComposeExample(t *testing.T, example string) {
	t.Helper()
	files := map[string]string{"compose.yaml": example, "Dockerfile": "FROM scratch"}
	for _, match := range regexp.MustCompile(`(?:\bfile: (?:\./)?|\./)(\w[\w./-]*)`).FindAllStringSubmatch(example, -1) {
		files[match[1]] = "content"
	}
	var env []string
	for _, match := range regexp.MustCompile(`(?:environment: |\${)([A-Z_]+)}`).FindAllStringSubmatch(example, -1) {
		env = append(env, match[1]+"=value")
	}
	project, err := compose.Load(t.Context(), compose.Options{
		Stack:   "shop",
		Dir:     writeExampleFiles(t, files),
		Env:     env,
		Decrypt: func(content []byte) ([]byte, error) { return content, nil },
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, example)
	}
	for _, warning := range project.Warnings {
		t.Errorf("warning: %s", warning)
	}
}

// lintChartExample checks example as a template of a chart that also has a database.
func lintChartExample(t *testing.T, example string) {
	t.Helper()
	dir := writeExampleFiles(t, map[string]string{
		"Chart.yaml":              "{apiVersion: v2, name: shop, version: 1.0.0}",
		"values.yaml":             "{image: 'app:1', replicas: 1, message: Welcome}",
		"templates/postgres.yaml": "services: {postgres: {image: 'postgres:17'}}",
		"templates/example.yaml":  example,
	})
	if stdout, stderr, code := newCluster(t).run(t, "app", "lint", dir); code != 0 {
		t.Errorf("exit code %d: %s%s\n%s", code, stdout, stderr, example)
	}
}

// writeExampleFiles returns a new directory with files.
func writeExampleFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
