package cli

import (
	"archive/tar"
	"bytes"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/api/volumespec"
	"shoal/cli/command"
)

// serveCanned writes the next response to a request. An int is an error status.
func (f *fakeServer) serveCanned(w http.ResponseWriter, r *http.Request, key string) {
	if r.Method != http.MethodGet {
		f.query = r.URL.Query()
	}
	next := f.canned[key][0]
	if len(f.canned[key]) > 1 {
		f.canned[key] = f.canned[key][1:]
	}
	if status, ok := next.(int); ok {
		refuse(w, status, http.StatusText(status))
		return
	}
	write(w, next)
}

func newVolumeCluster(t *testing.T) *fakeServer {
	t.Helper()
	now := time.Now()
	db := volumespec.Volume{
		ID: "dbid", Name: "db", Ref: "db", Phase: volumespec.Ready, Node: "host1", Class: "local", Claimed: true, Services: []string{"web"},
		Location: volumespec.Location{Size: 20 << 30}, Used: new(int64(3 << 20)), StandbyAt: now.Add(-time.Hour), StandbyNode: "host2",
	}
	claim := volumespec.ClaimStatus{
		ID: "claimid", Version: 7, Volumes: []volumespec.Volume{db},
		Name: "db", Class: "local", Access: volumespec.Many, Labels: map[string]string{"a": "1"}, Snapshots: &volumespec.Schedule{Every: time.Hour, Keep: 2},
	}
	fresh := volumespec.ClaimStatus{ID: "freshid", Name: "fresh", Class: "fast"}
	f := newCluster(t)
	f.canned = map[string][]any{
		"GET /shoal/v1/volumes": {[]volumespec.Volume{
			{ID: "oldid", Name: "old", Ref: "old@host2", Phase: volumespec.Ready, Node: "host2", IdleSince: now.Add(-200 * time.Hour)},
			{ID: "idleid", Name: "idle", Ref: "idle", Phase: volumespec.Ready, Services: []string{"job"}, IdleSince: now.Add(-time.Hour)},
			{ID: "spareid", Name: "spare", Ref: "spare", Phase: volumespec.Ready, Available: true},
			db,
		}},
		"GET /shoal/v1/volumes/db":          {db},
		"GET /shoal/v1/volume-claims":       {[]volumespec.ClaimStatus{claim, fresh}},
		"GET /shoal/v1/volume-claims/db":    {claim},
		"GET /shoal/v1/volume-claims/fresh": {fresh},
		"GET /shoal/v1/volume-classes":      {[]volumespec.Class{{Name: "fast", Driver: volumespec.XFS, Constraints: []string{"a==b"}}}},
		"GET /shoal/v1/volume-settings":     {volumespec.Settings{}},
		"GET /shoal/v1/volume-snapshots":    {[]volumespec.Snapshot{{Name: "b", Volume: "db"}, {Name: "a", Volume: "db"}}},
		"POST /shoal/v1/volume-backups":     {[]volumespec.Backup{{ID: "b1", Volume: "db"}, {ID: "b2", Volume: "other"}}},
		"GET /shoal/v1/volume-operations":   {[]volumespec.Operation{{ID: "o1", Done: true, Error: "no space"}, {ID: "o2", Step: "copying", Progress: volumespec.Progress{Bytes: 1, Total: 4}}}},
	}
	return f
}

