package gitspec

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"shoal/api/access"
	"shoal/internal/text/lazyregexp"
)

// Validate reports the first invalid field.
func (u Update) Validate() error { return Create{Spec: u.Spec, AgeKey: u.AgeKey}.Validate() }

// Validate reports the first invalid field.
func (c Create) Validate() error {
	if len(c.AgeKey) > maxFileBytes {
		return errors.New("the age key has more than 64 KiB: use a file from age-keygen")
	}
	return c.Spec.Validate()
}

var invalidInBranch = lazyregexp.New(`[[:cntrl:] ~^:?*\[\\]|\.\.|^[-/]|/$`)

// Validate reports the first invalid field. Its errors do not quote a URL that may have a password.
func (s Spec) Validate() error {
	switch {
	case s.Interval != 0 && (s.Interval < MinInterval || s.Interval > MaxInterval):
		return fmt.Errorf("invalid interval %s: use %s to 24h", s.Interval, MinInterval)
	case s.Branch != "" && (len(s.Branch) > maxTextBytes || invalidInBranch.MatchString(s.Branch)):
		return fmt.Errorf("invalid branch %.80q: use the name of a branch, such as main", s.Branch)
	case len(s.Tag) > maxTextBytes || invalidInBranch.MatchString(s.Tag):
		return fmt.Errorf("invalid tag %.80q: use the name of one tag, such as v1.2.0", s.Tag)
	case s.Branch != "" && s.Tag != "":
		return errors.New("a source follows a branch or a tag: remove --branch or --tag")
	case s.Chart == "" && len(s.Values) > 0:
		return errors.New("values require a chart: add --chart, or remove --values")
	case s.Chart != "" && (len(s.Files)+len(s.EnvFiles)+len(s.Profiles) > 0 || s.Prune):
		return errors.New("a chart has no compose files, env files or profiles, and is always pruned: remove --chart or the others")
	case slices.Contains(s.Grants, access.Engine):
		return errors.New("the grant engine has no effect on a source, which builds nothing: remove it")
	}
	return cmp.Or(s.validateURL(), s.validateTrust(), s.validatePaths(), s.Rights().Validate())
}

var scpLikeURL = lazyregexp.New(`^\w[\w.-]*@\w[\w.-]*:[^\s@]+$`)

// tokenLike matches the tokens that some servers accept in place of a user name. Viewers can read the URL.
var tokenLike = lazyregexp.New(`^(gh[pousr]_|github_pat_|glpat-)|[a-zA-Z0-9]{32}`)

func (s Spec) validateURL() error {
	const forms = "use https://HOST/PATH, ssh://USER@HOST/PATH or USER@HOST:PATH"
	isSCPLike := scpLikeURL.MatchString(s.URL)
	u, err := url.Parse(s.URL)
	switch {
	case len(s.URL) > maxTextBytes:
		return fmt.Errorf("invalid URL: it has more than %d bytes", maxTextBytes)
	case isSCPLike:
		return nil
	case err != nil || u.Hostname() == "" || u.RawQuery != "" || u.Fragment != "":
		return errors.New("invalid URL: " + forms)
	case u.Scheme != "https" && u.Scheme != "ssh":
		return fmt.Errorf("invalid URL: with %.20s, anybody on the network could change what is deployed; %s", u.Scheme, forms)
	}
	_, hasPassword := u.User.Password()
	hasUser := u.Scheme == "https" && u.User != nil
	switch {
	case hasPassword, hasUser && tokenLike.MatchString(u.User.Username()):
		return errors.New("invalid URL: it contains credentials; put TOKEN or USER:PASSWORD in a secret, and name that with --secret")
	case hasUser && s.Secret == "": // the user may be a token
		return errors.New("invalid URL: it has a user, which needs credentials; put TOKEN in a secret, and name that with --secret, or remove the user")
	}
	return nil
}

func (s Spec) validateTrust() error {
	switch {
	case max(len(s.KnownHosts), len(s.CACert)) > maxFileBytes:
		return errors.New("the known hosts and the CA certificate have at most 64 KiB each: keep only those of the Git server")
	case s.UsesSSH() && s.Secret == "":
		return errors.New("SSH requires a key: store a deploy key with 'shoal secret create', and name it with --secret")
	case s.UsesSSH() && strings.TrimSpace(s.KnownHosts) == "":
		return errors.New("SSH requires the server's host key: save the output of 'ssh-keyscan HOST', check it, and pass it with --known-hosts")
	case s.UsesSSH() && s.CACert != "" && s.Chart == "": // the dependencies of a chart use HTTPS
		return errors.New("a CA certificate has no effect with SSH: remove --ca-file")
	case !s.UsesSSH() && s.KnownHosts != "":
		return errors.New("known hosts have no effect with HTTPS: remove --known-hosts")
	case s.CACert != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(s.CACert)):
		return errors.New("invalid CA certificate: use a PEM file")
	}
	return nil
}

func (s Spec) validatePaths() error {
	paths := slices.Concat(s.Files, s.EnvFiles, s.Values, []string{cmp.Or(s.Chart, ".")})
	if len(paths)+len(s.Profiles) > access.MaxEntries || len(strings.Join(s.Profiles, "")) > maxTextBytes {
		return fmt.Errorf("too many files and profiles: use at most %d", access.MaxEntries-1)
	}
	for _, name := range paths {
		isPlain := len(name) <= maxTextBytes && !strings.ContainsAny(name, "\x00,\\") && path.Clean(name) != "-"
		if !isPlain || !filepath.IsLocal(name) {
			return fmt.Errorf("invalid path %.80q: use one that is relative to the root of the repository, such as deploy/compose.yaml", name)
		}
	}
	return nil
}
