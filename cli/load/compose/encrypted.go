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
	"shoal/cli/load/extension"
	"shoal/cli/localfile"
)

// secretMarker encloses the name of a secret in place of a variable's value. No value can contain it.
const secretMarker = "\x00"

var errInterpolated = errors.New("values that are interpolated become part of the spec, so this file cannot be encrypted: use env_file or secrets")

// objectFile returns the content of a secret or config.
func (c *converter) objectFile(o object) ([]byte, error) {
	isEncrypted := localfile.IsEncrypted(o.File) && (c.in.rendered == nil || c.in.decrypt != nil)
	switch {
	case !isEncrypted:
		data, err := c.in.readFile(o.File, o.most)
		return data, cmp.Or(err, c.checkPlaintext(data))
	case o.kind == "config":
		return nil, errors.New("the content of a config can be read and is shown in plans: make it a secret")
	}
	return c.decrypted(c.in.readFile(o.File, localfile.MaxEncryptedBytes(o.most)))
}

// decrypted continues the reading of an encrypted file.
func (c *converter) decrypted(data []byte, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	if c.in.decrypt == nil {
		return nil, cmp.Or(localfile.CheckContent("it", data), errors.New("it is encrypted: pass --age-key"))
	}
	put(&c.ciphertexts, string(data), true)
	return c.in.decrypt(data)
}

// checkPlaintext refuses a file that another tool has encrypted or replaced. A chart has checked its own.
func (c *converter) checkPlaintext(data []byte) error {
	if c.in.rendered != nil {
		return nil
	}
	return cmp.Or(localfile.CheckContent("it", data), localfile.CheckDecrypted("it", data))
}

// envFile is variables for a file that may be encrypted.
func (c *converter) envFile(f types.EnvFile, vars types.Mapping) (differing []int, err error) {
	if localfile.IsEncrypted(f.Path) && c.in.rendered == nil {
		return c.encryptedVariables(f, vars, firstOf(c.in.lookup, vars))
	}
	own := types.Mapping{}
	differing, err = c.variables(f.Path, f.Format, own, firstOf(firstOf(c.in.lookup, own), vars))
	c.in.memory.variables.defineForService(f.Path, own)
	c.in.memory.applyOverrides(own)
	maps.Copy(vars, own)
	return differing, err
}

// encryptedVariables adds the variables of an encrypted file to vars. Each value becomes a secret, so that no spec or plan has it.
func (c *converter) encryptedVariables(f types.EnvFile, vars types.Mapping, lookup envLookup) (differing []int, _ error) {
	plaintext, err := c.decrypted(c.in.readEnvFile(f.Path, localfile.MaxEncryptedBytes(maxFile)))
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
		t := extension.TaskBuilder{Service: &spec.Services[i]}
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
		spec.Secrets = append(spec.Secrets, swarm.SecretSpec{Name: name, Labels: c.labelled(nil), Data: c.variableSecrets[name]})
	}
}

func (c *converter) replaceMarkers(t extension.TaskBuilder, container *swarm.ContainerSpec, features *runspec.Features, used map[string]bool) {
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