func TestVolumeOutput(t *testing.T) {
	for line, want := range map[string]string{
		"ls -q":                                                 "db fresh idle old@host2 spare",
		"ls -q --orphans":                                       "old@host2",
		"ls -q --unused 7d":                                     "old@host2",
		"ls -q --unused 0":                                      "idle old@host2",
		"ls -q -f label=a=1":                                    "db",
		"ls -q -f node=host1 -f node=host2":                     "db old@host2",
		"ls -q -f phase=available":                              "spare",
		"ls -q -f service=job":                                  "idle",
		"ls -f name=fre --format {{.Phase}}":                    "unbound",
		"ls -f name=db --format {{.Size}}":                      "20GiB",
		"inspect db fresh --format {{.ID}}":                     "dbid freshid",
		"claim inspect db --format {{.ID}}":                     "claimid",
		"claim ls -q -f class=fast":                             "fresh",
		"class inspect fast -f {{.Driver}}":                     "xfs",
		"class ls -q":                                           "fast",
		"snapshot ls -q db":                                     "b a",
		"operation ls --format {{.State}}":                      "copying (25%) failed",
		"settings":                                              "on-node-loss: wait",
		"backups -q --repo /b --password-secret p -f volume=db": "b1",
	} {
		stdout, stderr, code := newVolumeCluster(t).run(t, strings.Fields("volume "+line)...)
		if got := strings.Join(strings.Fields(stdout), " "); code != 0 || got != want {
			t.Errorf("%s: exit %d, stderr %q, got %q, want %q", line, code, stderr, got, want)
		}
	}
	f := newVolumeCluster(t)
	if stdout, _, _ := f.run(t, "volume", "ls"); !strings.Contains(stdout, "host2 (1h0m") {
		t.Errorf("the standby's age is missing:\n%s", stdout)
	}
	if stdout, _, code := f.run(t, "volume", "inspect", "nosuch"); code != 1 || stdout != "[]\n" {
		t.Errorf("an unknown volume: exit %d, stdout %q", code, stdout)
	}
}

