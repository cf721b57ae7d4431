//go:build docker

package stored

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

var recorded = flag.String("record", "", "the release whose fixture is written to testdata")

// recorder runs the program of a release on a manager and a worker.
type recorder struct {
	*harness.Site
	Release
	t               *testing.T
	program         string
	manager, worker *lab.Host
	dir             string // becomes the archive
	facts           Facts
	requestsEndedAt time.Time
}

// TestRecord records a fixture. Without -record it records the last release and discards the result, so that the recorder keeps working.
func TestRecord(t *testing.T) {
	tiertest.FullOnly(t)
	releases := Releases()
	release := releases[len(releases)-1]
	archive := filepath.Join(t.TempDir(), "fixture.tar.zst")
	if *recorded != "" {
		i := slices.IndexFunc(releases, func(r Release) bool { return r.Version == *recorded })
		if i < 0 {
			t.Fatalf("add %s to Releases in stored.go", *recorded)
		}
		release = releases[i]
		archive = filepath.Join("testdata", release.Version+".tar.zst")
	}
	r := newRecorder(t, release)
	r.populate()
	r.takeSnapshot()
	r.writeLog()
	r.saveResponses()
	r.stop()
	r.collect()
	r.checkPrivacy()
	if !t.Failed() {
		r.pack(archive)
	}
}

func newRecorder(t *testing.T, release Release) *recorder {
	r := &recorder{t: t, Release: release, dir: t.TempDir(), program: filepath.Join(t.TempDir(), "shoal")}
	// The copy keeps the path of the checkout out of the data.
	harness.Must(t, os.WriteFile(r.program, readFile(t, tiertest.Prebuilt(t, "bin/releases/"+release.Version+"/shoal")), 0o755))
	engine := "installed"
	if release.Level >= levelTeams {
		engine = "newest" // for the CSI driver
	}
	r.Site = harness.NewSiteOf(t, lab.Config{Hosts: 2, Shoal: r.program, DefaultEncryption: true, PerHost: []lab.HostConfig{{Engine: engine}}})
	r.manager = r.Host(1)
	r.worker = r.Host(2)
	for _, name := range []string{"expected/api", "repository"} {
		harness.Must(t, os.MkdirAll(filepath.Join(r.dir, name), 0o755))
	}
	for _, h := range r.Hosts() {
		harness.OnHost(t, h, "mount --bind %s/repository %s", r.dir, repositoryPath)
		harness.OnHost(t, h, "[ ! -d /sys/class/dmi ] || mount -t tmpfs none /sys/class/dmi") // node.json would have this machine's UUID
	}
	harness.Must(t, r.FormShoal(t.Context(), 1))
	r.AwaitReady(t, r.manager, 2)
	return r
}

// try runs a script on the manager, in the directory of the archive, with the release as the command shoal.
func (r *recorder) try(script string) (string, error) {
	prelude := fmt.Sprintf("cd %q; PATH=%q:$PATH; export SHOAL_HOST=unix://%s\n", r.dir, filepath.Dir(r.program), r.manager.ShoalSocket())
	out, err := r.manager.Run(r.t.Context(), "timeout", "3m", "sh", "-ec", prelude+script)
	return strings.TrimSpace(out), err
}

// run continues after a failure, so that one recording shows all commands that a release does not take.
func (r *recorder) run(format string, args ...any) string {
	r.t.Helper()
	out, err := r.try(fmt.Sprintf(format, args...))
	if err != nil {
		r.t.Errorf("%v\n%s", err, out)
	}
	return out
}

// await repeats a script until its output contains want.
func (r *recorder) await(script, want string) {
	r.t.Helper()
	harness.WaitFor(r.t, fmt.Sprintf("%q from %s", want, script), func() (string, bool) {
		out, err := r.try("sleep 1; " + script)
		return fmt.Sprint(out, err), strings.Contains(out, want)
	})
}

// takeSnapshot restores a backup in place, which is how a user makes a small cluster write a snapshot.
func (r *recorder) takeSnapshot() {
	r.run("shoal backup --show-key >backup.key; shoal backup backup; shoal restore --key-file backup.key backup")
	r.AwaitReady(r.t, r.manager, 2)
}

