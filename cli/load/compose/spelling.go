package compose

import (
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/core/tasktemplate"
	"shoal/internal/text/lazyregexp"
)

// normalizeKeywords replaces other spellings of keywords with the standard ones.
func (c *converter) normalizeKeywords() {
	for name, s := range c.p.Services {
		lower(&s.Restart)
		for _, mode := range []*string{&s.NetworkMode, &s.Ipc, &s.Pid, &s.Uts, &s.UserNSMode} {
			if !strings.Contains(*mode, ":") { // else it has the name of a service or a container
				lower(mode)
			}
		}
		s.NetworkMode = effectiveNetworkMode(s)
		for i := range s.Ports {
			lower(&s.Ports[i].Protocol, &s.Ports[i].Mode)
		}
		for _, v := range s.Volumes {
			if v.Bind != nil {
				lower(&v.Bind.Propagation)
			}
		}
		if s.Deploy != nil {
			c.normalizeDeploy(at("services", name, "deploy"), s.Deploy)
		}
		c.p.Services[name] = s
	}
}

// effectiveNetworkMode defaults to the host network for a CSI driver that mounts disks.
func effectiveNetworkMode(s types.ServiceConfig) string {
	switch {
	case s.NetworkMode != "" && s.NetworkMode != "default":
		return s.NetworkMode
	case len(s.Networks) == 0 && hasNodeRole(s):
		return "host"
	}
	return ""
}

func (c *converter) normalizeDeploy(p path, d *types.DeployConfig) {
	lower(&d.Mode, &d.EndpointMode)
	for _, u := range []*types.UpdateConfig{d.UpdateConfig, d.RollbackConfig} {
		if u != nil {
			lower(&u.FailureAction)
		}
	}
	if r := d.RestartPolicy; r != nil {
		lower(&r.Condition)
		synonyms := map[string]string{"always": "any", "unless-stopped": "any", "no": "none"}
		if standard, ok := synonyms[r.Condition]; ok {
			c.note(p.next("restart_policy", "condition"), "%q is treated as %q: use none, on-failure or any", r.Condition, standard)
			r.Condition = standard
		}
	}
}

func lower(words ...*string) {
	for _, word := range words {
		*word = strings.ToLower(*word)
	}
}

var taskTemplate = lazyregexp.New(`\{\{[^}]*\.(Service|Node|Task)\b`)

// escapeForeignTemplate protects the braces in a variable that holds a template for the
// application. One that refers to the service, the node or the task is left to validation.
func (c *converter) escapeForeignTemplate(p path, name, value string) string {
	_, err := tasktemplate.Scope{}.Expand(value)
	if err == nil || c.in.rendered != nil || taskTemplate.MatchString(value) {
		return value
	}
	c.noteAt(p, name, "%s is passed as written: it is not a template of .Service, .Node or .Task", name)
	return strings.ReplaceAll(value, "{{", tasktemplate.LiteralBraces)
}