func TestVolumeRequests(t *testing.T) {
	const repo = `"URL":"/b","PasswordSecret":"p"`
	tests := []struct{ line, request, query, body string }{
		{"create new", "POST /volume-claims", "", `{"Name":"new"}`},
		{
			"create new --topology-required a=1,b=2 --topology-required a=2 --topology-preferred a=2", "POST /volume-claims", "",
			`{"Name":"new","Topology":{"Requisite":[{"a":"1","b":"2"},{"a":"2"}],"Preferred":[{"a":"2"}]}}`,
		},
		{
			"class create --driver csi --plugin p --secret s --fs-type xfs --mount-opt ro --snapshot-class n --fence detach c", "POST /volume-classes", "",
			`{"Name":"c","Driver":"csi","Plugin":"p","Fence":"detach","Secret":"s","FSType":"xfs","MountOptions":["ro"],"SnapshotClass":"n"}`,
		},
		{
			"register --class c --context k=v --topology a=1 old 42", "POST /volumes", "",
			`{"Name":"old","Path":"42","Class":"c","Disk":{"Context":{"k":"v"},"Topology":[{"a":"1"}]}}`,
		},
		{
			"create new --size 1G --access rwop --per replica --label a=b --standby-every 1s --quiesce-pre 'sync; sync'", "POST /volume-claims", "",
			`{"Name":"new","Labels":{"a":"b"},"Size":1073741824,"Access":"single-writer","Per":"replica","Standby":{"Every":1000000000},"Quiesce":{"Pre":["sh","-c","sync; sync"]}}`,
		},
		{
			"create new --backup-to offsite --backup-schedule @daily --backup-keep-weekly 4", "POST /volume-claims", "",
			`{"Name":"new","Backup":{"To":"offsite","Schedule":"@daily","KeepWeekly":4}}`,
		},
		{"create new --scope multi --sharing onewriter --group g", "POST /volume-claims", "", `{"Name":"new","Access":"one-writer","Group":"g"}`},
		{"create new --from db:s1 --node host2", "POST /volumes/db/clone", "", `{"Claim":{"Name":"new"},"Snapshot":"s1","Node":"host2"}`},
		{
			"update db --snapshot-keep 5 --sharing readonly", "POST /volume-claims/db", "full=true&version=7",
			`{"Name":"db","Labels":{"a":"1"},"Class":"local","Access":"read-only","Snapshots":{"Every":3600000000000,"Keep":5}}`,
		},
		{"update db --snapshot-every 0 --label-rm a", "POST /volume-claims/db", "full=true&version=7", `{"Name":"db","Class":"local","Access":"many"}`},
		{"rm db", "DELETE /volumes/db", "", ""},
		{"rm --purge db", "DELETE /volumes/db", "purge=true", ""},
		{"resize db 2M", "POST /volumes/db/resize", "", `{"Size":2097152}`},
		{"rebind db --node-off", "POST /volumes/db/rebind", "", `{"NodeOff":true}`},
		{"rebind db --to other.2", "POST /volumes/db/rebind", "", `{"To":"other.2"}`},
		{"undelete db --as old", "POST /volumes/db/undelete", "", `{"As":"old"}`},
		{"register pics /srv/pics --node self", "POST /volumes", "", `{"Name":"pics","Path":"/srv/pics","Node":"node1xxxxxxxxxxxxxxxxxxxxx"}`},
		{"move db --to host2", "POST /volumes/db/move", "", `{"Node":"host2"}`},
		{"promote db", "POST /volumes/db/promote", "", `{}`},
		{"backup db --repo /b --password-secret p", "POST /volumes/db/backup", "", `{` + repo + `}`},
		{"restore db --repo /b --password-secret p --from old", "POST /volumes/db/restore", "", `{"Repository":{` + repo + `},"From":"old"}`},
		{"snapshot create db s1 --with wal", "POST /volumes/db/snapshots", "", `{"Name":"s1","With":["wal"]}`},
		{"snapshot restore db s1", "POST /volumes/db/restore", "", `{"Snapshot":"s1"}`},
		{"snapshot rm db s1", "DELETE /volumes/db/snapshots/s1", "", ""},
		{"claim rm db", "DELETE /volume-claims/db", "", ""},
		{"class create nas -d nfs --server s --path /e -o hard", "POST /volume-classes", "", `{"Name":"nas","Driver":"nfs","Path":"/e","Server":"s","Options":{"hard":""}}`},
		{"class update fast --default --constraint-rm a==b", "POST /volume-classes/fast", "", `{"Name":"fast","Driver":"xfs","Default":true}`},
		{"class rm fast", "DELETE /volume-classes/fast", "", ""},
		{"operation cancel o1", "DELETE /volume-operations/o1", "", ""},
		{"settings --on-node-loss empty", "POST /volume-settings", "", `{"OnNodeLoss":"empty"}`},
	}
	for _, tt := range tests {
		t.Run(tt.line, func(t *testing.T) {
			f := newVolumeCluster(t)
			key := strings.Replace(tt.request, " ", " /shoal/v1", 1)
			f.canned[key] = []any{volumespec.Operation{Done: true}}
			args, err := command.SplitWords("volume " + tt.line)
			if err != nil {
				t.Fatal(err)
			}
			if _, stderr, code := f.run(t, args...); code != 0 {
				t.Fatalf("exit %d: %s", code, stderr)
			}
			got := []string{strings.Join(f.writes(), " "), f.query.Encode(), string(f.bodies[key])}
			if diff := cmp.Diff([]string{key, tt.query, tt.body}, got); diff != "" {
				t.Errorf("request (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDefaultRepository(t *testing.T) {
	stored := func(name string, claims ...string) (r volumespec.RepositoryStatus) {
		r.Name = name
		r.Claims = claims
		return r
	}
	one := []volumespec.RepositoryStatus{stored("near")}
	two := []volumespec.RepositoryStatus{stored("near", "fresh"), stored("offsite", "db")}
	for _, tt := range []struct {
		line         string
		repositories []volumespec.RepositoryStatus
		request      string
		want         string // in its body or, without a request, in the error
	}{
		{"volume backup db", one, "/volumes/db/backup", `"Name":"near"`},
		{"volume backup db", two, "/volumes/db/backup", `"Name":"offsite"`},
		{"volume backup dbid", two, "/volumes/dbid/backup", `"Name":"offsite"`},
		{"volume backup db --repo near", two, "/volumes/db/backup", `"Name":"near"`},
		{"volume verify db", one, "/volumes/db/verify", `"Name":"near"`},
		{"volume restore fresh", two, "/volumes/fresh/restore", `"Name":"near"`},
		{"volume restore copy --from db", two, "/volumes/copy/restore", `"Name":"offsite"`},
		{"volume backups", one, "/volume-backups", `"Name":"near"`},
		{"volume backups db", two, "/volume-backups", `"Name":"offsite"`},
		{"backup", one, "/volume-repositories/near/backup", "{}"},
		{"backup", two, "/volume-repositories/offsite/backup", "{}"},
		{"backup", nil, "", "shoal backup setup"},
		{"volume backups", two, "", "add --repo near or --repo offsite"},
		{"volume restore idle", two, "", "add --repo near or --repo offsite"},
		{"volume restore db", nil, "", "--repo is required"},
		{"volume restore db --credentials-secret keys", one, "", "--repo is required"},
	} {
		f := newVolumeCluster(t)
		f.canned["GET /shoal/v1/volume-repositories"] = []any{tt.repositories}
		f.canned["GET /shoal/v1/volumes/dbid"] = f.canned["GET /shoal/v1/volumes/db"]
		f.canned["POST /shoal/v1/volume-repositories/near/backup"] = []any{volumespec.Operation{Done: true}}
		key := "POST /shoal/v1" + tt.request
		if f.canned[key] == nil {
			f.canned[key] = []any{volumespec.Operation{Done: true}}
		}
		_, stderr, code := f.run(t, strings.Fields(tt.line)...)
		got := string(f.bodies[key])
		if tt.request == "" {
			got = stderr
		}
		if hasFailed := code != 0; hasFailed != (tt.request == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s with %d repositories: exit %d, stderr %q, got %q, want %q", tt.line, len(tt.repositories), code, stderr, got, tt.want)
		}
	}
}

func TestDownloadWritesOnlyTheWantedPath(t *testing.T) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range []string{"a/", "a/b/", "a/b/c", "a/bc", "a/b/../../../up"} {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755}); err != nil {
			t.Fatal(err)
		}
	}
	broken := bytes.Clone(archive.Bytes())
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	for wantError, response := range map[string][]byte{"": archive.Bytes(), "the transfer was interrupted": broken} {
		f, dir := newCluster(t), t.TempDir()
		f.streams = func(w http.ResponseWriter, _ *http.Request, path string) bool {
			isDownload := strings.HasSuffix(path, "/volumes/db/files/download")
			if isDownload {
				w.Write(response)
			}
			return isDownload
		}
		_, stderr, code := f.run(t, "volume", "snapshot", "restore", "db", "monday", "--path", "/a/b/", "--download", filepath.Join(dir, "new"))
		if (code == 0) != (wantError == "") || !strings.Contains(stderr, wantError) {
			t.Errorf("exit %d, stderr %q, want %q", code, stderr, wantError)
		}
		var names []string
		err := fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
			names = append(names, name)
			return err
		})
		if got := strings.Join(names, " "); err != nil || got != ". new new/b new/b/c" {
			t.Errorf("it has written %q, %v", got, err)
		}
	}
}

