//go:build docker

package volume

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// The scenarios of this file deploy files that ask for no protection.

// prepareDefaults gives each host its own /srv, one directory that all have as a network file system, and images:
// store:1 is a database, and site:1 and site:2 keep their code in a VOLUME.
func prepareDefaults(t *testing.T, s *harness.Site) {
	t.Helper()
	export := t.TempDir()
	const script = `mkdir -p %s/srv && mount --bind %[1]s/srv /srv && mkdir -p /srv/nfs /srv/image && bindfs -o subtype=nfs %s /srv/nfs && cd /srv/image
build() { printf "FROM %s\n$2" | DOCKER_BUILDKIT=0 docker -H unix://%s build -q -t $1 -f - .; }
build store:1 'VOLUME /data\nEXPOSE 6379'
for version in 1 2; do echo version $version >code && touch -d 202$version-01-01 code && build site:$version 'COPY code /site/\nVOLUME /site'; done`
	for _, h := range s.Hosts() {
		harness.OnHost(t, h, script, h.Dir, export, harness.Image, h.DockerSocket())
	}
	harness.OnHost(t, s.Host(1), "echo shared >/srv/nfs/file")
}

// defaultStack is a stack whose user works in a directory of h1, where none of its tasks run.
type defaultStack struct {
	*harness.Site
	name string
}

// deploy writes services, which get a short monitor period, and checks the exit code and the output.
func (d defaultStack) deploy(t *testing.T, dir, services string, code int, want ...string) {
	t.Helper()
	const defaults = "x-deploy: &deploy {update_config: {monitor: 1s}, placement: {constraints: [node.hostname != h1]}}\nservices:\n"
	_, err := d.Host(1).RunInput(t.Context(), defaults+services, "install", "-D", "/dev/stdin", dir+"/compose.yaml")
	harness.Must(t, err)
	harness.User{Host: d.Host(1), Dir: dir}.Expect(t, "shoal deploy -q --resolve-image never "+d.name, code, want...)
}

func (d defaultStack) shoal(t *testing.T, line string, code int, want ...string) string {
	t.Helper()
	return harness.User{Host: d.Host(1), Dir: "/"}.Expect(t, "shoal "+line, code, want...)
}

func (d defaultStack) write(t *testing.T, service, file string) {
	t.Helper()
	d.shoal(t, fmt.Sprintf("cp %s %s_%s:%s", writeTo(t, t.TempDir(), "file", "written by "+d.name), d.name, service, file), 0)
}

func (d defaultStack) read(t *testing.T, service, file string) {
	t.Helper()
	d.shoal(t, fmt.Sprintf("exec %s_%s cat %s", d.name, service, file), 0, "written by "+d.name)
}

