package gitsync

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"shoal/api/gitspec"
	"shoal/cli/load/compose"
	"shoal/cli/localfile"
	"shoal/internal/apierr"
)

// digester identifies what a checkout deploys. It reads plaintext, so that encrypting a file again changes nothing.
type digester struct {
	dir    string // of the checkout
	out    io.Writer
	key    *localfile.AgeKey // nil if the source has none
	builds bool
	// submodules are relative to dir.
	submodules []string
}

// digest also refuses what a source cannot deploy. It is keyed, because viewers could otherwise test guesses of a secret.
func (p *poll) digest(ctx context.Context) (string, error) {
	token, errToken := p.secret(gitspec.TokenFile)
	keyText, errKey := p.secret(gitspec.AgeKeyFile)
	if err := errors.Join(errToken, errKey); err != nil {
		return "", err
	}
	sum := hmac.New(sha256.New, token)
	d := &digester{dir: p.checkoutDir(), out: sum, builds: p.source.Builds()}
	d.submodules = p.omitted.submodules
	var err error
	if keyText != nil {
		if d.key, err = localfile.ParseAgeKey(string(keyText)); err != nil {
			return "", fmt.Errorf("the age key of the source: %w", err)
		}
	}
	if p.source.Chart != "" {
		err = p.readChart(ctx, d)
	} else {
		err = p.readStack(ctx, d)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}

func (d *digester) add(name string, data []byte) error {
	if err := localfile.CheckContent(name, data); err != nil {
		return err
	}
	_, err := fmt.Fprintf(d.out, "%q %d %s", name, len(data), data)
	return err
}

// addValue is add for what a task gets as a file.
func (d *digester) addValue(name string, data []byte) error {
	if err := localfile.CheckDecrypted(name, data); err != nil {
		return err
	}
	return d.add(name, data)
}

// addProject adds the compose files and the spec, which has what they refer to.
func (d *digester) addProject(project *compose.Project) error {
	for _, name := range project.Files() {
		data, err := os.ReadFile(name)
		if err := errors.Join(err, d.add(name, data)); err != nil {
			return err
		}
	}
	for _, b := range project.Builds {
		if err := d.addBuild(project.Name, b); err != nil {
			return apierr.Reword(err, project.Locate(fmt.Sprintf("service %s_%s: %v", project.Name, b.Service, err)))
		}
	}
	if err := checkSubmodules(d.dir, d.submodules, slices.Concat(project.Gaps.Shipped, project.Gaps.Mounts)); err != nil {
		return err
	}
	return d.addSpec(project)
}

func (d *digester) addSpec(project *compose.Project) error {
	var errs []error
	for _, secret := range project.Spec.Secrets {
		errs = append(errs, d.addValue("secret "+secret.Name, secret.Data))
	}
	for _, config := range project.Spec.Configs {
		errs = append(errs, d.addValue("config "+config.Name, config.Data))
	}
	for _, service := range project.Spec.Services {
		for _, variable := range service.TaskTemplate.ContainerSpec.Env {
			name, value, _ := strings.Cut(variable, "=")
			errs = append(errs, d.add("variable "+name+" of service "+service.Name, []byte(value)))
		}
	}
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	encoded, err := json.Marshal(project.Spec)
	return errors.Join(err, d.add("a value", encoded))
}