// writeLog puts and deletes objects after the snapshot.
func (r *recorder) writeLog() {
	r.run("printf later | shoal config create later -; shoal config rm obsolete; shoal service update -d --label-add after=snapshot web")
	if r.Level >= LevelHistory {
		r.await("shoal problems -o json", "access.unconfirmed")
		r.run("shoal token confirm --force")
		r.await("shoal problems -o json | grep -q access.unconfirmed || echo ended", "ended")
	}
	r.Converged(r.t, r.manager, "web", 2)
}

// saveResponse stores what the release responds to a GET request.
func (r *recorder) saveResponse(name, path string) {
	r.t.Helper()
	r.run("curl -fsS --unix-socket %s -o expected/%s 'http://shoal%s'", r.manager.ShoalSocket(), name, path)
}

func (r *recorder) saveResponses() {
	for _, response := range Responses() {
		if r.Level >= response.Level {
			r.saveResponse(response.File(), response.Path)
		}
	}
	info, err := r.API[r.manager].SwarmInspect(r.t.Context())
	harness.Must(r.t, err)
	r.facts.ClusterID = info.ID
	r.facts.Nodes = map[string]Node{Manager: {ID: r.NodeID(r.t, r.manager)}, Worker: {ID: r.NodeID(r.t, r.worker)}}
}

// stop ends the manager first, so that its state has a running worker.
func (r *recorder) stop() {
	for _, h := range r.Hosts() {
		harness.Must(r.t, h.Daemon().Stop(r.t.Context()))
	}
	r.facts.StoppedAt = time.Now().UTC()
}

func (r *recorder) write(name string, data []byte) {
	harness.Must(r.t, os.WriteFile(filepath.Join(r.dir, name), data, 0o644))
}

// collect copies the hosts' files, and decrypts the expected content.
func (r *recorder) collect() {
	t := r.t
	const copyFiles = "rsync -a --no-specials --exclude 'program-*' --exclude '*.pid' %s/ %s"
	for name, h := range map[string]*lab.Host{Manager: r.manager, Worker: r.worker} {
		r.run(copyFiles, h.StateDir(), name)
		node, assignments := decryptNode(t, filepath.Join(r.dir, name), r.facts.ClusterID, r.facts.Nodes[name].ID)
		r.facts.Nodes[name] = node
		r.write("expected/"+name+"-assignments.json", assignments)
	}
	if r.Level >= LevelVolumes {
		r.run(copyFiles, harness.EngineDocker(t, r.worker, "info", "-f", "{{.DockerRootDir}}")+"/shoal-volumes", "volumes")
	}
	r.write("expected/backup.jsonl", decryptBackup(t, readFile(t, r.dir, "backup"), string(readFile(t, r.dir, "backup.key"))))
	r.write("expected/snapshot.jsonl", decryptSnapshot(t, r.manager.StateDir()))
	r.write("expected/log.jsonl", decryptLog(t, r.manager.StateDir())) // not of the copy, because opening a log changes it
	facts, err := json.MarshalIndent(r.facts, "", "\t")
	harness.Must(t, err)
	r.write("expected/facts.json", facts)
}

// checkPrivacy looks for the names of this machine.
func (r *recorder) checkPrivacy() {
	t := r.t
	checkout, err := filepath.Abs("../..")
	harness.Must(t, err)
	home, err := os.UserHomeDir()
	harness.Must(t, err)
	hostname, err := os.Hostname()
	harness.Must(t, err)
	harness.Must(t, filepath.WalkDir(r.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content := readFile(t, path)
		for _, private := range []string{checkout, `"` + home + "/", `"` + hostname + `"`, "@" + hostname + `"`} {
			if bytes.Contains(content, []byte(private)) {
				t.Errorf("%s contains %s", path, private)
			}
		}
		return nil
	}))
}

func (r *recorder) pack(archive string) {
	tar := exec.CommandContext(r.t.Context(), "tar", "-c", "-f", archive, "-I", "zstd -19", "-C", r.dir,
		"--format=posix", "--pax-option=delete=atime,delete=ctime", "--sort=name", "--numeric-owner", "--hard-dereference", ".")
	if out, err := tar.CombinedOutput(); err != nil {
		r.t.Fatalf("%v\n%s", err, out)
	}
}