func TestVolumeOperationIsAwaited(t *testing.T) {
	started := volumespec.Operation{ID: "o1", Type: "move", Volumes: []string{"db"}, Step: "copying"}
	copying, done, failed := started, started, started
	copying.Progress = volumespec.Progress{Bytes: 57, Total: 100}
	done.Done, done.Result, done.Downtime = true, "moved db to host2", 1500*time.Millisecond
	failed.Done, failed.Error = true, "no space on host2"
	tests := []struct {
		name, flags    string
		polls          []any
		code           int
		stdout, stderr string
	}{
		{"leader change", "", []any{copying, http.StatusServiceUnavailable, done}, 0, "overall progress: 0 out of 1 operations\nmove of db: copying\ndb: 50%\n" +
			"overall progress: 1 out of 1 operations\nmove of db: done\nmoved db to host2 (downtime 1.5s)\n", ""},
		{"failure", "-q", []any{failed}, 1, "", "move of db failed: no space on host2"},
		{"forgotten", "-q", []any{http.StatusNotFound}, 1, "", "the result of move of db is unknown"},
		{"timeout", "-q --wait-timeout 10ms", []any{copying}, command.CodeTimeout, "", "continues in background"},
		{"detached", "-d", nil, 0, "o1\n", ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := newCluster(t)
			f.canned = map[string][]any{"POST /shoal/v1/volumes/db/move": {started}, "GET /shoal/v1/volume-operations/o1": tt.polls}
			stdout, stderr, code := f.run(t, strings.Fields("volume move db --to host2 "+tt.flags)...)
			if code != tt.code || stdout != tt.stdout || !strings.Contains(stderr, tt.stderr) {
				t.Errorf("exit %d, stderr %q, stdout:\n%s", code, stderr, stdout)
			}
		})
	}
}

