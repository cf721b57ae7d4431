package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/api/imagespec"
	"shoal/internal/text/plain"
)

// sendTimeout is for resolving the images of a commit, and for the requests to the managers.
const sendTimeout = 2 * time.Minute

func (p *poll) deploy(ctx context.Context, pending gitspec.Deploy) error {
	if err := p.report(ctx, p.api, gitspec.Report{Sync: p.source.SyncsRequested, Pending: pending}); err != nil {
		return err
	}
	p.logf("deploying commit %s", pending.Commit.Short())
	output, refusal := p.send(ctx, pending.Commit)
	switch {
	case refusal == nil && p.source.DryRun:
		return p.report(ctx, p.api, gitspec.Report{Sync: p.source.SyncsRequested, Plan: p.plan(pending.Commit, output)})
	case refusal == nil && len(p.warnings) > 0:
		return p.report(ctx, p.api, gitspec.Report{Warnings: p.warnings})
	case refusal == nil || client.IsOutage(refusal):
		return refusal
	}
	now, err := p.readSource(ctx, p.api, time.Time{})
	if isStillDue := p.isReady(now) && now.Pending.Digest == pending.Digest; err != nil || !isStillDue {
		return cmp.Or(err, refusal) // it was accepted after all, or a user came first
	}
	if failure, hasFailed := errors.AsType[*imagespec.BuildFailure](refusal); hasFailed {
		return p.failBuild(ctx, pending, refusal, failure)
	}
	return p.fail(ctx, pending.Commit, refusal)
}

// send runs the command for a commit, and adds its warnings to those of the poll. Only a dry run has output.
func (p *poll) send(ctx context.Context, commit gitspec.Commit) (output string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout+buildTime(p.source))
	defer cancel()
	config, err := p.clientConfig()
	if err == nil && p.compare != nil {
		err = p.compare(ctx)
	}
	if err != nil {
		return "", err
	}
	var plan strings.Builder
	deploy := Invocation{Config: config, Out: p.Log, Args: p.arguments(commit)}
	if p.source.DryRun {
		deploy.Out = &plan
	}
	if p.updatesBase() {
		deploy.PullOnly = p.source.PullOnly
	}
	warnings, err := p.Run(ctx, deploy)
	for _, warning := range slices.Compact(warnings) { // a later path is that of a mount on the nodes
		p.warnings = append(p.warnings, strings.TrimPrefix(warning, p.checkoutDir()+"/"))
	}
	return plan.String(), err
}

func (p *poll) plan(commit gitspec.Commit, output string) string {
	lines := []string{fmt.Sprintf("commit %s (%s)", commit.Short(), commit.Subject)}
	for _, warning := range p.warnings {
		lines = append(lines, "WARNING: "+strings.Join(strings.Fields(warning), " "))
	}
	text := strings.Join(append(lines, output), "\n")
	return text[:min(len(text), gitspec.MaxPlanBytes+1)]
}

func (p *poll) pulls() bool       { return p.source.PullRequested > p.source.SyncsDone }
func (p *poll) updatesBase() bool { return p.pulls() && p.source.PullOnly != "" }

// arguments returns the command that deploys a commit without waiting for it.
func (p *poll) arguments(commit gitspec.Commit) []string {
	const maxMessageBytes = 200
	spec := p.source.Spec
	args := []string{"stack", "deploy"}
	if spec.Prune || !p.followsFiles {
		args = append(args, fmt.Sprint("--prune=", spec.Prune))
	}
	args = append(args, fmt.Sprint("--no-build=", !spec.Builds()))
	message := commit.Short() + " " + commit.Subject
	if p.updatesBase() {
		args = append(args, "--resolve-image=changed")
		message = commit.Short() + " with the new base image " + p.source.PullOnly
	}
	operands := []string{spec.Stack}
	if spec.Chart != "" {
		args = []string{"app", "upgrade", "--install", "--reset-values", "--hide-notes", "--timeout=" + gitspec.DeployTimeout.String()}
		operands = append(operands, filepath.Join(p.checkoutDir(), spec.Chart))
	}
	args = append(args, fileArguments(spec)...)
	if p.pulls() && !p.updatesBase() {
		args = append(args, "--pull")
	}
	if p.source.DryRun {
		args = append(args, "--dry-run")
	}
	if spec.RegistrySecret != "" {
		args = append(args, "--with-registry-auth")
	}
	if _, err := os.Stat(gitspec.AgeKeyFile); err == nil {
		args = append(args, "--age-key="+gitspec.AgeKeyFile)
	}
	args = append(args, "--detach", "--message="+plain.Line(message, maxMessageBytes))
	return append(args, operands...)
}

func fileArguments(spec gitspec.Spec) (args []string) {
	addAll := func(flag string, values []string) {
		for _, value := range values {
			args = append(args, "--"+flag+"="+value)
		}
	}
	addAll("compose-file", spec.Files)
	addAll("env-file", spec.EnvFiles)
	addAll("profile", spec.Profiles)
	addAll("values", spec.Values)
	return args
}
