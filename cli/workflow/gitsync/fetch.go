package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/object"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp/capability"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp/sideband"
	"github.com/go-git/go-git/v5/plumbing/transport"
	gitclient "github.com/go-git/go-git/v5/plumbing/transport/client"
	"github.com/go-git/go-git/v5/storage/memory"

	"shoal/api/gitspec"
)

var errTimeout = errors.New("timed out")

// withTimeout does not wait for a step that is overdue, because the library's SSH handshake ignores its context.
// That step ends with the process of the poll.
func withTimeout[T any](ctx context.Context, timeout time.Duration, step func(context.Context) (T, error)) (value T, _ error) {
	type result struct {
		value T
		err   error
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%w after %s", errTimeout, timeout))
	defer cancel()
	done := make(chan result, 1)
	go func() {
		value, err := step(ctx)
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}
}

func (r *repository) connect(ctx context.Context) (*packp.AdvRefs, error) {
	endpoint, err := transport.NewEndpoint(strings.TrimRight(r.spec.URL, "/"))
	if err != nil {
		return nil, err
	}
	endpoint.CaBundle = []byte(r.spec.CACert)
	protocol, err := gitclient.NewClient(endpoint)
	if err != nil {
		return nil, err
	}
	if r.session, err = protocol.NewUploadPackSession(endpoint, r.auth); err != nil {
		return nil, err
	}
	return r.session.AdvertisedReferencesContext(ctx)
}

// close tells an SSH server that nothing more is wanted, which keeps errors out of its log.
func (r *repository) close(ctx context.Context) {
	if r.advertised != nil {
		_, _ = withTimeout(ctx, time.Second, func(context.Context) (struct{}, error) { return struct{}{}, r.session.Close() })
	}
}

// head returns the branch or the tag of the source, with its commit.
func (r *repository) head(ctx context.Context) (_ *plumbing.Reference, err error) {
	// Azure DevOps requires multi_ack, which the library lacks only for a clone that has commits already.
	transport.UnsupportedCapabilities = []capability.Capability{capability.ThinPack}
	if r.advertised, err = withTimeout(ctx, r.listTimeout, r.connect); err != nil {
		return nil, r.explain(err)
	}
	name, err := r.followed()
	if err != nil {
		return nil, err
	}
	return plumbing.NewHashReference(name, r.commitOf(name)), nil
}

// commitOf returns the zero hash if there is no such reference.
func (r *repository) commitOf(name plumbing.ReferenceName) plumbing.Hash {
	return cmp.Or(r.advertised.Peeled[name.String()], r.advertised.References[name.String()])
}

func (r *repository) followed() (plumbing.ReferenceName, error) {
	exists := func(name plumbing.ReferenceName) bool { return !r.commitOf(name).IsZero() }
	branch := plumbing.NewBranchReferenceName(strings.TrimPrefix(r.spec.Branch, "refs/heads/"))
	switch tag := plumbing.NewTagReferenceName(strings.TrimPrefix(r.spec.Tag, "refs/tags/")); {
	case exists(branch):
		return branch, nil
	case exists(tag):
		return tag, nil
	case r.spec.Tag != "":
		return "", fmt.Errorf("%s has no tag %s", r.spec.URL, r.spec.Tag)
	case exists(plumbing.NewTagReferenceName(r.spec.Branch)):
		return "", fmt.Errorf("%s is a tag, and not a branch: name it with --tag", r.spec.Branch)
	case r.spec.Branch != "":
		return "", fmt.Errorf("%s has no branch %s", r.spec.URL, r.spec.Branch)
	}
	all, _ := r.advertised.AllReferences() // it fails only for an unclear HEAD
	if head := all[plumbing.HEAD]; head != nil && exists(head.Target()) {
		return head.Target(), nil
	}
	return "", fmt.Errorf("%s has no default branch: name one with --branch", r.spec.URL)
}

// fetch downloads the commit of a reference without its history. It keeps nothing between polls, because kept clones break.
func (r *repository) fetch(ctx context.Context, name plumbing.ReferenceName) (*memory.Storage, error) {
	offered := r.advertised.Capabilities
	request := packp.NewUploadPackRequestFromCapabilities(offered)
	request.Wants = []plumbing.Hash{r.advertised.References[name.String()]}
	request.Depth = packp.DepthCommits(1)
	err := request.Capabilities.Set(capability.Shallow)
	if offered.Supports(capability.Filter) {
		request.Filter = packp.FilterBlobLimit(maxFileBytes+1, packp.BlobLimitPrefixNone)
		err = errors.Join(err, request.Capabilities.Set(capability.Filter))
	}
	if err != nil {
		return nil, err
	}
	response, err := r.session.UploadPack(ctx, request)
	if err != nil {
		return nil, err
	}
	defer response.Close() //nolint:errcheck // it was only read
	var pack io.Reader = response
	if offered.Supports(capability.Sideband64k) || offered.Supports(capability.Sideband) {
		pack = sideband.NewDemuxer(sideband.Sideband64k, response)
	}
	return readPack(pack, gitspec.MaxCheckoutBytes)
}

// checkout writes the files of the commit that head has found to dir, and returns the paths that it has left out.
// The commit is zero after an error that is not its own fault.
func (r *repository) checkout(ctx context.Context, head *plumbing.Reference, dir string) (_ gitspec.Commit, omitted omissions, _ error) {
	objects, err := withTimeout(ctx, r.fetchTimeout, func(ctx context.Context) (*memory.Storage, error) { return r.fetch(ctx, head.Name()) })
	if errors.Is(err, errTooLarge) {
		return gitspec.Commit{Hash: head.Hash().String()}, omitted, err
	}
	if err != nil {
		return gitspec.Commit{}, omitted, r.explain(err)
	}
	commit, err := object.GetCommit(objects, head.Hash())
	if err != nil {
		return gitspec.Commit{}, omitted, fmt.Errorf("%s of %s is no commit: %w", head.Name(), r.spec.URL, err)
	}
	subject, _, _ := strings.Cut(strings.TrimSpace(commit.Message), "\n")
	omitted, err = writeTree(objects, commit.TreeHash, dir, gitspec.MaxCheckoutBytes)
	return gitspec.Commit{Hash: commit.Hash.String(), Subject: strings.TrimSpace(subject)}, omitted, err
}