func TestRemovalOfARemovedStackPointsToItsPlainVolumes(t *testing.T) {
	f := newCluster(t)
	_, stderr, code := f.run(t, "stack", "rm", "--volumes", "nosuch")
	if code != 0 || !strings.Contains(stderr, "shoal volume ls --orphans") {
		t.Errorf("exit %d, stderr %q", code, stderr)
	}
}

func TestDrainWithData(t *testing.T) {
	const id = "node2xxxxxxxxxxxxxxxxxxxxx"
	moved := volumespec.Operation{Type: "move", Volumes: []string{"db"}, Done: true}
	failed := volumespec.Operation{Type: "move", Volumes: []string{"logs"}, Done: true, Error: "no space"}
	f := newCluster(t)
	f.canned = map[string][]any{"POST /shoal/v1/nodes/" + id + "/drain": {[]volumespec.Operation{moved, failed}, []volumespec.Operation{moved, {Type: "drain", Done: true}}}}
	stdout, stderr, code := f.run(t, "node", "drain", "--with-data", "host2")
	if code != 1 || !strings.HasSuffix(stdout, "move of db finished\n") || stderr != "move of logs failed: no space\n" {
		t.Errorf("with a failed move: exit %d, stderr %q, stdout:\n%s", code, stderr, stdout)
	}
	if stdout, stderr, code = f.run(t, "node", "drain", "--with-data", "host2"); code != 0 || !strings.HasSuffix(stdout, "\ndrain finished\nhost2\n") {
		t.Errorf("exit %d, stderr %q, stdout:\n%s", code, stderr, stdout)
	}
}

func TestNodeRemovalListsItsData(t *testing.T) {
	on := volumespec.Location{NodeID: "node2xxxxxxxxxxxxxxxxxxxxx", Driver: volumespec.Docker}
	f := newCluster(t)
	f.canned = map[string][]any{
		"GET /shoal/v1/volumes": {
			[]volumespec.Volume{
				{Ref: "ledger", Location: on, Services: []string{"job"}},
				{Ref: "db", StandbyNode: "host2", AwaitedNodes: []string{on.NodeID}},
				{Ref: "elsewhere"},
			},
			[]volumespec.Volume{{ID: "abcd", Name: "old", Replica: "2", Location: on, Phase: volumespec.Trashed, Message: "removed"}},
		},
		"GET /shoal/v1/volume-snapshots": {[]volumespec.Snapshot{{Name: "monday", Volume: "db", Node: "host2"}, {Name: "other", Node: "host1"}}},
	}
	want := `WARNING: only node host2 has this data, which is unavailable once the node is removed:
  volume ledger of service job
  the standby copy of volume db
  snapshot monday of volume db
  volume old.2 in the trash, ID abcd (removed)
WARNING: node host2 has not reported since the restore. It may have newer data of these volumes, or be writing ` +
		"to them on shared storage, so make sure that it is powered off: db\n"
	if stdout, stderr, code := f.run(t, "node", "rm", "--force", "host2"); code != 0 || stdout != "host2\n" || stderr != want {
		t.Errorf("exit %d, stdout %q, stderr:\n%s", code, stdout, stderr)
	}
}

func TestNodeRemovalListsItsImages(t *testing.T) {
	f := newCluster(t)
	f.canned = map[string][]any{"GET /shoal/v1/nodes/node2xxxxxxxxxxxxxxxxxxxxx/last-image-copies": {[]api.BuiltImage{
		{ID: "sha256:" + strings.Repeat("a", 64), Current: []string{"report"}, Earlier: []string{"web"}},
		{ID: "sha256:" + strings.Repeat("b", 64), Earlier: []string{"web", "worker"}},
	}}}
	want := `WARNING: without node host2, these built images are on no node that is reachable and not drained:
  aaaaaaaaaaaa, for new tasks of report
  bbbbbbbbbbbb, for a rollback of web, worker
To keep them, run 'docker save -o images.tar aaaaaaaaaaaa bbbbbbbbbbbb' on host2, and 'docker load -i images.tar' on another node.
`
	stdout, stderr, code := f.run(t, "node", "rm", "--force", "host2")
	if code != 0 || stdout != "host2\n" || stderr != want {
		t.Errorf("exit %d, stdout %q, stderr:\n%s", code, stdout, stderr)
	}
}

