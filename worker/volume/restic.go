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

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/durable"
)

const (
	// openTime limits restic's retries on a repository that does not respond.
	openTime = 2 * time.Minute
	// shortID is the length of the IDs that restic displays.
	shortID = 8
)

// repository runs restic. Credentials reach it only through its environment.
type repository volumerpc.Repository

func (r repository) check() error {
	switch {
	case !filepath.IsAbs(r.URL) && !strings.HasPrefix(r.URL, "s3:"):
		return apierr.Invalid("repository: expected an absolute directory or s3:ENDPOINT/BUCKET[/PREFIX]")
	case r.Password == "":
		return apierr.Invalid("repository password: the secret is empty")
	}
	for i, line := range r.Env {
		// Other variables could make restic run a program.
		if name, _, ok := strings.Cut(line, "="); !ok || !strings.HasPrefix(name, "AWS_") {
			return apierr.Invalid("repository credentials: line %d must have the form AWS_NAME=VALUE", i+1)
		}
	}
	_, err := findTool(volumerpc.Restic)
	return err
}

func (r repository) run(ctx context.Context, dir string, stdout io.Writer, args ...string) error {
	c, err := newCommand(ctx, volumerpc.Restic, append([]string{"--no-cache"}, args...)...)
	if err != nil {
		return err
	}
	c.Env = slices.Concat(c.Env, r.Env, []string{"RESTIC_REPOSITORY=" + r.URL, "RESTIC_PASSWORD=" + r.Password, "RESTIC_PROGRESS_FPS=4"})
	for _, name := range []string{"HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR", "TMPDIR"} {
		if value := cmp.Or(os.Getenv(name), os.Getenv(strings.ToLower(name))); value != "" {
			c.Env = append(c.Env, name+"="+value)
		}
	}
	c.Dir, c.Stdout = dir, stdout
	if err = c.run(); exitCode(err) == 0 {
		return err
	}
	text := r.redact(err.Error())
	has := func(phrases ...string) bool {
		return slices.ContainsFunc(phrases, func(s string) bool { return strings.Contains(err.Error(), s) })
	}
	switch {
	case has("wrong password"):
		return apierr.Precondition("the password does not open the repository; check the password secret")
	case has("already locked"), exitCode(err) < 0:
		return apierr.Unavailable("%s", text)
	case has("unable to open config file", "repository does not exist") && has("no such file", "does not exist"):
		return notFound("no repository exists at %s", r.redact(r.URL))
	}
	return apierr.Precondition("%s", text)
}

func (r repository) redact(text string) string {
	secrets := []string{r.Password}
	for _, line := range r.Env {
		if name, value, _ := strings.Cut(line, "="); !strings.HasSuffix(name, "REGION") {
			secrets = append(secrets, value)
		}
	}
	for _, secret := range secrets {
		if len(secret) >= 4 { // shorter ones would garble the message, and be evident from it
			text = strings.ReplaceAll(text, secret, "***")
		}
	}
	return text
}

// stored is a snapshot of restic. Its tags are "shoal" and NAME=VALUE pairs.
type stored struct {
	ID   string
	Time time.Time
	Tags []string
}

func (s stored) tag(name string) string {
	for _, tag := range s.Tags {
		if value, ok := strings.CutPrefix(tag, name+"="); ok {
			return value
		}
	}
	return ""
}

func (s stored) backup() volumespec.Backup {
	b := volumespec.Backup{ID: s.ID[:min(shortID, len(s.ID))], Volume: s.tag("volume"), TakenAt: s.Time}
	b.Bytes, _ = strconv.ParseInt(s.tag("bytes"), 10, 64) // 0: unknown
	if exact, err := time.Parse(time.RFC3339Nano, s.tag("taken")); err == nil {
		b.TakenAt = exact
	}
	return b
}

// list takes no lock, so it works with stale locks and with read-only credentials.
func (r repository) list(ctx context.Context) (list []stored, _ error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, openTime, apierr.Precondition("repository %s did not respond within %s", r.redact(r.URL), openTime))
	defer cancel()
	var out bytes.Buffer
	if err := r.run(ctx, "", &out, "snapshots", "--no-lock", "--json", "--tag", "shoal"); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(out.Bytes(), &list); err != nil {
		return nil, fmt.Errorf("parse the output of restic snapshots: %w", err)
	}
	return list, nil
}

// ListBackups implements volumerpc.Agent. The oldest backup is first.
func (a *Agent) ListBackups(ctx context.Context, r volumerpc.Repository) (backups []volumespec.Backup, _ error) {
	list, err := repository(r).list(ctx)
	for _, s := range list {
		backups = append(backups, s.backup())
	}
	slices.SortStableFunc(backups, func(a, b volumespec.Backup) int { return a.TakenAt.Compare(b.TakenAt) })
	return backups, err
}

// prepare initializes the repository or removes the locks of killed runs, and lists it.
func (r repository) prepare(ctx context.Context) ([]stored, error) {
	list, err := r.list(ctx)
	switch {
	case errdefs.IsNotFound(err):
		return nil, r.run(ctx, "", nil, "init")
	case err != nil:
		return nil, err
	}
	return list, r.run(ctx, "", nil, "unlock")
}

