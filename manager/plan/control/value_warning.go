package control

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/runspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// newlineWarnings names the variables whose secret is one line and a newline, as "echo" and editors write it.
// If only is not "", it is the name of the one secret to look at.
func newlineWarnings(v *state.View, spec *swarm.ServiceSpec, run *runspec.Spec, only string) (warnings []string) {
	if run == nil {
		return nil
	}
	variables := slices.Clone(run.Env)
	for _, c := range slices.Concat(run.InitContainers, run.Sidecars) {
		variables = append(variables, c.Env...)
	}
	for _, variable := range variables {
		secret := secretAt(v, spec, variable.Secret)
		if secret == nil || only != "" && secret.Spec.Name != only {
			continue
		}
		line, hasNewline := bytes.CutSuffix(secret.Spec.Data, []byte("\n"))
		if hasNewline && !bytes.Contains(line, []byte("\n")) {
			warnings = append(warnings, fmt.Sprintf(`service %s: variable %s ends with the newline of secret %s; `+
				`unless that is intended, store the value as "echo -n" writes it`, spec.Name, variable.Name, secret.Spec.Name))
		}
	}
	return warnings
}

// secretAt returns the secret that a service has at a target, or nil. The spec of a stack has only its name.
func secretAt(v *state.View, spec *swarm.ServiceSpec, target string) *query.Value {
	for _, ref := range query.Deref(spec.TaskTemplate.ContainerSpec).Secrets {
		if ref.File == nil || ref.File.Name != target {
			continue
		}
		if secret := query.SecretValue.Get(v, ref.SecretID); secret != nil {
			return secret
		}
		return query.SecretValue.Named(v, ref.SecretName)
	}
	return nil
}

// chainWarnings names the secrets of routes that lack the certificate of their issuer.
func chainWarnings(v *state.View, routes []ingress.Route) (warnings []string) {
	var checked []string
	for _, r := range routes {
		if r.TLSSecret == "" || slices.Contains(checked, r.TLSSecret) {
			continue
		}
		checked = append(checked, r.TLSSecret)
		pair, err := ingress.ParseCertificate(query.Deref(v.SecretByName(r.TLSSecret)).Spec.Data, query.Deref(v.SecretByName(r.KeySecret)).Spec.Data)
		if err == nil && ingress.LacksIssuer(pair) { // admission reports an error
			warnings = append(warnings, fmt.Sprintf("secret %s lacks the certificate of its issuer %q, so clients that do not have that one reject it: "+
				"store the full chain, often called fullchain.pem, with the key", r.TLSSecret, pair.Leaf.Issuer.String()))
		}
	}
	return warnings
}

// secretWarnings returns what the users of a secret's newest version may not expect of it.
func secretWarnings(v *state.View, secret *query.Value) []string {
	var warnings []string
	for s := range v.ServicesUsing(secret.ID) {
		warnings = append(warnings, newlineWarnings(v, &s.Spec, v.RunOf(s), secret.Spec.Name)...)
	}
	var routes []ingress.Route
	for s := range query.RoutesUsing(v, secret.ID) {
		routes = append(routes, s.ActiveRoutes...)
	}
	routes = slices.DeleteFunc(routes, func(r ingress.Route) bool { return r.TLSSecret != secret.Spec.Name })
	return append(warnings, chainWarnings(v, routes)...)
}
