package volume

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/docker/go-units"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

const (
	// maxFilledBytes is how much a restore may fill of small holes without a warning.
	maxFilledBytes = 32 << 20
	// maxReadBackBytes is the size up to which a scheduled backup is read back. Downloads cost
	// money, so larger ones are left to their verifications.
	maxReadBackBytes = 1 << 30
)

// Backup implements volumerpc.Agent. A repeated call returns the backup that exists.
func (a *Agent) Backup(ctx context.Context, r volumerpc.BackupRequest, report volumerpc.Report) (volumerpc.Result, error) {
	repo := newRepository(ctx, r.Repository)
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
	u := upload{
		repo: repo, dir: from.data, volume: r.Volume, tags: requestTags(r), isScheduled: r.Origin.Series != "",
		taken: cmp.Or(r.TakenAt, time.Now()).UTC(), isLive: r.Live,
	}
	if err := a.examineUpload(ctx, &u, from); err != nil {
		return volumerpc.Result{}, err
	}
	list, err := a.prepareRepository(ctx, repo, r.Init)
	if err != nil {
		return volumerpc.Result{}, err
	}
	result, err := u.run(ctx, list, r.From.ID, report)
	if err != nil {
		return volumerpc.Result{}, err
	}
	a.rememberRepository(ctx, repo.URL)
	result.Bytes = []int64{u.size.Apparent}
	result.TakenAt = u.taken
	result.Note = strings.Trim(result.Note+"; "+u.warnings(list), "; ")
	return result, nil
}

// examineUpload measures the data, and refuses what would not give a sound backup.
func (a *Agent) examineUpload(ctx context.Context, u *upload, from source) (err error) {
	if u.isLive {
		u.size, err = surveyLive(ctx, u.dir)
		return err
	}
	offered, err := a.offer(ctx, from, true, nil)
	if err != nil {
		return err
	}
	u.size = offered.usage
	return u.survey(ctx)
}

// resolve follows the symbolic links in the part of an absolute path that exists.
func resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil || path == "/" {
		return resolved
	}
	path = filepath.Clean(path)
	return filepath.Join(resolve(filepath.Dir(path)), filepath.Base(path))
}

// upload is the backup of one directory.
type upload struct {
	repo   repository
	dir    string
	volume string
	tags   []string
	taken  time.Time
	size   usage
	files  fileCount
	holes  int64 // that a restore keeps
	filled int64 // holes that a restore fills

	isScheduled bool
	isLive      bool // containers may change dir meanwhile
}

// fileCount counts regular files, once for each name.
type fileCount struct{ files, bytes int64 }

func (u *upload) survey(ctx context.Context) error {
	var sparse sparseFiles
	return filepath.WalkDir(u.dir, func(path string, entry fs.DirEntry, err error) error {
		if err = cmp.Or(err, ctx.Err()); err != nil || !entry.Type().IsRegular() {
			return err
		}
		var s syscall.Stat_t
		if err := syscall.Lstat(path, &s); err != nil {
			return &fs.PathError{Op: "lstat", Path: path, Err: err}
		}
		u.files = fileCount{u.files.files + 1, u.files.bytes + s.Size}
		holes := max(s.Size-s.Blocks*512, 0)
		total := &u.filled
		if name := strings.TrimPrefix(path, filepath.Dir(u.dir)); sparse.admits(name, holes) {
			sparse.add(name)
			total = &u.holes
		}
		*total += holes / max(int64(s.Nlink), 1)
		return nil
	})
}

// run stores the backup unless list has it, and reads it back.
func (u *upload) run(ctx context.Context, list []stored, sourceID string, report volumerpc.Report) (volumerpc.Result, error) {
	var id string
	tags := []string{"shoal", "volume=" + u.volume, "source=" + sourceID, "taken=" + u.taken.Format(time.RFC3339Nano)}
	for _, s := range list {
		if !slices.ContainsFunc(tags, func(tag string) bool { return !slices.Contains(s.Tags, tag) }) {
			id = s.ID
		}
	}
	if id == "" {
		tags = append(tags, fmt.Sprint("bytes=", u.size.Apparent), fmt.Sprint("allocated=", max(u.size.Apparent-u.holes, 1)))
		progress := pass{source: sourceScan{usage: u.size}, report: report}
		var err error
		if id, err = u.store(ctx, append(tags, u.tags...), progress.reportBytes); err != nil {
			return volumerpc.Result{}, u.repo.discard(ctx, id, err)
		}
	}
	isLarge := u.size.Apparent > maxReadBackBytes
	if isLarge && u.isScheduled {
		return volumerpc.Result{BackupID: id[:min(shortID, len(id))], Check: volumespec.CheckUploaded}, nil
	}
	if u.isLive {
		return u.repo.judge(ctx, id, u.repo.readAll(ctx, id, nil))
	}
	if isLarge || !u.hasRoom() {
		return u.repo.judge(ctx, id, u.stream(ctx, id))
	}
	return u.repo.judge(ctx, id, u.restore(ctx, id))
}

