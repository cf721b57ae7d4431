package volume

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/text/redact"
)

const (
	// openTime limits restic's retries on a repository that does not respond.
	openTime = 2 * time.Minute
	// retryTime limits its retries after an error, which last 15 minutes since restic 0.17, also
	// for a wrong key. It is shorter than the API's limit, so that the user gets restic's error.
	retryTime = 30 * time.Second
	// shortID is the length of the IDs that restic displays.
	shortID = 8
	// exitNoRepository is returned by restic 0.17 and later.
	exitNoRepository = 10
	noBucket         = "specified bucket does not exist"
)

// repository runs restic. Credentials reach it only through its environment.
type repository volumerpc.Repository

var errWrongPassword = apierr.Precondition("the password does not open the repository; check the password secret")

// newRepository prefers the password as restic reads its file, unless the repository has the other one.
func newRepository(ctx context.Context, given volumerpc.Repository) repository {
	asRestic := repository(given)
	if given.FilePassword == nil || asRestic.check() != nil {
		return asRestic
	}
	asRestic.Password = string(given.FilePassword)
	ctx, cancel := context.WithTimeout(ctx, openTime)
	defer cancel()
	if _, err := asRestic.runImpatiently(ctx, nil, "cat", "--no-lock", "config"); errors.Is(err, errWrongPassword) {
		return repository(given)
	}
	return asRestic
}

func (r repository) check() error {
	switch {
	case !filepath.IsAbs(r.URL) && !strings.HasPrefix(r.URL, "s3:"):
		return apierr.Invalid("repository: expected an absolute directory or s3:ENDPOINT/BUCKET[/PREFIX]")
	case r.Password == "":
		return apierr.Invalid("repository password: the secret is empty")
	}
	for i, line := range r.Env {
		// Other variables, and credential_process in these files, could make restic run a program.
		switch name, _, ok := strings.Cut(line, "="); {
		case !ok || !strings.HasPrefix(name, "AWS_"):
			return apierr.Invalid("repository credentials: line %d must have the form AWS_NAME=VALUE", i+1)
		case name == "AWS_SHARED_CREDENTIALS_FILE", name == "AWS_CONFIG_FILE":
			return apierr.Invalid("repository credentials: %s is not allowed; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", name)
		}
	}
	_, err := findTool(volumerpc.Restic)
	return err
}

// command returns a run of restic that ends with errStalled if it makes no progress.
func (r repository) command(ctx context.Context, stdout io.Writer, args ...string) (*command, error) {
	if r.IsReadOnly {
		if !slices.Contains([]string{"cat", "dump", "list", "ls", "restore", "snapshots"}, args[0]) {
			return nil, apierr.Precondition("this cluster is a trial rebuild, which only reads the repository")
		}
		args = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "--no-lock=false" })
		args = append([]string{"--no-lock"}, args...)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	c, err := newCommand(ctx, volumerpc.Restic, append([]string{"--no-cache"}, args...)...)
	if err != nil {
		cancel(nil)
		return nil, err
	}
	limitStalls(c, stdout, cancel)
	c.Env = slices.Concat(c.Env, r.Env, []string{"RESTIC_REPOSITORY=" + r.URL, "RESTIC_PASSWORD=" + r.Password, "RESTIC_PROGRESS_FPS=4"})
	if region := volumerpc.Repository(r).Region(); region != "" {
		c.Env = append(c.Env, volumerpc.RegionVariable+"="+region)
	}
	for _, name := range []string{"HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR", "TMPDIR"} {
		if value := cmp.Or(os.Getenv(name), os.Getenv(strings.ToLower(name))); value != "" {
			c.Env = append(c.Env, name+"="+value)
		}
	}
	return c, nil
}

func (r repository) run(ctx context.Context, stdout io.Writer, args ...string) error {
	c, err := r.command(ctx, stdout, args...)
	if err != nil {
		return err
	}
	return r.classify(c.run())
}

// runImpatiently ends restic retryTime after its first warning, and reports whether there was one.
func (r repository) runImpatiently(ctx context.Context, stdout io.Writer, args ...string) (warned bool, _ error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c, err := r.command(ctx, stdout, args...)
	if err != nil {
		return false, err
	}
	var timer *time.Timer
	c.Stderr = io.MultiWriter(c.Stderr, &lines{each: func(line []byte) {
		if timer == nil {
			wait, cause := retryTime, apierr.Precondition("restic: %s", r.redact(string(line)))
			if bytes.Contains(line, []byte(noBucket)) { // restic init creates it
				wait, cause = 0, r.missing()
			}
			timer = time.AfterFunc(wait, func() { cancel(cause) })
		}
	}})
	err = c.run()
	if timer != nil {
		timer.Stop()
	}
	return timer != nil, r.classify(err)
}

