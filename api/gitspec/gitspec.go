// Package gitspec declares Git sources, each of which keeps a stack or a release at a branch.
package gitspec

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"shoal/api/access"
)

// Path is the route of sources.
const Path = "/shoal/v1/git-sources"

// Label is on the service and the secrets of a source, with the name of its stack. Only admins see them.
const Label = "shoal.git-source"

// Defaults and limits.
const (
	DefaultInterval = time.Minute
	MinInterval     = 5 * time.Second
	MaxInterval     = 24 * time.Hour
	MaxSources      = 200
	// MaxCheckoutBytes limits the files of a commit.
	MaxCheckoutBytes = 256 << 20
	// DeployTimeout is how long the services of a commit have to converge.
	DeployTimeout = 10 * time.Minute

	maxTextBytes = 1024
	maxFileBytes = 64 << 10
)

// Spec is a source. Paths are relative to the root of the repository.
type Spec struct {
	Stack string
	// URL is https://HOST/PATH, ssh://USER@HOST/PATH or USER@HOST:PATH.
	URL string
	// Branch defaults to that of the repository's HEAD.
	Branch   string        `json:",omitempty"`
	Interval time.Duration `json:",omitempty"`

	// Files are compose files or manifests. The default is compose.yaml, or another of the usual names.
	Files    []string `json:",omitempty"`
	EnvFiles []string `json:",omitempty"`
	Profiles []string `json:",omitempty"`
	Prune    bool     `json:",omitempty"`
	// Chart is a directory, and makes the stack a release. Values are its files of values.
	Chart  string   `json:",omitempty"`
	Values []string `json:",omitempty"`

	// Secret names a secret with a private SSH key or, for HTTPS, with TOKEN or USER:PASSWORD.
	Secret string `json:",omitempty"`
	// RegistrySecret names a secret with Docker's config.json.
	RegistrySecret string `json:",omitempty"`
	// KnownHosts has the host key for SSH. CACert, in PEM, adds an authority for HTTPS.
	KnownHosts string `json:",omitempty"`
	CACert     string `json:",omitempty"`
	// Grants are those of the deployer token with which commits are deployed.
	Grants []access.Grant `json:",omitempty"`
}

// Create adds a source.
type Create struct {
	Spec
	// AgeKey decrypts the files named *.age. It is never returned.
	AgeKey string `json:",omitempty"`
}

// Commit is a commit of a source.
type Commit struct {
	Hash    string
	Subject string `json:",omitempty"`
}

// Short returns the hash as Git abbreviates it.
func (c Commit) Short() string { return c.Hash[:min(len(c.Hash), 7)] }

// Outcome is what has become of an accepted commit.
type Outcome string

// The outcomes.
const (
	Deploying Outcome = "deploying"
	Deployed  Outcome = "deployed"
	Failed    Outcome = "failed"   // and rolled back, if that was possible
	Replaced  Outcome = "replaced" // by another deploy, before it had converged
)

// Deploy is a commit that the cluster has accepted.
type Deploy struct {
	Commit Commit
	// Digest identifies the files that were read. Each digest is deployed once.
	Digest string
	// Revision is that of the stack or the release.
	Revision uint64  `json:",omitempty"`
	Outcome  Outcome `json:",omitempty"`
	Error    string  `json:",omitempty"`
	// Warnings are those that a user's deploy would have printed.
	Warnings []string `json:",omitempty"`
}

// Failure is why nothing was deployed.
type Failure struct {
	// Commit is zero if the repository could not be read.
	Commit Commit `json:",omitzero"`
	Error  string
	Since  time.Time `json:",omitzero"` // set by the cluster
}

// Status is the progress of a source.
type Status struct {
	// Head is the last commit that was deployed, or found to need no deploy.
	Head Commit `json:",omitzero"`
	// Pending is about to be deployed, and becomes Deploy in the change that accepts it.
	Pending Deploy `json:",omitzero"`
	Deploy  Deploy `json:",omitzero"`
	// Live is the last commit that has converged.
	Live    Commit  `json:",omitzero"`
	Failure Failure `json:",omitzero"`
	// SyncsRequested counts the requests to deploy now. SyncsDone is the last that was handled.
	SyncsRequested, SyncsDone uint64 `json:",omitempty"`
}

