package gitsync

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"github.com/go-git/go-git/v5/plumbing"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/internal/docker/pin"
)

// RunCommand runs a command of shoal in this process, with the credentials of a client.
type RunCommand func(context.Context, Invocation) (warnings []string, _ error)

// Invocation is a command that a poll runs.
type Invocation struct {
	Config client.Config
	Out    io.Writer
	Args   []string
	// PullOnly is the one tag whose builds get a newer base image. See gitspec.Status.
	PullOnly string
}

// Round says what a poll does besides looking for a new commit.
type Round struct {
	// Retries has a commit that was refused tried again.
	Retries bool
}

// Commands are the parts of the CLI that a poll uses.
type Commands struct {
	Run          RunCommand
	RegistryAuth func(image string) (string, error)
}

// heapBytes has the garbage collector leave room for the checkout within the task's memory.
const heapBytes = 450 << 20

// poll is one look at a repository.
type poll struct {
	Task
	Commands
	api        *client.Client
	source     gitspec.Source
	repository *repository

	omitted         omissions
	warnings        []string
	ignoresOverride bool
	// followsFiles means that the stack knows which services the last commit had.
	followsFiles bool
	// compare refuses what the commit would take from the running stack. It may be nil.
	compare func(context.Context) error
}

// Poll deploys the newest commit unless its files were deployed before, and reports to the cluster.
// An error means that nothing was reported.
//
// It changes the working directory and the environment of the process.
func Poll(ctx context.Context, t Task, round Round, commands Commands) error {
	debug.SetMemoryLimit(heapBytes)
	api, err := t.connect()
	if err != nil {
		return err
	}
	defer api.Close() //nolint:errcheck // only idle connections are left
	p := &poll{Task: t, Commands: commands, api: api}
	p.source, err = t.readSource(ctx, api, time.Time{})
	if err != nil || !t.isReady(p.source) {
		return err
	}
	head, err := p.readHead(ctx)
	if err != nil {
		return p.fail(ctx, gitspec.Commit{}, err)
	}
	defer p.repository.close(ctx)
	defer os.RemoveAll(p.checkoutDir()) //nolint:errcheck // the next poll removes it too
	if err := p.resetEnvironment(); err != nil {
		return err
	}
	return p.follow(ctx, head, round)
}

func (p *poll) follow(ctx context.Context, head *plumbing.Reference, round Round) error {
	hash := head.Hash().String()
	wasRefused := hash == p.source.Failure.Commit.Hash
	retries := round.Retries && p.source.Failure.Digest == ""
	if wasRefused && !retries && !p.isRequested() {
		return nil
	}
	isForced := p.source.IsForced() || p.hasImageArrived(ctx)
	if isForced || p.isRequested() || hash != p.source.Head.Hash {
		return p.deployHead(ctx, head, isForced)
	}
	return p.unchanged(ctx, p.source.Head)
}

func (p *poll) isRequested() bool { return p.source.SyncsRequested > p.source.SyncsDone }

// hasImageArrived reports whether a registry now has an image that it lacked when the last commit failed.
func (p *poll) hasImageArrived(ctx context.Context) bool {
	return slices.ContainsFunc(p.source.Deploy.MissingImages, func(image string) bool {
		auth := ""
		if p.source.RegistrySecret != "" {
			auth, _ = p.RegistryAuth(image) // the deploy has reported an error
		}
		ctx, cancel := context.WithTimeout(client.WithStack(ctx, p.source.Stack), pin.Timeout)
		defer cancel()
		_, err := p.api.DistributionInspect(ctx, image, auth)
		return err == nil
	})
}

func (p *poll) readHead(ctx context.Context) (*plumbing.Reference, error) {
	credential, err := p.secret(gitspec.CredentialFile)
	if err != nil {
		return nil, err
	}
	if p.repository, err = openRepository(p.source.Spec, credential, p.privateDir()); err != nil {
		return nil, err
	}
	return p.repository.head(ctx)
}

// resetEnvironment leaves the files no variables of the task to interpolate.
func (p *poll) resetEnvironment() error {
	os.Clearenv()
	err := errors.Join(os.Setenv("HOME", p.privateDir()), os.Setenv("DOCKER_CONFIG", gitspec.DockerDir))
	if p.source.Chart != "" { // for its dependencies
		err = errors.Join(err, os.Setenv("TMPDIR", p.privateDir()))
	}
	return err
}

func (p *poll) checkoutDir() string { return filepath.Join(p.WorkDir, p.Stack) }

// checkout also enters the directory.
func (p *poll) checkout(ctx context.Context, head *plumbing.Reference) (commit gitspec.Commit, err error) {
	if err := os.RemoveAll(p.checkoutDir()); err != nil { // of a poll that was killed
		return commit, err
	}
	if commit, p.omitted, err = p.repository.checkout(ctx, head, p.checkoutDir()); err != nil {
		return commit, err
	}
	if err := os.Chdir(p.checkoutDir()); err != nil {
		return commit, err
	}
	return commit, p.chooseFiles()
}

func (p *poll) deployHead(ctx context.Context, head *plumbing.Reference, isForced bool) error {
	commit, err := p.checkout(ctx, head)
	var digest string
	if err == nil {
		digest, err = p.digest(ctx)
	}
	if err != nil {
		return p.fail(ctx, commit, err)
	}
	if digest == p.source.Deploy.Digest && !isForced {
		return p.unchanged(ctx, commit)
	}
	if failure := p.source.Failure; digest == failure.Digest && !p.isRequested() {
		failure.Commit = commit
		p.logf("commit %s changes nothing about the build that has failed", commit.Short())
		return p.report(ctx, p.api, gitspec.Report{Sync: p.source.SyncsRequested, Failure: failure})
	}
	return p.deploy(ctx, gitspec.Deploy{Commit: commit, Digest: digest})
}
