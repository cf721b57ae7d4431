package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/go-git/go-git/v5/plumbing"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/internal/plain"
)

// RunCommand runs a command of shoal in this process, with the credentials of a client.
type RunCommand func(ctx context.Context, config client.Config, args ...string) (warnings []string, _ error)

// poll is one look at a repository.
type poll struct {
	Task
	api    *client.Client
	source gitspec.Source
	run    RunCommand
}

// Poll deploys the newest commit unless its files were deployed before, and reports to the cluster. A commit that
// was refused is tried again only with retries. An error means that nothing was reported.
//
// It changes the working directory and the environment of the process.
func Poll(ctx context.Context, t Task, retries bool, run RunCommand) error {
	api, err := t.connect()
	if err != nil {
		return err
	}
	defer api.Close() //nolint:errcheck // only idle connections are left
	p := &poll{Task: t, api: api, run: run}
	p.source, err = api.InspectGitSource(ctx, t.Stack)
	if err != nil || !isReady(p.source) {
		return err
	}
	repository, head, err := p.readHead(ctx)
	if err != nil {
		return p.fail(ctx, gitspec.Commit{}, err)
	}
	switch hash := head.Hash().String(); {
	case p.isForced():
	case hash == p.source.Head.Hash:
		return p.unchanged(ctx, p.source.Head)
	case hash == p.source.Failure.Commit.Hash && !retries:
		return nil
	}
	return p.deployHead(ctx, repository, head.Name())
}

func (p *poll) isForced() bool { return p.source.SyncsRequested > p.source.SyncsDone }

func (p *poll) readHead(ctx context.Context) (*repository, *plumbing.Reference, error) {
	credential, err := p.secret(gitspec.CredentialFile)
	if err != nil {
		return nil, nil, err
	}
	repository, err := openRepository(p.source.Spec, credential, p.privateDir())
	if err != nil {
		return nil, nil, err
	}
	head, err := repository.head(ctx)
	return repository, head, err
}

func (p *poll) checkoutDir() string { return filepath.Join(p.WorkDir, p.Stack) }

func (p *poll) deployHead(ctx context.Context, repository *repository, branch plumbing.ReferenceName) error {
	objectDir := filepath.Join(p.privateDir(), "objects")
	if err := errors.Join(os.RemoveAll(objectDir), os.RemoveAll(p.checkoutDir())); err != nil { // of a poll that was killed
		return err
	}
	defer os.RemoveAll(p.checkoutDir()) //nolint:errcheck // the next poll removes it too
	commit, err := repository.checkout(ctx, branch, objectDir, p.checkoutDir())
	if err == nil {
		err = p.enterCheckout()
	}
	var digest string
	if err == nil {
		digest, err = p.digest(ctx)
	}
	if err != nil {
		return p.fail(ctx, commit, err)
	}
	if digest == p.source.Deploy.Digest && !p.isForced() {
		return p.unchanged(ctx, commit)
	}
	return p.deploy(ctx, gitspec.Deploy{Commit: commit, Digest: digest})
}

// enterCheckout leaves the files no variables of the task to interpolate.
func (p *poll) enterCheckout() error {
	os.Clearenv()
	return errors.Join(os.Chdir(p.checkoutDir()), os.Setenv("HOME", p.privateDir()), os.Setenv("DOCKER_CONFIG", gitspec.DockerDir))
}

func (p *poll) deploy(ctx context.Context, pending gitspec.Deploy) error {
	if err := p.report(ctx, p.api, gitspec.Report{Sync: p.source.SyncsRequested, Pending: pending}); err != nil {
		return err
	}
	config, err := p.clientConfig()
	if err != nil {
		return err
	}
	p.logf("deploying commit %s", pending.Commit.Short())
	warnings, refusal := p.run(ctx, config, p.arguments(pending.Commit)...)
	if refusal == nil && len(warnings) > 0 {
		for i, warning := range warnings {
			warnings[i] = p.relative(warning)
		}
		return p.report(ctx, p.api, gitspec.Report{Warnings: warnings})
	}
	if refusal == nil || client.IsOutage(refusal) {
		return refusal
	}
	now, err := p.api.InspectGitSource(ctx, p.Stack)
	if isStillDue := isReady(now) && now.Pending.Digest == pending.Digest; err != nil || !isStillDue {
		return cmp.Or(err, refusal) // it was accepted after all, or a user came first
	}
	return p.fail(ctx, pending.Commit, refusal)
}

// arguments returns the command that deploys a commit without waiting for it.
func (p *poll) arguments(commit gitspec.Commit) []string {
	const maxMessageBytes = 200
	spec := p.source.Spec
	args := []string{"stack", "deploy", "--no-build", "--wait-timeout=" + gitspec.DeployTimeout.String(), fmt.Sprint("--prune=", spec.Prune)}
	operands := []string{spec.Stack}
	if spec.Chart != "" {
		args = []string{"app", "upgrade", "--install", "--reset-values", "--hide-notes", "--timeout=" + gitspec.DeployTimeout.String()}
		operands = append(operands, filepath.Join(p.checkoutDir(), spec.Chart))
	}
	addAll := func(flag string, values []string) {
		for _, value := range values {
			args = append(args, "--"+flag+"="+value)
		}
	}
	addAll("compose-file", spec.Files)
	addAll("env-file", spec.EnvFiles)
	addAll("profile", spec.Profiles)
	addAll("values", spec.Values)
	if spec.RegistrySecret != "" {
		args = append(args, "--with-registry-auth")
	}
	if _, err := os.Stat(gitspec.AgeKeyFile); err == nil {
		args = append(args, "--age-key="+gitspec.AgeKeyFile)
	}
	args = append(args, "--detach", "--message="+plain.Line(commit.Short()+" "+commit.Subject, maxMessageBytes))
	return append(args, operands...)
}

func (p *poll) unchanged(ctx context.Context, commit gitspec.Commit) error {
	if commit.Hash == p.source.Head.Hash && p.source.Failure.Error == "" {
		return nil
	}
	p.logf("commit %s changes no file that is deployed", commit.Short())
	return p.report(ctx, p.api, gitspec.Report{Sync: p.source.SyncsRequested, Unchanged: commit})
}

// relative gives the paths in a message as users know them.
func (p *poll) relative(message string) string {
	return strings.NewReplacer(p.checkoutDir()+"/", "", p.checkoutDir(), "the repository").Replace(message)
}

// fail reports why a commit, which is zero if there is none, was not deployed.
func (p *poll) fail(ctx context.Context, commit gitspec.Commit, cause error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	message := p.relative(cause.Error())
	p.logf("%s", strings.TrimPrefix(commit.Short()+": "+message, ": "))
	if isKnownOutage := commit.Hash == "" && p.source.Failure.Error != "" && p.source.Failure.Commit.Hash == ""; isKnownOutage && !p.isForced() {
		return nil // its text often differs, and each report is a write
	}
	return p.report(ctx, p.api, gitspec.Report{Sync: p.source.SyncsRequested, Failure: gitspec.Failure{Commit: commit, Error: message}})
}
