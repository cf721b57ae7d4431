package chart

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/loader/archive"

	"shoal/cli/load/chart/convert"
	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/redact"
	"shoal/internal/text/textfile"
)

//go:embed starter
var starter embed.FS

const metadataFormat = `apiVersion: v2
name: %q
description: An application for shoal
version: 0.1.0
`

const helmIgnore = `# Files that are not part of the chart.
.git/
.gitignore
.env
.DS_Store
*.bak
*.swp
*~
/*.tgz
`

var chartNamePattern = lazyregexp.New(`^[a-zA-Z0-9][a-zA-Z0-9._-]*$`)

// Create writes a new chart to dir, which must be empty or not exist. The chart is converted
// from composeFile, or is a starter if that is "". The notices say what the user must know or do.
func Create(ctx context.Context, dir, composeFile string) (notices []string, err error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	name := filepath.Base(abs)
	if !chartNamePattern.MatchString(name) {
		return nil, fmt.Errorf("invalid chart name %q: use letters, digits, '.', '_' and '-'", name)
	}
	if entries, err := os.ReadDir(dir); len(entries) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s already exists: choose another name, or remove it", dir)
	}
	var files map[string][]byte
	if composeFile == "" {
		files, err = starterFiles()
	} else {
		files, notices, err = convertCompose(composeFile)
	}
	if err != nil {
		return nil, err
	}
	files[chartFile], files[".helmignore"] = fmt.Appendf(nil, metadataFormat, name), []byte(helmIgnore)
	if err := checkFiles(ctx, files); err != nil {
		return nil, fmt.Errorf("the chart would not render: %w\nCheck the compose file with 'shoal stack config'", err)
	}
	return notices, writeFiles(dir, files)
}

func starterFiles() (map[string][]byte, error) {
	files := map[string][]byte{}
	err := fs.WalkDir(starter, "starter", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[strings.TrimPrefix(name, "starter/")], err = starter.ReadFile(name)
		}
		return err
	})
	return files, err
}

func convertCompose(name string) (map[string][]byte, []string, error) {
	text, err := readInput(name, nil)
	if err != nil {
		return nil, nil, err
	}
	return convert.Compose(name, string(textfile.ToUTF8(text)), func(name, value string) bool {
		var found sensitive
		found.addText(name + "=" + value)
		return redact.LooksSecret(name) || len(found) > 0
	})
}

func checkFiles(ctx context.Context, files map[string][]byte) error {
	var r fileReader
	for name, data := range files {
		r.files = append(r.files, &archive.BufferedFile{Name: name, Data: data})
	}
	c, err := r.chart()
	if err == nil {
		_, err = Lint(ctx, c, RenderOptions{Release: "app"})
	}
	return err
}

func writeFiles(dir string, files map[string][]byte) error {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		target := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil { //nolint:gosec // a chart is source code
			return err
		}
		if err := os.WriteFile(target, files[name], 0o644); err != nil { //nolint:gosec // a chart is source code
			return err
		}
	}
	return nil
}
