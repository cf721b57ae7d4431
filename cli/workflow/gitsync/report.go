package gitsync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/gitspec"
	"shoal/cli/localfile"
	"shoal/internal/text/lazyregexp"
)

func (p *poll) unchanged(ctx context.Context, commit gitspec.Commit) error {
	known := p.source.Deploy.Warnings
	if added := slices.DeleteFunc(p.warnings, func(warning string) bool { return slices.Contains(known, warning) }); len(added) > 0 {
		if err := p.report(ctx, p.api, gitspec.Report{Warnings: append(added, known...)}); err != nil {
			return err
		}
	}
	if commit.Hash == p.source.Head.Hash && p.source.Failure.Error == "" && !p.isRequested() {
		return nil
	}
	p.logf("commit %s changes no file that is deployed", commit.Short())
	return p.report(ctx, p.api, gitspec.Report{Sync: p.source.SyncsRequested, Unchanged: commit})
}

// relative gives the paths in a message as users know them.
func (p *poll) relative(message string) string {
	return strings.NewReplacer(p.checkoutDir()+"/", "", p.checkoutDir(), "the repository").Replace(message)
}

// describe adds what an error means for a source.
func (p *poll) describe(err error) string {
	if errors.As(err, new(hostPathError)) {
		return err.Error()
	}
	message := p.relative(err.Error())
	if errdefs.IsPermissionDenied(err) {
		return message + "; 'shoal git add' and 'shoal git update' take --grant"
	}
	isAboutContent := errors.As(err, new(localfile.ContentError))
	if len(p.omitted.tooLarge) > 0 && !isAboutContent { // the loaders' errors have no type that tells whether one is the cause
		return fmt.Sprintf("%s\na source cannot read files above %d MiB or the largest parts of a commit above %d MiB, such as %s",
			message, maxFileBytes>>20, gitspec.MaxCheckoutBytes>>20, p.omitted.tooLarge[0])
	}
	return message
}

// fail reports why a commit, which is zero if there is none, was not deployed.
func (p *poll) fail(ctx context.Context, commit gitspec.Commit, cause error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	message := p.describe(cause)
	p.logf("%s", strings.TrimPrefix(commit.Short()+": "+message, ": "))
	known := p.source.Failure
	isKnownOutage := commit.Hash == "" && known.Commit.Hash == "" && gist(known.Error) == gist(message)
	if isKnownOutage && !p.isRequested() {
		return nil // each report is a write
	}
	return p.report(ctx, p.api, gitspec.Report{Sync: p.source.SyncsRequested, Failure: gitspec.Failure{Commit: commit, Error: message}})
}

var word = lazyregexp.New(`\w+([.:-]\w+)*`)

// gist returns the words of an error without the addresses, times and IDs that differ in each attempt.
func gist(message string) string {
	const statusDigits = 3
	varies := func(word string) bool { return len(word) > statusDigits && strings.ContainsAny(word, "0123456789") }
	return strings.Join(slices.DeleteFunc(word.FindAllString(message, -1), varies), " ")
}