// hostsOf returns the hosts on which a service runs.
func (d defaultStack) hostsOf(t *testing.T, service string) (hosts []*lab.Host) {
	t.Helper()
	for _, h := range d.Hosts() {
		ids, err := d.Running(t, d.name+"_"+service, h)
		harness.Must(t, err)
		if len(ids) > 0 {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

func withoutVolumesKey(t *testing.T, s *harness.Site) {
	d := defaultStack{s, "bare"}
	const file = "  db: {image: 'store:1', environment: [VERSION=%d], deploy: *deploy%s}\n"
	d.deploy(t, "/srv/bare", fmt.Sprintf(file, 1, ""), 0)
	d.write(t, "db", "/data/row")
	d.deploy(t, "/srv/bare", fmt.Sprintf(file, 2, ""), 0) // at once, so that only the old task's last report has the data
	d.read(t, "db", "/data/row")
	d.shoal(t, "service scale bare_db=2", 1, "second replica of Redis")
	d.shoal(t, "volume snapshot create bare_db-1-data one", 0)
	d.shoal(t, "stack rm bare", 0)
	d.deploy(t, "/srv/bare", fmt.Sprintf(file, 3, ""), 0)
	d.read(t, "db", "/data/row")

	const named = ", volumes: ['%s:/data']"
	d.deploy(t, "/srv/bare", fmt.Sprintf(file+"volumes: {data: {}}", 3, fmt.Sprintf(named, "data")), 0)
	d.read(t, "db", "/data/row")
	renamed := fmt.Sprintf(file+"volumes: {rows: {}}", 3, fmt.Sprintf(named, "rows"))
	const clone = "volume create --label com.docker.stack.namespace=bare --from bare_data bare_rows"
	d.deploy(t, "/srv/bare", renamed, 1, clone)
	d.shoal(t, clone, 0)
	d.deploy(t, "/srv/bare", renamed, 0)
	d.read(t, "db", "/data/row")
	d.shoal(t, "stack rm bare", 0)

	d.name = "twins"
	const twins = "  db: {image: 'store:1', volumes: ['data:/data'], deploy: {replicas: 2, restart_policy: {delay: 200ms}}}\nvolumes: {data: {}}"
	d.deploy(t, "/srv/twins", twins, 1, "two Redis servers would corrupt the files")
	d.shoal(t, "stack rm twins", 0)
}

func newDatabaseWithReplicas(t *testing.T, s *harness.Site) {
	const file = "  db: {image: 'store:1', deploy: {replicas: 2, update_config: {monitor: 1s}, restart_policy: {delay: 200ms}}, %s}"
	for name, test := range map[string]struct {
		keys, refusal string
		code          int
	}{
		"pair":   {"", "a second replica of Redis would have separate data at /data", 1},
		"ondisk": {"volumes: ['/srv/ondisk-data:/data']", "x-claim: {per: replica}", 1},
		"caches": {"labels: [shoal.volume.on-node-loss=empty]", "", 0},
	} {
		d := defaultStack{s, name}
		d.deploy(t, "/srv/"+name, fmt.Sprintf(file, test.keys), test.code, test.refusal)
		d.shoal(t, "stack rm "+name, 0)
	}
}

func projectDirectory(t *testing.T, s *harness.Site) {
	shop := defaultStack{s, "shop"}
	staging := defaultStack{s, "staging"}
	const file = "  db: {image: 'store:1', volumes: ['./data:/data'], environment: [VERSION=%d], deploy: *deploy}\n"
	shop.deploy(t, "/srv/first/shop", fmt.Sprintf(file, 1), 0)
	shop.write(t, "db", "/data/row")
	shop.deploy(t, "/srv/second/shop", fmt.Sprintf(file, 2), 0)
	shop.read(t, "db", "/data/row")
	staging.deploy(t, "/srv/first/shop", fmt.Sprintf(file, 1), 0)
	staging.write(t, "db", "/data/row")
	shop.read(t, "db", "/data/row")

	node := shop.hostsOf(t, "db")[0]
	volume := shop.shoal(t, "volume ls | grep -o '^srv-first-shop-data-[0-9a-f]*'", 0)
	shop.shoal(t, "volume move "+strings.TrimSpace(volume)+" --to "+harness.Others(s.Hosts()[1:], node)[0].Name, 0)
	shop.shoal(t, "stack rm shop staging", 0)
	shop.deploy(t, "/srv/third/shop", fmt.Sprintf(file, 2), 0)
	shop.read(t, "db", "/data/row")
	harness.Contains(t, harness.OnHost(t, node, "cat /srv/first/shop/data/row"), "written by shop")
	shop.shoal(t, "stack rm shop", 0)
}

func codeInAVolume(t *testing.T, s *harness.Site) {
	d := defaultStack{s, "code"}
	d.deploy(t, "/srv/code", "  web: {image: 'site:1', deploy: *deploy}", 0)
	d.write(t, "web", "/site/upload")
	d.deploy(t, "/srv/code", "  web: {image: 'site:2', deploy: *deploy}", 0)
	d.read(t, "web", "/site/upload")
	d.shoal(t, "exec code_web cat /site/code", 0, "version 2")
	d.shoal(t, "stack rm code", 0)
}

// goodCases deploys what only resembles a danger, and drains a node of it.
func goodCases(t *testing.T, s *harness.Site) {
	d := defaultStack{s, "good"}
	d.deploy(t, "/srv/good", `
  uploads: {image: "web:1", volumes: ["uploads:/uploads"], deploy: {<<: *deploy, replicas: 2}}
  app: {image: "site:1", volumes: ["site:/site"], deploy: *deploy}
  cron: {image: "site:1", command: [/bin/web, sleep, "3600"], volumes: ["site:/site"], deploy: *deploy}
  stateless: {image: "site:1", deploy: {replicas: 3, update_config: {monitor: 1s}}}
  collector: {image: "web:1", volumes: ["/var/log:/var/log"], deploy: {<<: *deploy, replicas: 2}}
  nfs: {image: "web:1", volumes: ["/srv/nfs:/nfs"], deploy: {<<: *deploy, replicas: 2}}
  spool: {image: "web:1", volumes: ["/srv/spool:/spool"], deploy: {<<: *deploy, replicas: 2}}
  media: {image: "web:1", volumes: ["/srv/media:/media"], deploy: *deploy}
  proxy: {image: "web:1", volumes: ["/srv/image:/conf"], deploy: {<<: *deploy, replicas: 2}}
  writer: {image: "web:1", volumes: ["./files:/files"], deploy: {<<: *deploy, replicas: 2}}
  reader: {image: "web:1", volumes: ["./files:/files:ro"], deploy: *deploy}
volumes: {uploads: {}, site: {}}`, 0)
	d.write(t, "uploads.1", "/uploads/file")
	d.write(t, "app", "/site/file")
	d.write(t, "writer.1", "/files/file")
	d.read(t, "writer.2", "/files/file")
	d.write(t, "media", "/media/file")
	harness.WaitFor(t, "the directories to be tracked", func() (string, bool) {
		out := d.shoal(t, "volume ls", 0)
		return out, strings.Contains(out, "srv-media-") && strings.Contains(out, "srv-good-files-")
	})
	other := defaultStack{s, "player"}
	other.deploy(t, "/srv/player", `  media: {image: "web:1", volumes: ["/srv/media:/media"], deploy: *deploy}`, 0)
	if hosts := d.hostsOf(t, "stateless"); len(hosts) != 3 {
		t.Errorf("the stateless service runs on %d hosts", len(hosts))
	}

	d.shoal(t, "node drain --with-data "+d.hostsOf(t, "media")[0].Name, 0)
	for service, replicas := range map[string]int{
		"uploads": 2, "app": 1, "cron": 1, "stateless": 3, "collector": 2, "nfs": 2, "spool": 2, "media": 1, "proxy": 2, "writer": 2, "reader": 1,
	} {
		s.Converged(t, s.Host(1), "good_"+service, replicas)
	}
	s.Converged(t, s.Host(1), "player_media", 1)
	d.read(t, "uploads.2", "/uploads/file")
	d.read(t, "reader", "/files/file")
	d.read(t, "cron", "/site/file")
	d.read(t, "media", "/media/file")
	d.shoal(t, "exec player_media cat /media/file", 0, "written by good")
	d.shoal(t, "exec good_nfs.2 cat /nfs/file", 0, "shared")
	listed := d.shoal(t, "volume ls", 0)
	for _, untracked := range []string{"good_stateless", "good_collector", "good_nfs", "good_spool"} {
		if strings.Contains(listed, untracked) {
			t.Errorf("service %s has a volume:\n%s", untracked, listed)
		}
	}
}