// requestTags returns the tags that say where a backup comes from.
func requestTags(r volumerpc.BackupRequest) []string {
	tags := originTags(r.Origin)
	if r.SetSize > 1 {
		tags = append(tags, fmt.Sprint("set-size=", r.SetSize))
	}
	if r.Live {
		tags = append(tags, "live=true")
	}
	if r.DataID != "" {
		tags = append(tags, "data="+r.DataID)
	}
	return tags
}

// store backs up the directory from its parent, because "." would lose the owner of the root.
// It returns the ID of the snapshot if there is one, also with an error.
func (u *upload) store(ctx context.Context, tags []string, progress func(int64)) (id string, _ error) {
	out := backupOutput(&id, progress)
	// --force reads every file: a refreshed snapshot can differ with the same size and mtime.
	c, err := u.repo.command(ctx, out, "backup", "--json", "--force", "--host", "shoal-"+u.volume,
		"--time", u.taken.Format(time.DateTime), "--tag", strings.Join(tags, ","), "--", filepath.Base(u.dir))
	if err != nil {
		return "", err
	}
	cleanup, err := enterAs(c, filepath.Dir(u.dir), u.volume)
	if err != nil {
		return "", err
	}
	defer cleanup()
	if u.isLive {
		err = runLive(c)
	} else {
		err = c.run()
	}
	if err = u.repo.classify(err); err == nil && id == "" {
		err = apierr.Failed("restic backup reported no snapshot")
	}
	return id, err
}

// enterAs runs c in dir, and has it take /proc/self/fd/3/NAME for the path of dir. restic
// forget applies a policy to each group of host and path, so the path must be the same for
// all backups of a volume, on every node. Go programs use $PWD if it leads to their directory.
func enterAs(c *command, dir, name string) (cleanup func(), _ error) {
	links, err := os.MkdirTemp("", "shoal-backup-")
	if err != nil {
		return nil, err
	}
	f, err := os.Open(links)
	cleanup = func() {
		f.Close()
		_ = os.RemoveAll(links) // it holds only the link
	}
	if err = cmp.Or(err, os.Symlink(dir, filepath.Join(links, name))); err != nil {
		cleanup()
		return nil, err
	}
	c.Dir, c.ExtraFiles, c.Env = dir, []*os.File{f}, append(c.Env, "PWD=/proc/self/fd/3/"+name)
	return cleanup, nil
}

func (u *upload) hasRoom() bool {
	const blocksPerFile = 2 // for its last block and its directory
	s, err := space(u.dir)
	return err == nil && u.size.Apparent+u.files.files*blocksPerFile*blockBytes < s.Free-s.Margin()
}

// restore reads all data of a backup with a request for each pack of up to 16 MiB. That is needed because restic
// trusts its index for the data that earlier backups have stored, and succeeds even if that is damaged or missing.
func (u *upload) restore(ctx context.Context, id string) error {
	dir := filepath.Join(filepath.Dir(u.dir), partialDir)
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	// The lock keeps restic prune from moving the data meanwhile.
	err := u.repo.run(ctx, nil, append(restoreArgs(ctx, dir), id)...)
	return errors.Join(err, os.RemoveAll(dir))
}

// stream is restore without the need for space, but with a request for each file.
func (u *upload) stream(ctx context.Context, id string) error {
	// The count is needed because restic dump ends without an error at an unreadable directory.
	var got fileCount
	err := u.repo.eachFile(ctx, id, true, func(_ string, size int64, content io.Reader) error {
		got = fileCount{got.files + 1, got.bytes + size}
		_, err := io.Copy(io.Discard, content)
		return err
	})
	if err == nil && got != u.files {
		return errors.New("restic has left out some of its files")
	}
	return err
}

func (u *upload) warnings(list []stored) string {
	var warnings []string
	if u.filled > maxFilledBytes {
		warnings = append(warnings, "warning: a restore needs "+units.BytesSize(float64(u.filled))+
			" more than the volume uses, because it fills the holes of small or numerous sparse files")
	}
	if i := slices.IndexFunc(list, func(s stored) bool { return s.unreadable }); i >= 0 {
		warnings = append(warnings, fmt.Sprintf(`warning: backup %.8s is unreadable, see "restic check"`, list[i].ID))
	}
	return strings.Join(warnings, "; ")
}

// backupOutput reads the JSON lines of restic backup, and sets id.
func backupOutput(id *string, progress func(int64)) io.Writer {
	return &lines{each: func(line []byte) {
		var message struct {
			Done      int64  `json:"bytes_done"`
			Processed int64  `json:"total_bytes_processed"`
			ID        string `json:"snapshot_id"`
		}
		if start := bytes.IndexByte(line, '{'); start >= 0 && json.Unmarshal(line[start:], &message) == nil {
			*id = cmp.Or(message.ID, *id)
			progress(max(message.Done, message.Processed))
		}
	}}
}
