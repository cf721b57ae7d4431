package gitsync

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/api/gitspec"
	"shoal/api/imagespec"
	"shoal/cli/load/build"
	"shoal/cli/localfile"
	"shoal/core/imagebuild"
	"shoal/internal/text/plain"
)

// buildTime is for all builds of a commit, and for those of other stacks that they wait for.
func buildTime(source gitspec.Source) time.Duration {
	if !source.Builds() {
		return 0
	}
	return 4 * imagespec.BuildTimeout
}

// addBuild adds the inputs of a build. A source without the grant runs the image that the service names.
func (d *digester) addBuild(stack string, image build.Image) error {
	switch isUnnamed := strings.EqualFold(image.Name, stack+"-"+image.Service); {
	case !d.builds && isUnnamed:
		return errors.New("it has build without image: let the cluster build it with --grant build, which 'shoal git add' and 'shoal git update' take, " +
			"or build and push the image in CI, and name it in image")
	case !d.builds:
		return nil
	case imagebuild.IsRemote(image.Context):
		return localfile.ContentErrorf("its build context is a URL, whose changes a source would not notice: commit the files")
	}
	if err := d.checkInCheckout(image); err != nil {
		return err
	}
	directory, err := imagebuild.Open(image.Context, image.Dockerfile, image.Inline)
	if err != nil {
		return err
	}
	dockerfile, _, errDockerfile := directory.Dockerfile()
	files, errFiles := directory.Files()
	if err := cmp.Or(errDockerfile, errFiles); err != nil {
		return err
	}
	if err := d.checkContext(image.Context, directory, files); err != nil {
		return err
	}
	inputs, err := imagebuild.Digest(image.Options(), dockerfile, files)
	return errors.Join(err, d.add("build of "+image.Name, []byte(inputs)))
}

// checkInCheckout refuses what would be another file on the machine of the commit's author.
func (d *digester) checkInCheckout(image build.Image) error {
	dockerfile := cmp.Or(image.Dockerfile, imagebuild.DefaultDockerfile(image.Context))
	if !filepath.IsAbs(dockerfile) {
		dockerfile = filepath.Join(image.Context, dockerfile)
	}
	if image.Inline != "" {
		dockerfile = image.Context
	}
	root, err := filepath.EvalSymlinks(d.dir)
	if err != nil {
		return err
	}
	for _, path := range []string{image.Context, dockerfile} {
		target, err := filepath.EvalSymlinks(path) // opening it reports what is missing
		if !contains(d.dir, path) || err == nil && !contains(root, target) {
			return localfile.ContentErrorf("its build reads %s, which is outside the repository", path)
		}
	}
	return nil
}

// checkContext refuses a context that would lack files.
func (d *digester) checkContext(dir string, directory *imagebuild.Directory, files imagebuild.Dir) error {
	for _, name := range d.submodules {
		path := filepath.Join(d.dir, name)
		if below, _ := filepath.Rel(dir, path); contains(dir, path) && directory.Includes(below) {
			return localfile.ContentErrorf("its build context has the submodule %s, which a source does not fetch: commit its files, or add it to .dockerignore", name)
		}
	}
	for _, f := range files {
		if !f.Mode.IsRegular() {
			continue
		}
		head, err := readHead(f, len(localfile.LFSPointer))
		if err != nil {
			return err
		}
		if head == localfile.LFSPointer {
			return localfile.ContentErrorf("its build context has %s in Git LFS, which is not supported: commit the file itself, or add it to .dockerignore", f.Name)
		}
	}
	return nil
}

func readHead(f imagebuild.File, size int) (string, error) {
	content, err := f.Open()
	if err != nil {
		return "", err
	}
	defer content.Close()
	head, err := io.ReadAll(io.LimitReader(content, int64(size)))
	return string(head), err
}

// failBuild reports a build that has failed. cause wraps failure.
func (p *poll) failBuild(ctx context.Context, pending gitspec.Deploy, cause error, failure *imagespec.BuildFailure) error {
	p.logf("%s: %v", pending.Commit.Short(), cause)
	prefix := strings.TrimSuffix(cause.Error(), failure.Error())
	report := gitspec.Failure{Commit: pending.Commit, Digest: pending.Digest, Error: prefix + shorten(*failure).Error()}
	return p.report(ctx, p.api, gitspec.Report{Sync: p.source.SyncsRequested, Failure: report})
}

// shorten drops the first lines of the output, because the cluster would cut off the last, which have the cause.
func shorten(failure imagespec.BuildFailure) *imagespec.BuildFailure {
	const maxMessageBytes, maxLineBytes, maxOutputBytes = 400, 300, 1400
	short := &imagespec.BuildFailure{Message: plain.Line(failure.Message, maxMessageBytes)}
	room := maxOutputBytes
	for _, line := range slices.Backward(failure.Output) {
		line = plain.Line(line, maxLineBytes)
		if room -= len(line) + len(";   "); room < 0 {
			break
		}
		short.Output = slices.Insert(short.Output, 0, line)
	}
	return short
}
