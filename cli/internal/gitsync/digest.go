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
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"shoal/api/gitspec"
	"shoal/cli/compose"
	"shoal/cli/internal/agefile"
	"shoal/internal/apierr"
)

// digester identifies what a checkout deploys. It reads plaintext, so that encrypting a file again changes nothing.
type digester struct {
	dir      string // of the checkout
	out      io.Writer
	key      *agefile.Key // nil if the source has none
	isStrict bool
	builds   bool
	// submodules are relative to dir.
	submodules []string
	// decrypted has the ciphertext of the files that the stack decrypts.
	decrypted map[string]bool
}

func (d *digester) decrypt(ciphertext []byte) ([]byte, error) {
	d.decrypted[string(ciphertext)] = true
	return d.key.Decrypt(ciphertext)
}

// digest also refuses what a source cannot deploy. It is keyed, because viewers could otherwise test guesses of a secret.
func (p *poll) digest(ctx context.Context) (string, error) {
	token, errToken := p.secret(gitspec.TokenFile)
	keyText, errKey := p.secret(gitspec.AgeKeyFile)
	if err := errors.Join(errToken, errKey); err != nil {
		return "", err
	}
	sum := hmac.New(sha256.New, token)
	d := &digester{dir: p.checkoutDir(), out: sum, isStrict: p.isStrict(), builds: p.source.Builds(), decrypted: map[string]bool{}}
	if _, err := os.Stat(".gitmodules"); err == nil || d.isStrict { // version 1.1.0 has accepted those that it does not list
		d.submodules = p.omitted.submodules
	}
	var err error
	if keyText != nil {
		if d.key, err = agefile.ParseKey(string(keyText)); err != nil {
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
	if err := checkContent(name, data); err != nil {
		return err
	}
	_, err := fmt.Fprintf(d.out, "%q %d %s", name, len(data), data)
	return err
}

// addValue is add for what a task gets as a file.
func (d *digester) addValue(name string, data []byte) error {
	if err := checkDecrypted(name, data); err != nil && d.isStrict {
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

// checkShipped checks a mounted file, or each file of a mounted directory.
func (d *digester) checkShipped(source string) error {
	target, err := filepath.EvalSymlinks(source)
	if err != nil {
		return err
	}
	return filepath.WalkDir(target, func(name string, _ fs.DirEntry, _ error) error {
		data, _ := os.ReadFile(name) // it may be a directory
		isUsedElsewhere := name != target && d.decrypted[string(data)]
		if err := checkContent(name, data); err != nil || !d.isStrict || isUsedElsewhere {
			return err
		}
		if isCiphertext(data) {
			return contentErrorf("%s would be mounted as ciphertext: make it a secret, which a source decrypts with --age-key, or move it out of the mount", name)
		}
		return nil
	})
}

func (d *digester) addSpec(project *compose.Project) error {
	var errs []error
	for _, m := range project.Gaps.Shipped {
		errs = append(errs, d.checkShipped(m.Source))
	}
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
