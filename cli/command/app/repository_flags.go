package app

import (
	"shoal/cli/command"
	"shoal/cli/load/chart/source"
)

// addSourceFlags adds the flags of a command that takes a chart reference.
func addSourceFlags(f *command.Flags, o *source.Options) {
	addVersionFlags(f, o)
	f.Text(&o.Repo, "repo", "URL of the repository that has the chart")
	addPassCredentialsFlag(f, o)
	addVerifyFlags(f, o)
	addConnectionFlags(f, o)
	addRepositoryFlags(f, o)
}

func addVersionFlags(f *command.Flags, o *source.Options) {
	f.Text(&o.Version, "version", "Chart version or range, such as 1.2.3 or ^1.2 (default: the newest)")
	f.Toggle(&o.Devel, "devel", "Consider prerelease versions too")
}

func addPassCredentialsFlag(f *command.Flags, o *source.Options) {
	f.Toggle(&o.PassCredentials, "pass-credentials", "Send the credentials to every host that the repository refers to")
}

// addDependencyUpdateFlag adds --dependency-update to a command that renders a chart.
func addDependencyUpdateFlag(f *command.Flags, o *source.Options) {
	f.Toggle(&o.DependencyUpdate, "dependency-update", "Fetch missing dependencies of a chart directory first")
}

func addVerifyFlags(f *command.Flags, o *source.Options) {
	f.Toggle(&o.Verify, "verify", "Refuse a chart without a valid signature")
	addKeyringFlag(f, o)
}

func addKeyringFlag(f *command.Flags, o *source.Options) {
	f.Text(&o.Keyring, "keyring", "File with the trusted public keys (default: GnuPG's keyring)")
}

func addConnectionFlags(f *command.Flags, o *source.Options) {
	addLoginFlags(f, o)
	f.Toggle(&o.PlainHTTP, "plain-http", "Connect to the registry without TLS")
}

func addLoginFlags(f *command.Flags, o *source.Options) {
	f.Text(&o.Username, "username", "Username for the repository or registry")
	f.Text(&o.Password, "password", "Password for the repository or registry")
	f.Text(&o.CAFile, "ca-file", "Verify the server's certificate with this CA bundle")
	f.Text(&o.CertFile, "cert-file", "Client certificate for the repository or registry")
	f.Text(&o.KeyFile, "key-file", "Key of the client certificate")
	f.Toggle(&o.InsecureSkipTLSVerify, "insecure-skip-tls-verify", "Do not verify the server's certificate")
}

func addRepositoryFlags(f *command.Flags, o *source.Options) {
	f.Text(&o.RepositoryConfig, "repository-config", "File that lists the repositories (env: HELM_REPOSITORY_CONFIG)")
	f.Text(&o.RepositoryCache, "repository-cache", "Directory of cached repository indexes (env: HELM_REPOSITORY_CACHE)")
}