// Source is a source as the API reports it.
type Source struct {
	Spec
	Status
	Service string // runs the source
	// Paused says why nothing is deployed until a user resumes the source, and WaitsFor what else delays it.
	Paused, WaitsFor string `json:",omitempty"`
	// AwaitsPromotion is set during a canary or blue-green update of the stack.
	AwaitsPromotion bool `json:",omitempty"`
	// Changed names what users have changed since the last deploy. Only lists have it.
	Changed []string `json:",omitempty"`
	// Absence is set while the leader has no contact with the task of the source.
	Absence *Absence `json:",omitempty"`
}

// Absence describes a task that does not ask for the status of its source.
type Absence struct {
	// Task is its state, with its error if it has one.
	Task string
	// Overdue means that neither a start nor a restart takes so long. Source.Failure then reports it.
	Overdue bool `json:",omitempty"`
}

// Report is what the task of a source has found. Exactly one field besides Sync is set.
type Report struct {
	// Sync is Status.SyncsRequested as it was before the repository was read.
	Sync      uint64  `json:",omitempty"`
	Failure   Failure `json:",omitzero"`
	Unchanged Commit  `json:",omitzero"`
	Pending   Deploy  `json:",omitzero"`
	// Warnings belong to the commit that was last accepted.
	Warnings []string `json:",omitempty"`
}

// Validate reports the first invalid field.
func (c Create) Validate() error {
	if len(c.AgeKey) > maxFileBytes {
		return errors.New("the age key has more than 64 KiB: use a file from age-keygen")
	}
	return c.Spec.Validate()
}

// UsesSSH reports whether the URL is not one of HTTPS.
func (s Spec) UsesSSH() bool { return !strings.HasPrefix(s.URL, "https://") }

// Rights returns those of the source's token.
func (s Spec) Rights() access.Rights {
	return access.Rights{Role: access.Deployer, Stacks: []string{s.Stack}, Grants: s.Grants}
}

var invalidInBranch = regexp.MustCompile(`[[:cntrl:] ~^:?*\[\\]|\.\.|^[-/]|/$`)

// Validate reports the first invalid field. Its errors do not quote a URL that may have a password.
func (s Spec) Validate() error {
	switch {
	case s.Interval != 0 && (s.Interval < MinInterval || s.Interval > MaxInterval):
		return fmt.Errorf("invalid interval %s: use %s to 24h", s.Interval, MinInterval)
	case s.Branch != "" && (len(s.Branch) > maxTextBytes || invalidInBranch.MatchString(s.Branch)):
		return fmt.Errorf("invalid branch %.80q: use the name of a branch, such as main", s.Branch)
	case s.Chart == "" && len(s.Values) > 0:
		return errors.New("values require a chart: add --chart, or remove --values")
	case s.Chart != "" && (len(s.Files)+len(s.EnvFiles)+len(s.Profiles) > 0 || s.Prune):
		return errors.New("a chart has no compose files, env files or profiles, and is always pruned: remove --chart or the others")
	case slices.Contains(s.Grants, access.Engine):
		return errors.New("the grant engine has no effect on a source, which builds nothing: remove it")
	}
	return cmp.Or(s.validateURL(), s.validateTrust(), s.validatePaths(), s.Rights().Validate())
}

var scpLikeURL = regexp.MustCompile(`^\w[\w.-]*@\w[\w.-]*:[^\s@]+$`)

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
	if _, hasPassword := u.User.Password(); hasPassword || u.Scheme == "https" && u.User != nil {
		return errors.New("invalid URL: it contains credentials; put TOKEN or USER:PASSWORD in a secret, and name that with --secret")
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
	case s.UsesSSH() && s.CACert != "":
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
