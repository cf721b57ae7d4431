//go:build docker

package volume

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/test/tiertest"
)

// bucket is an S3 server that counts its requests.
type bucket struct {
	volumerpc.Repository
	requests, downloads atomic.Int32
	refusesDownloads    atomic.Bool
}

func newBucket(t *testing.T) *bucket {
	t.Helper()
	b := &bucket{}
	s3 := gofakes3.New(s3mem.New()).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.requests.Add(1)
		isDownload := r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/data/")
		if isDownload {
			b.downloads.Add(1)
		}
		if isDownload && b.refusesDownloads.Load() {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<Error><Code>AccessDenied</Code><Message>Cannot download file, download bandwidth cap exceeded.</Message></Error>")
			return
		}
		s3.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	b.Repository = volumerpc.Repository{
		URL: "s3:" + server.URL + "/bucket", Password: "secret", Env: []string{"AWS_ACCESS_KEY_ID=test-id", "AWS_SECRET_ACCESS_KEY=test-key"},
	}
	return b
}

func TestDockerUnchangedFilesNeedFewRequests(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	b := newBucket(t)
	r, _ := n.request(b.Repository, "site", "for i in $(seq 2000); do echo $i >$i; done")
	n.backUp(r)
	b.requests.Store(0)
	b.downloads.Store(0)
	result := n.backUp(r)
	t.Logf("%d requests, of which %d download data", b.requests.Load(), b.downloads.Load())
	if result.Check != volumespec.CheckReadBack || b.downloads.Load() == 0 || b.downloads.Load() > 30 {
		t.Errorf("%d downloads for %+v", b.downloads.Load(), result)
	}
}

// TestDockerRefusedDownloadIsNoDamage waits twice for restic's retries.
func TestDockerRefusedDownloadIsNoDamage(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	n := newNode(t)
	b := newBucket(t)
	b.refusesDownloads.Store(true)
	r, _ := n.request(b.Repository, "db", "echo rows >f")
	result := n.backUp(r)
	if result.Check != volumespec.CheckImpossible || !strings.Contains(result.Note, "cap exceeded") {
		t.Fatalf("got %+v", result)
	}
	verify := volumerpc.RestoreRequest{To: n.location(directory), Repository: b.Repository, BackupID: result.BackupID, Verify: true}
	_, err := n.RestoreBackup(n.ctx, verify, nil)
	n.fails(err, errdefs.IsFailedPrecondition, "cap exceeded")

	b.refusesDownloads.Store(false)
	_, err = n.RestoreBackup(n.ctx, verify, nil)
	n.ok(err)
	n.want(n.data(verify.To), "cat f", "rows")
}

func TestDockerMissingOrCorruptDataIsDamage(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	const pack = " $(find data -type f -size +500k)"
	for name, script := range map[string]string{
		"missing": "rm" + pack, "truncated": "truncate -s 1000" + pack, "corrupt": "shred -n 1" + pack, "not indexed": "rm index/*",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			repo := n.newRepository()
			r, _ := n.request(repo, "db", "head -c 1M /dev/urandom >f")
			verify := volumerpc.RestoreRequest{To: n.location(directory), Repository: repo, BackupID: n.backUp(r).BackupID, Verify: true}
			n.sh(repo.URL, script)
			_, err := n.RestoreBackup(n.ctx, verify, nil)
			n.fails(err, errdefs.IsDataLoss, "restic")
		})
	}
}

func TestDockerFullRepository(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	n := newNode(t)
	repo := volumerpc.Repository{URL: n.tmpfs("8m"), Password: "secret"}
	r, data := n.request(repo, "db", "head -c 5M /dev/urandom >f")
	old := n.backUp(r).BackupID
	n.sh(data, "head -c 5M /dev/urandom >f")
	_, err := n.Backup(n.ctx, r, nil)
	n.fails(err, errdefs.IsResourceExhausted, "the repository is full")

	n.ok(n.Forget(n.ctx, volumerpc.ForgetRequest{Repository: repo, BackupIDs: []string{old}, Prune: true, Full: true}))
	n.backUp(r)
}

func TestDockerPasswordWithAByteOrderMark(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	const file = "\ufeffa-password\r\n"
	n := newNode(t)
	current := volumerpc.Repository{URL: t.TempDir()}
	n.ok(current.SetPassword([]byte(file), "the file"))
	n.ok(n.OpenRepository(n.ctx, volumerpc.OpenRequest{Repository: current}))
	n.sh(current.URL, "restic --no-cache -r . -p <(printf '"+file+"') snapshots")

	released := current
	released.URL = t.TempDir()
	n.sh(released.URL, "RESTIC_PASSWORD='"+strings.TrimSpace(file)+"' restic --no-cache -r . init")
	_, err := n.ListBackups(n.ctx, released)
	n.ok(err)
}

// TestDockerEngineErrorsKeepTheirKind is what lets a backup of the cluster look for an image on the next node.
func TestDockerEngineErrorsKeepTheirKind(t *testing.T) {
	n := newNode(t)
	server := httptest.NewTLSServer(volumerpc.NewHandler(n.Agent))
	defer server.Close()
	remote := volumerpc.NewClient(server.Client().Transport, server.Listener.Addr().String())
	err := remote.StoreImage(n.ctx, volumerpc.ArchiveRequest{Image: "sha256:" + strings.Repeat("0", 64)})
	n.fails(err, errdefs.IsNotFound, "No such image")
}
