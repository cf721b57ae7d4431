//go:build docker

package volume

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"golang.org/x/sync/errgroup"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/test/tiertest"
)

const restic = "RESTIC_PASSWORD=secret restic --no-cache -q -r . "

// newRepository returns an initialized directory.
func (n *node) newRepository() volumerpc.Repository {
	r := volumerpc.Repository{URL: n.t.TempDir(), Password: "secret"}
	n.sh(r.URL, restic+"init")
	return r
}

// request returns the request to back up a new location that a script has filled, and its data.
func (n *node) request(r volumerpc.Repository, name, script string) (volumerpc.BackupRequest, string) {
	from, data := n.active(directory)
	n.sh(data, script)
	return volumerpc.BackupRequest{From: from, Repository: r, Volume: name}, data
}

func (n *node) backUp(r volumerpc.BackupRequest) volumerpc.Result {
	n.t.Helper()
	result, err := n.Backup(n.ctx, r, nil)
	n.ok(err)
	return result
}

func TestDockerSparseBackup(t *testing.T) {
	tiertest.FullOnly(t)
	const script = populate + `
		truncate -s 100M dir/big; for i in $(seq 0 99); do echo $i | dd of=dir/big bs=1M seek=$i conv=notrunc status=none; done
		ln dir/big link; chown 5:6 link; chmod 4750 link; python3 -c 'import os; os.setxattr("link", "user.a", b"\0\1")'
		truncate -s 1M '[a]*\?' "$(printf 'b\377\n"c')"; echo dense >'ax\y'; head -c 1M /dev/urandom >dense; touch -d 2021-01-01 dir`
	const extra = `python3 -c 'import os; print(os.getxattr("link", "user.a"))'; stat -c %y dir`
	n := newNode(t)
	repo := n.newRepository()
	r, data := n.request(repo, "db", script)
	current := n.backUp(r).BackupID
	n.sh(data+"/..", strings.Replace(restic, "-r .", "-r "+repo.URL, 1)+"backup --host shoal --tag shoal,volume=released,bytes=116391936 data")
	list, err := n.ListBackups(n.ctx, repo)
	n.ok(err)
	if len(list) != 2 || list[0].ID != current || *list[0].Allocated>>20 != 1 || *list[1].Allocated != 0 {
		t.Fatalf("backups %+v", list)
	}
	for _, b := range list {
		to := n.location(volumespec.Storage{Driver: volumespec.Directory, Path: n.tmpfs("4m")})
		_, err = n.RestoreBackup(n.ctx, volumerpc.RestoreRequest{To: to, Repository: repo, BackupID: b.ID}, nil)
		n.ok(err)
		n.same(data, n.data(to))
		n.want(n.data(to), extra, n.sh(data, extra))
	}
	small := n.location(volumespec.Storage{Driver: volumespec.Directory, Path: n.tmpfs("512k")})
	for _, b := range list {
		_, err = n.RestoreBackup(n.ctx, volumerpc.RestoreRequest{To: small, Repository: repo, BackupID: b.ID}, nil)
		n.fails(err, errdefs.IsFailedPrecondition, "not enough space")
	}
	r, _ = n.request(repo, "many", "seq 1000 | xargs truncate -s 60K")
	if note := n.backUp(r).Note; !strings.Contains(note, "a restore needs 58.59MiB more") {
		t.Errorf("note %q", note)
	}
}

func TestDockerFirstBackupsAtOnce(t *testing.T) {
	tiertest.FullOnly(t)
	repo := volumerpc.Repository{URL: t.TempDir() + "/new", Password: "secret"}
	var group errgroup.Group
	var n *node
	var r volumerpc.BackupRequest
	for i := range 2 {
		n = newNode(t)
		r, _ = n.request(repo, fmt.Sprint("v", i), "echo rows >f")
		agent, request := n.Agent, r
		group.Go(func() error {
			_, err := agent.Backup(t.Context(), request, nil)
			return err
		})
	}
	n.ok(group.Wait())
	n.want(repo.URL, "ls keys | wc -l; ls snapshots | wc -l", "1\n2")

	n.sh(repo.URL, "rm config")
	r.Init = true
	_, err := n.Backup(n.ctx, r, nil)
	n.fails(err, errdefs.IsFailedPrecondition, "no file config")

	n.ok(os.RemoveAll(repo.URL)) // as if it were not mounted
	r.Init = false
	_, err = n.Backup(n.ctx, r, nil)
	n.fails(err, errdefs.IsDataLoss, "has had backups")
	if exists(repo.URL) {
		t.Error("the refused backup created the directory")
	}
	r.Init = true
	n.backUp(r)
}

func TestDockerForgetWorksPerVolume(t *testing.T) {
	tiertest.FullOnly(t)
	n := newNode(t)
	repo := n.newRepository()
	var ids []string
	for _, name := range []string{"a", "b", "b"} {
		other := newNode(t)
		r, _ := other.request(repo, name, "echo rows >f")
		ids = append(ids, other.backUp(r).BackupID)
	}
	for _, group := range []string{"", "--group-by host", "--group-by paths"} {
		n.sh(repo.URL, restic+"forget --keep-last 1 "+group)
		n.want(repo.URL, "ls -tr snapshots | cut -c-8", ids[0]+"\n"+ids[2])
	}
}

func TestDockerDamagedRepository(t *testing.T) {
	tiertest.FullOnly(t)
	n := newNode(t)
	repo := n.newRepository()
	r, _ := n.request(repo, "db", "head -c 1M /dev/urandom >f")
	first := n.backUp(r).BackupID

	// The next backup refers to the same data, which restic does not read.
	const damage = "dd if=/dev/zero bs=8 seek=8 count=1 conv=notrunc status=none of="
	n.sh(repo.URL, damage+"$(find data -type f -size +500k)")
	_, err := n.Backup(n.ctx, r, nil)
	n.fails(err, errdefs.IsFailedPrecondition, "cannot be read back")
	n.want(repo.URL, "ls snapshots | cut -c-8", first)

	n.sh(repo.URL, damage+"$(find snapshots -type f)")
	list, err := n.ListBackups(n.ctx, repo)
	n.ok(err)
	if len(list) != 1 || list[0].ID != first || !list[0].Unreadable {
		t.Errorf("backups %+v, want %s as unreadable", list, first)
	}
	_, err = n.RestoreBackup(n.ctx, volumerpc.RestoreRequest{To: n.location(directory), Repository: repo, BackupID: first}, nil)
	n.fails(err, errdefs.IsFailedPrecondition, "unreadable")
}

func TestDockerWrongKeyIsNotAMissingRepository(t *testing.T) {
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>InvalidAccessKeyId</Code>",
			"<Message>The AWS Access Key Id you provided does not exist in our records.</Message></Error>")
	}))
	defer s3.Close()
	n := newNode(t)
	_, err := n.ListBackups(n.ctx, volumerpc.Repository{
		URL: "s3:" + s3.URL + "/bucket", Password: "secret", Env: []string{"AWS_ACCESS_KEY_ID=test-id", "AWS_SECRET_ACCESS_KEY=test-key"},
	})
	n.fails(err, errdefs.IsFailedPrecondition, "Access Key Id")
}