func TestClusterMountIsSent(t *testing.T) {
	f := newCluster(t)
	if _, stderr, code := f.run(t, strings.Fields("service create -d --no-resolve-image --mount type=cluster,src=group:db,dst=/data nginx")...); code != 0 {
		t.Fatal(stderr)
	}
	var spec swarm.ServiceSpec
	f.body(t, "POST /services/create", &spec)
	if m := spec.TaskTemplate.ContainerSpec.Mounts; len(m) != 1 || m[0].Type != mount.TypeCluster || m[0].Source != "group:db" {
		t.Errorf("mounts: %+v", m)
	}
}

func TestDrainWarnsAboutVolumesThatStay(t *testing.T) {
	volume := func(name, node, slot string) volumespec.Volume {
		return volumespec.Volume{
			Ref: name, Node: node, Slots: []string{slot}, Services: []string{"db"},
			Location: volumespec.Location{NodeID: "id-" + node, Storage: volumespec.Storage{Driver: volumespec.Docker}},
		}
	}
	f := newCluster(t)
	f.canned = map[string][]any{"GET /shoal/v1/volumes": {[]volumespec.Volume{
		volume("data", "host2", "db.1"), volume("elsewhere", "host1", "db.2"), volume("global", "host2", "agent.id-host2"),
	}}}
	_, stderr, code := f.run(t, "node", "drain", "host2")
	if code != 0 || strings.Count(stderr, "WARNING") != 1 || !strings.Contains(stderr, "shoal volume move data") {
		t.Errorf("exit %d, stderr %q", code, stderr)
	}
}

func TestDiskOutput(t *testing.T) {
	disk := volumespec.DiskStatus{
		Handle: "1", Volume: "db", Phase: volumespec.Ready,
		Attachments: []volumespec.AttachmentStatus{{Node: "host1", State: volumespec.Mounted}},
	}
	class := volumespec.Class{Name: "cloud", Driver: volumespec.CSI, Plugin: "hcloud", Fence: volumespec.FenceDetach}
	f := newCluster(t)
	f.canned = map[string][]any{
		"GET /shoal/v1/volume-classes":             {[]volumespec.Class{class}},
		"GET /shoal/v1/volume-classes/cloud/disks": {[]volumespec.DiskStatus{{Handle: "2"}, disk}},
		"GET /shoal/v1/volumes":                    {[]volumespec.Volume{{ID: "id1", Name: "db", Phase: volumespec.Trashed, Disk: &disk}}},
		"DELETE /shoal/v1/volumes/db":              {struct{}{}},
	}
	for line, want := range map[string]string{
		"class ls":          "cloud csi hcloud keep false detach",
		"class disks cloud": "1 db ready host1 (mounted) 2 unknown",
		"rm db":             "'shoal volume rm --purge id1'",
	} {
		stdout, stderr, code := f.run(t, strings.Fields("volume "+line)...)
		if got := strings.Join(strings.Fields(stdout+stderr), " "); code != 0 || !strings.Contains(got, want) {
			t.Errorf("%s: exit %d, got %q, want %q", line, code, got, want)
		}
	}
}

func TestCSIFlag(t *testing.T) {
	f := newCluster(t)
	_, stderr, code := f.run(t, strings.Fields("service create -d --no-resolve-image --mode global --csi hcloud:controller,node image")...)
	body := string(f.bodies["POST /services/create"])
	if code != 0 || !strings.Contains(body, `"CSI":{"Name":"hcloud","Roles":["controller","node"]}`) {
		t.Errorf("exit %d, stderr %q, request %s", code, stderr, body)
	}
}
