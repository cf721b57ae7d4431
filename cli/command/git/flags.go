package git

import (
	"errors"

	"shoal/api/gitspec"
	"shoal/cli/command"
	"shoal/cli/command/stack"
	"shoal/cli/progress"
)

const pathHelp = `URL is https://HOST/PATH, ssh://USER@HOST/PATH or USER@HOST:PATH. The paths of -c, --env-file, --chart and --values are
relative to the root of the repository. --known-hosts, --ca-file and --age-key name files on this machine.`

// specFlags are those that add and update share.
type specFlags struct {
	*command.Flags
	given                  gitspec.Spec
	knownHostsFile, caFile string
	ageKey                 *stack.AgeKey
	wait                   progress.WaitFlags
}

func newSpecFlags() *specFlags {
	f := &specFlags{Flags: &command.Flags{}}
	spec := &f.given
	f.Text(&spec.Branch, "branch", "Branch to follow")
	f.Text(&spec.Tag, "tag", "Tag to follow instead of a branch")
	f.Add(&command.Span{P: &spec.Interval, Least: gitspec.MinInterval}, "duration", "interval", "Time between two polls")
	command.AddListTo(f.Flags, &spec.Files, "compose-file,c", "Compose file or Kubernetes manifests")
	command.AddListTo(f.Flags, &spec.EnvFiles, "env-file", "File of variables for interpolation")
	command.AddListTo(f.Flags, &spec.Profiles, "profile", "Enable a profile")
	f.Toggle(&spec.Prune, "prune", "Remove all services that the files do not define, not only those that have left them")
	f.Text(&spec.Chart, "chart", "Directory of a chart, to deploy it as a release")
	command.AddListTo(f.Flags, &spec.Values, "values,f", "File of values for the chart")
	f.Text(&spec.Secret, "secret", "Secret with a private SSH key, or with TOKEN or USER:PASSWORD for HTTPS")
	f.Text(&f.knownHostsFile, "known-hosts", "File with the SSH host key of the server, as ssh-keyscan prints it")
	f.Text(&f.caFile, "ca-file", "PEM file with a further authority for HTTPS")
	f.Text(&spec.RegistrySecret, "registry-secret", "Secret with a Docker config.json, for private images")
	f.ageKey = stack.AddAgeKeyFlag(f.Flags)
	command.AddListTo(f.Flags, &spec.Grants, "grant", "Permission that the compose file needs, such as build, host:shop.example.com or network:NAME")
	f.wait.Add(f.Flags)
	return f
}

// readFiles completes the given spec, and returns the age key.
func (f *specFlags) readFiles(s *command.Shell) (ageKey string, _ error) {
	var errHosts, errCA error
	if f.knownHostsFile != "" {
		f.given.KnownHosts, errHosts = s.ReadValue("known-hosts", f.knownHostsFile)
	}
	if f.caFile != "" {
		f.given.CACert, errCA = s.ReadValue("ca-file", f.caFile)
	}
	ageKey, errKey := f.ageKey.Text(s)
	return ageKey, errors.Join(errHosts, errCA, errKey)
}