// Backup implements volumerpc.Agent. A repeated call returns the backup that exists.
func (a *Agent) Backup(ctx context.Context, r volumerpc.BackupRequest, report volumerpc.Report) (volumerpc.Result, error) {
	repo := repository(r.Repository)
	if !plainName(r.Volume, "-_.@") {
		return volumerpc.Result{}, apierr.Invalid("backup: invalid volume name %q", r.Volume)
	}
	ctx, from, release, err := a.read(ctx, r.From)
	if err != nil {
		return volumerpc.Result{}, err
	}
	defer release()
	if filepath.IsAbs(repo.URL) && within(resolve(repo.URL), from.data) {
		return volumerpc.Result{}, apierr.Invalid("repository %s is inside the volume; choose another directory", repo.URL)
	}
	size, err := a.offer(ctx, from, true)
	if err != nil {
		return volumerpc.Result{}, err
	}
	// Two concurrent runs of restic init would leave a repository with two master keys.
	_, unlock, err := a.locks.acquire(ctx, using, "repository/"+repo.URL)
	if err != nil {
		return volumerpc.Result{}, err
	}
	list, err := repo.prepare(ctx)
	unlock()
	if err != nil {
		return volumerpc.Result{}, err
	}
	result := volumerpc.Result{Bytes: []int64{size.Apparent}, TakenAt: r.TakenAt}
	if r.TakenAt.IsZero() {
		result.TakenAt = time.Now()
	}
	taken := result.TakenAt.UTC()
	tags := []string{"shoal", "volume=" + r.Volume, "source=" + r.From.ID, "taken=" + taken.Format(time.RFC3339Nano)}
	for _, s := range list {
		if !slices.ContainsFunc(tags, func(tag string) bool { return !slices.Contains(s.Tags, tag) }) {
			result.BackupID = s.backup().ID
			return result, nil
		}
	}
	result.BackupID, err = repo.store(ctx, from.data, taken, append(tags, fmt.Sprint("bytes=", size.Apparent)), func(done int64) {
		pass{size: size, report: report}.reportBytes(done)
	})
	return result, err
}

// resolve follows the symbolic links in the part of an absolute path that exists.
func resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil || path == "/" {
		return resolved
	}
	path = filepath.Clean(path)
	return filepath.Join(resolve(filepath.Dir(path)), filepath.Base(path))
}

// store backs up dir from its parent, because "." would lose the owner of the root.
func (r repository) store(ctx context.Context, dir string, taken time.Time, tags []string, progress func(int64)) (id string, _ error) {
	out := &lines{each: func(line []byte) {
		var message struct {
			Done      int64  `json:"bytes_done"`
			Processed int64  `json:"total_bytes_processed"`
			ID        string `json:"snapshot_id"`
		}
		if start := bytes.IndexByte(line, '{'); start >= 0 && json.Unmarshal(line[start:], &message) == nil {
			id = cmp.Or(message.ID, id)
			progress(max(message.Done, message.Processed))
		}
	}}
	// --force reads every file: a refreshed snapshot can differ with the same size and mtime.
	err := r.run(ctx, filepath.Dir(dir), out, "backup", "--json", "--force", "--host", "shoal",
		"--time", taken.Format(time.DateTime), "--tag", strings.Join(tags, ","), "--", filepath.Base(dir))
	switch {
	case err != nil && id != "": // restic stores a snapshot without the files that it could not read
		return "", errors.Join(err, r.run(ctx, "", nil, "forget", id))
	case err == nil && id == "":
		return "", apierr.Failed("restic backup reported no snapshot")
	}
	return id[:min(shortID, len(id))], err
}

// RestoreBackup implements volumerpc.Agent. The target changes only if it succeeds.
func (a *Agent) RestoreBackup(ctx context.Context, r volumerpc.RestoreRequest, report volumerpc.Report) (volumerpc.Result, error) {
	repo := repository(r.Repository)
	list, err := repo.list(ctx)
	if err != nil {
		return volumerpc.Result{}, err
	}
	list = slices.DeleteFunc(list, func(s stored) bool { return r.BackupID == "" || !strings.HasPrefix(s.ID, r.BackupID) })
	if len(list) == 0 {
		return volumerpc.Result{}, notFound("the repository has no backup %q", r.BackupID)
	} else if len(list) > 1 {
		return volumerpc.Result{}, apierr.Invalid("backup ID %q is ambiguous; give more characters", r.BackupID)
	}
	b := list[0].backup()
	err = a.fill(ctx, r.To, func(ctx context.Context, to place) error {
		if done, _ := os.ReadFile(to.file(restoredFile)); string(done) == list[0].ID { // missing: not restored yet
			return nil
		}
		if err := os.RemoveAll(to.partial()); err != nil {
			return err
		}
		err := repo.restore(ctx, list[0].ID, pass{to: to, size: usage{Apparent: b.Bytes}, report: report})
		return errors.Join(err, os.RemoveAll(to.partial()))
	})
	return volumerpc.Result{Bytes: []int64{b.Bytes}, TakenAt: b.TakenAt, BackupID: b.ID}, err
}

func (r repository) restore(ctx context.Context, id string, t pass) error {
	if err := checkSpace(t.to.data, t.size.Apparent); err != nil {
		return err
	}
	partial := t.to.partial()
	watching, stop := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { // restic before 0.16 reports no progress
		for backoff.Pause(watching, 2*time.Second) == nil {
			if u, err := measure(watching, partial); err == nil {
				t.reportBytes(min(u.Allocated, t.size.Apparent))
			}
		}
	})
	err := r.run(ctx, "", nil, "restore", "--no-lock", "--target", partial, id)
	stop()
	watcher.Wait()
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(partial)
	if err != nil || len(entries) != 1 || !entries[0].IsDir() {
		return errors.Join(apierr.Precondition("backup %.8s does not hold exactly one directory", id), err)
	}
	if err := flush(partial); err != nil {
		return err
	}
	if err := replace(t.to.data, filepath.Join(partial, entries[0].Name())); err != nil {
		return err
	}
	t.reportBytes(t.size.Apparent)
	return durable.Write(t.to.file(restoredFile), []byte(id))
}
