package gitsync

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"sigs.k8s.io/yaml"

	"shoal/cli/load/chart"
	"shoal/cli/load/chart/source"
	"shoal/cli/localfile"
	"shoal/internal/text/textfile"
)

const dependencyTimeout = 2 * time.Minute

// readChart adds files to the digest, because a chart may render differently each time.
func (p *poll) readChart(ctx context.Context, d *digester) error {
	documents, err := d.addValues(p.source.Values)
	if err != nil {
		return err
	}
	dir, err := filepath.EvalSymlinks(p.source.Chart)
	if err != nil {
		return fmt.Errorf("the repository has no chart %s: check --chart", p.source.Chart)
	}
	if err := d.addDir(dir); err != nil {
		return err
	}
	if err := d.addDependencies(ctx, dir, source.Options{FurtherCAs: p.source.CACert}); err != nil {
		return err
	}
	loaded, err := chart.Load(dir)
	if err != nil {
		return err
	}
	if p.source.Adopts() {
		defaults, _ := os.ReadFile(filepath.Join(dir, "values.yaml")) // a chart need not have any
		p.compare = func(ctx context.Context) error { return p.checkReleaseValues(ctx, defaults, documents) }
	}
	return checkChartFiles(loaded)
}

// addValues returns the plaintext of the files.
func (d *digester) addValues(names []string) (documents [][]byte, _ error) {
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err == nil && localfile.IsEncrypted(name) && d.key != nil {
			data, err = d.key.Decrypt(data)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if err := d.addValue(name, data); err != nil {
			return nil, err
		}
		documents = append(documents, data)
	}
	return documents, nil
}

func (d *digester) addDir(dir string) error {
	return filepath.WalkDir(dir, func(name string, entry fs.DirEntry, _ error) error {
		if entry == nil || entry.IsDir() || localfile.IsEncrypted(name) {
			return nil
		}
		data, _ := os.ReadFile(name) // the loader reports what it needs and cannot read
		_, err := fmt.Fprintf(d.out, "%q %d %s", name, len(data), data)
		return err
	})
}

// addDependencies fetches those that are not committed. Equal files give equal archives.
func (d *digester) addDependencies(ctx context.Context, dir string, options source.Options) error {
	dependencies, err := source.Dependencies(dir)
	if !slices.ContainsFunc(dependencies, func(d source.Dependency) bool { return d.Status != "ok" }) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, dependencyTimeout)
	defer cancel()
	if err := source.BuildDependencies(ctx, dir, options); err != nil {
		return err
	}
	return d.addDir(filepath.Join(dir, "charts"))
}

// checkChartFiles leaves alone the encrypted values of other environments, which no template names.
func checkChartFiles(loaded *chart.Chart) error {
	var errs []error
	for _, f := range loaded.ReadableFiles() {
		err := localfile.CheckContent(f.Name, f.Data)
		if f.IsNamed {
			err = cmp.Or(err, localfile.CheckDecrypted(f.Name, f.Data))
		} else if err != nil {
			err = fmt.Errorf("%w; if no template reads it, list it in .helmignore", err)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// checkReleaseValues refuses to adopt a release that has values which are not in the repository, as from --set.
func (p *poll) checkReleaseValues(ctx context.Context, defaults []byte, documents [][]byte) error {
	release, err := p.api.InspectRelease(ctx, p.Stack)
	deployed, isDeployed := release.Deployed()
	if errdefs.IsNotFound(err) {
		return nil
	}
	if !isDeployed {
		return err
	}
	content, err := p.api.ReleaseContent(ctx, p.Stack, deployed.Number)
	if lost := lostValues([]byte(content.Values), defaults, documents); len(lost) > 0 {
		return fmt.Errorf("release %s would lose the values %s: commit the output of 'shoal app get values %[1]s', "+
			"encrypted with age if it is secret, and name that file with --values", p.Stack, strings.Join(lost, ", "))
	}
	return err
}

func lostValues(current, defaults []byte, documents [][]byte) (lost []string) {
	given := leavesOf(documents...)
	standard := leavesOf(defaults)
	for name, value := range leavesOf(current) {
		if _, isGiven := given[name]; !isGiven && value != standard[name] {
			lost = append(lost, strings.TrimPrefix(name, "."))
		}
	}
	slices.Sort(lost)
	return lost
}

// leavesOf returns the values of YAML documents as JSON, by their paths.
func leavesOf(documents ...[]byte) map[string]string {
	leaves := map[string]string{}
	var add func(name string, value json.RawMessage)
	add = func(name string, value json.RawMessage) {
		var fields map[string]json.RawMessage
		if json.Unmarshal(value, &fields) != nil {
			leaves[name] = string(value)
		}
		for key, field := range fields {
			add(name+"."+key, field)
		}
	}
	for _, document := range documents {
		if encoded, err := yaml.YAMLToJSON(textfile.ToUTF8(document)); err == nil { // the deploy reports an error
			add("", encoded)
		}
	}
	return leaves
}
