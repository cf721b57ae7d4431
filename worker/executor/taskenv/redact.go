package taskenv

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"

	"shoal/api/appspec"
)

// Label marks a container that has secrets in its variables. Its value says where they are.
const Label = "shoal.task.redact"

const placeholder = "<redacted>"

// redaction is the value of Label.
type redaction struct {
	Env []string `json:"env"` // names
	// Entrypoint and Cmd are unexpanded, and set only if one of them refers to a secret.
	Entrypoint []string `json:"entrypoint,omitempty"`
	Cmd        []string `json:"cmd,omitempty"`
}

func (r redaction) label(config *container.Config) error {
	if len(r.Env) == 0 {
		return nil
	}
	text, err := json.Marshal(r)
	config.Labels[Label] = string(text)
	return err
}

// object preserves the fields that this package does not know.
type object map[string]json.RawMessage

// get leaves into unchanged if the field is missing.
func (o object) get(field string, into any) error {
	if o[field] == nil {
		return nil
	}
	return json.Unmarshal(o[field], into)
}

func (o object) set(field string, value any) (err error) {
	o[field], err = json.Marshal(value)
	return err
}

// Redact removes the secrets from the engine's response to an inspection or a list of containers.
func Redact(body []byte) ([]byte, error) {
	if !bytes.Contains(body, []byte(Label)) {
		return body, nil
	}
	if !bytes.HasPrefix(body, []byte("[")) {
		var c object
		if err := json.Unmarshal(body, &c); err != nil {
			return nil, err
		}
		if err := redactInspection(c); err != nil {
			return nil, err
		}
		return json.Marshal(c)
	}
	var list []object
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, err
	}
	for _, c := range list {
		if r := redactionOf(c); len(r.Entrypoint)+len(r.Cmd) > 0 {
			if err := c.set("Command", strings.Join(slices.Concat(r.Entrypoint, r.Cmd), " ")); err != nil {
				return nil, err
			}
		}
	}
	return json.Marshal(list)
}

// RedactProcesses removes the secrets of a container from the engine's list of its processes.
func RedactProcesses(body []byte, config *container.Config) ([]byte, error) {
	var r redaction
	if config == nil || !json.Valid([]byte(config.Labels[Label])) {
		return body, nil
	}
	var top container.TopResponse
	if err := errors.Join(json.Unmarshal([]byte(config.Labels[Label]), &r), json.Unmarshal(body, &top)); err != nil {
		return nil, err
	}
	var secrets []string
	for _, entry := range config.Env {
		if name, value, _ := strings.Cut(entry, "="); slices.Contains(r.Env, name) {
			secrets = append(secrets, value)
		}
	}
	mask := appspec.Mask(secrets...)
	for _, process := range top.Processes {
		for i, column := range process {
			process[i] = mask.Replace(column)
		}
	}
	return json.Marshal(top)
}

// redactionOf ignores an invalid label, which anyone can put on a standalone container.
func redactionOf(o object) (r redaction) {
	var labels map[string]string
	if o.get("Labels", &labels) != nil || json.Unmarshal([]byte(labels[Label]), &r) != nil {
		return redaction{}
	}
	return r
}

func redactInspection(c object) error {
	var (
		config          object
		env, entrypoint []string
	)
	if err := c.get("Config", &config); err != nil {
		return err
	}
	r := redactionOf(config)
	if err := errors.Join(config.get("Env", &env), config.get("Entrypoint", &entrypoint)); err != nil || len(r.Env) == 0 {
		return err
	}
	for i, entry := range env {
		if name, _, _ := strings.Cut(entry, "="); slices.Contains(r.Env, name) {
			env[i] = name + "=" + placeholder
		}
	}
	err := config.set("Env", env)
	if len(r.Entrypoint)+len(r.Cmd) > 0 {
		if len(r.Entrypoint) > 0 { // otherwise it is the image's
			entrypoint = r.Entrypoint
		}
		words := slices.Concat(entrypoint, r.Cmd)
		err = errors.Join(err, config.set("Entrypoint", entrypoint), config.set("Cmd", r.Cmd), c.set("Path", words[0]), c.set("Args", words[1:]))
	}
	return errors.Join(err, c.set("Config", config))
}