// stream passes the output of restic to read, and ends restic if that fails.
func (r repository) stream(ctx context.Context, read func(io.Reader) error, args ...string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := r.command(ctx, nil, args...)
	if err != nil {
		return err
	}
	// With another kind of writer, the command would fail if read lagged behind its exit.
	out, in, err := os.Pipe()
	if err != nil {
		return err
	}
	c.Stdout = in
	ended := make(chan error, 1)
	go func() { ended <- r.classify(c.run(in)) }()
	wait := exitReader(sync.OnceValue(func() error { return <-ended }))
	output := io.MultiReader(out, wait)
	if err = read(output); err == nil {
		_, err = io.Copy(io.Discard, output)
	}
	cancel()
	out.Close()
	return cmp.Or(err, wait())
}

// exitReader ends the output of a program with its error.
type exitReader func() error

func (wait exitReader) Read([]byte) (int, error) { return 0, cmp.Or(wait(), io.EOF) }

// classify reads restic's messages, because version 0.14 has one exit code for all errors.
func (r repository) classify(err error) error {
	if exitCode(err) == 0 {
		return err
	}
	text := r.redact(err.Error())
	has := func(phrases ...string) bool { return mentions(err, phrases...) }
	switch {
	case has("wrong password"):
		return errWrongPassword
	case has("already locked"), exitCode(err) < 0:
		return apierr.Unavailable("%s", text)
	case exitCode(err) == exitNoRepository,
		has("unable to open config file") && has("no such file", "specified key does not exist", noBucket):
		return r.missing()
	case has("Save(<", "unable to save", "unable to create lock") && has("no space left", "quota", "storage cap", "storage full", "minimum free"):
		return errdefs.ErrResourceExhausted.WithMessage("the repository is full: " + text)
	case r.showsDamage(err):
		return damageError{apierr.Precondition("%s", text)}
	}
	return apierr.Precondition("%s", text)
}

// mentions ignores case, in which S3 servers differ.
func mentions(err error, phrases ...string) bool {
	text := strings.ToLower(err.Error())
	return slices.ContainsFunc(phrases, func(s string) bool { return strings.Contains(text, strings.ToLower(s)) })
}

func (r repository) missing() error { return notFound("no repository exists at %s", r.redact(r.URL)) }

func (r repository) redact(text string) string {
	secrets := []string{r.Password}
	for _, line := range r.Env {
		if name, value, _ := strings.Cut(line, "="); !strings.HasSuffix(name, "REGION") {
			secrets = append(secrets, value)
		}
	}
	return redact.Replacer("***", secrets...).Replace(text)
}

// stored is a snapshot of restic. Its tags are "shoal" and NAME=VALUE pairs.
type stored struct {
	ID   string
	Time time.Time
	Tags []string

	unreadable bool // only ID is set
}

func (s stored) tag(name string) string {
	for _, tag := range s.Tags {
		if value, ok := strings.CutPrefix(tag, name+"="); ok {
			return value
		}
	}
	return ""
}

// size returns 0 if the tag is missing.
func (s stored) size(name string) int64 {
	n, _ := strconv.ParseInt(s.tag(name), 10, 64)
	return n
}

func (s stored) backup() volumespec.Backup {
	b := volumespec.Backup{ID: s.ID[:min(shortID, len(s.ID))], Volume: s.tag("volume"), TakenAt: s.Time, Unreadable: s.unreadable}
	b.Cluster, b.Scheduled = s.tag("cluster"), s.tag("series") != ""
	b.SetSize = int(s.size("set-size"))
	b.DataID = s.tag("data")
	b.Live = s.tag("live") != ""
	b.ScheduleID = s.tag("series")
	b.Bytes, b.Allocated = s.size("bytes"), new(s.size("allocated"))
	if exact, err := time.Parse(time.RFC3339Nano, s.tag("taken")); err == nil {
		b.TakenAt = exact
	}
	return b
}

// list returns shoal's snapshots and the unreadable ones. It takes no lock, so it works
// with stale locks and with read-only credentials.
func (r repository) list(ctx context.Context) (list []stored, _ error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	timeout := apierr.Precondition("repository %s did not respond within %s", r.redact(r.URL), openTime)
	ctx, cancel := context.WithTimeoutCause(ctx, openTime, timeout)
	defer cancel()
	var out, ids bytes.Buffer
	warned, err := r.runImpatiently(ctx, &out, "snapshots", "--no-lock", "--json")
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(out.Bytes(), &list); err != nil {
		return nil, fmt.Errorf("parse the output of restic snapshots: %w", err)
	}
	// restic only warns of a snapshot that it cannot load, and of a listing that fails.
	if warned {
		if err := r.run(ctx, &ids, "list", "--no-lock", "snapshots"); err != nil {
			return nil, err
		}
	}
	for id := range strings.FieldsSeq(ids.String()) {
		if !slices.ContainsFunc(list, func(s stored) bool { return s.ID == id }) {
			list = append(list, stored{ID: id, unreadable: true})
		}
	}
	return slices.DeleteFunc(list, func(s stored) bool { return !s.unreadable && !slices.Contains(s.Tags, "shoal") }), nil
}
