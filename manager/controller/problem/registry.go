package problem

import (
	"time"

	"shoal/api"
	"shoal/api/imagespec"
	"shoal/internal/text/shellword"
)

// registryGrace outlasts a short outage of a registry, and is less than the life of a program's token.
const registryGrace = 15 * time.Minute

func failingLogins(f facts) (found []condition) {
	for login := range f.view.RegistryLogins() {
		if login.Failure.Error == "" {
			continue
		}
		host := login.Spec.Registry
		c := condition{
			key: "registry/" + host, object: api.ProblemObject{Type: api.ObjectRegistry, Name: host}, since: login.Failure.Since,
			summary: "the login for registry " + host + " fails, so tasks may not start on nodes that lack their image",
			cause:   login.Failure.Error, fix: loginCommand(login.Spec), variant: "refused",
		}
		if !login.Failure.Refused {
			c.variant = "unchecked"
			c.grace = registryGrace
		}
		found = append(found, c)
	}
	return found
}

func loginCommand(spec imagespec.LoginSpec) string {
	if spec.Program != "" {
		return "shoal registry login --program " + spec.Program + " " + spec.Registry + " # after repairing the program or its account"
	}
	return "shoal registry login --username " + shellword.Quote(spec.Username) + " " + spec.Registry + " # asks for the password"
}
