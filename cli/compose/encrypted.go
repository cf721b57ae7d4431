package compose

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/compose/internal/envfile"
	"shoal/cli/internal/agefile"
	"shoal/cli/internal/localfile"
	"shoal/cli/internal/task"
)

// secretMarker encloses the name of a secret in place of a variable's value. No value can contain it.
const secretMarker = "\x00"

var errInterpolated = errors.New("values that are interpolated become part of the spec, so this file cannot be encrypted: use env_file or secrets")

// decrypts reports whether a file is read with the key. Without one, an encrypted file gets a warning.
func (c *converter) decrypts(p path, name string) bool {
	if agefile.IsEncrypted(name) && c.in.decrypt == nil && c.in.rendered == nil {
		c.noteAt(p, filepath.Base(name), "%s %s", c.in.short(name), agefile.MissingKey)
	}
	return agefile.IsEncrypted(name) && c.in.decrypt != nil
}

func (c *converter) readEncrypted(name string, maxBytes int64) ([]byte, error) {
	data, err := c.in.readFile(name, agefile.MaxEncryptedBytes(maxBytes))
	if err != nil {
		return nil, err
	}
	return c.in.decrypt(data)
}

// objectFile returns the content of a secret or config.
func (c *converter) objectFile(o object) ([]byte, error) {
	if !c.decrypts(o.path.next("file"), o.File) {
		return c.in.readFile(o.File, o.most)
	}
	if o.kind == "config" {
		return nil, errors.New("the content of a config can be read and is shown in plans: make it a secret")
	}
	return c.readEncrypted(o.File, o.most)
}

// envFile is variables for a file that may be encrypted.
func (c *converter) envFile(f types.EnvFile, vars types.Mapping) (differing []int, err error) {
	lookup := firstOf(c.in.lookup, vars)
	isEncrypted := agefile.IsEncrypted(f.Path) && c.in.rendered == nil
	switch {
	case !isEncrypted:
		return c.variables(f.Path, f.Format, vars, lookup)
	case c.in.decrypt == nil:
		return nil, cmp.Or(localfile.Check(f.Path, maxFile), errors.New("it is encrypted: pass --age-key"))
	}
	return c.encryptedVariables(f, vars, lookup)
}

// encryptedVariables adds the variables of an encrypted file to vars. Each value becomes a secret, so that no spec or plan has it.
func (c *converter) encryptedVariables(f types.EnvFile, vars types.Mapping, lookup envfile.Lookup) (differing []int, _ error) {
	plaintext, err := c.readEncrypted(f.Path, maxFile)
	if err != nil {
		return nil, err
	}
	own := types.Mapping{}
	if differing, err = c.parseVariables(f.Path, plaintext, f.Format, own, firstOf(lookup, own)); err != nil {
		return nil, errors.New("it is no valid environment file: decrypt it, and check that each line is NAME=VALUE") // err can quote a value
	}
	for name, value := range own {
		if strings.Contains(value, secretMarker) {
			return nil, fmt.Errorf("variable %s refers to one of another encrypted file: define both in one", name)
		}
		if value != "" {
			secret := c.variableSecret(f.Path, name)
			c.variableSecrets[secret] = []byte(value)
			value = secretMarker + secret + secretMarker
		}
		vars[name] = value
	}
	return differing, nil
}

// variableSecret returns a name that is the same wherever the project is checked out.
func (c *converter) variableSecret(file, variable string) string {
	readable := c.stack + "_env-" + invalidInName.ReplaceAllString(variable, "-")
	return fmt.Sprintf("%.55s-%.4x", readable, sha256.Sum256([]byte(c.stack+"/"+filepath.ToSlash(c.in.short(file))+"/"+variable)))
}

// useVariableSecrets replaces the markers in the services of a spec, and adds the secrets that they name.
func (c *converter) useVariableSecrets(spec *stackspec.Spec) {
	if len(c.variableSecrets) == 0 {
		return
	}
	used := map[string]bool{}
	for i := range spec.Services {
		t := task.Task{Service: &spec.Services[i]}
		t.Run = cmp.Or(t.Run, &runspec.Spec{})
		c.replaceMarkers(t, t.TaskTemplate.ContainerSpec, &t.Run.Features, used)
		for _, containers := range [][]runspec.Container{t.Run.InitContainers, t.Run.Sidecars} {
			for j := range containers {
				c.replaceMarkers(t, &containers[j].Spec, &containers[j].Features, used)
			}
		}
		t.Finish()
	}
	for _, name := range slices.Sorted(maps.Keys(used)) {
		spec.Secrets = append(spec.Secrets, swarm.SecretSpec{Annotations: swarm.Annotations{Name: name, Labels: c.labelled(nil)}, Data: c.variableSecrets[name]})
	}
}

func (c *converter) replaceMarkers(t task.Task, container *swarm.ContainerSpec, features *runspec.Features, used map[string]bool) {
	var plain []string
	var fromSecrets []runspec.EnvVar
	for _, pair := range container.Env {
		name, value, _ := strings.Cut(pair, "=")
		secret := strings.Trim(value, secretMarker)
		switch {
		case !strings.Contains(value, secretMarker):
			plain = append(plain, pair)
		case c.variableSecrets[secret] == nil:
			c.fail("services", "variable %s of %s contains the value of an encrypted variable: move it to the encrypted file", name, t.Name)
		default:
			used[secret] = true
			fromSecrets = append(fromSecrets, runspec.EnvVar{Name: name, Secret: t.UseSecret(secret)})
		}
	}
	container.Env = plain
	features.Env = append(fromSecrets, features.Env...) // x-environment takes precedence
}
