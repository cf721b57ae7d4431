//go:build docker

package upgrade

import (
	"path/filepath"
	"slices"
	"strings"

	"shoal/integration/harness"
)

// checkDryRun has the release store an object for each list of the dry run, beside similar ones that are not affected.
// It removes them again, because some would be problems after the upgrade.
func (u *teamUpgrade) checkDryRun() {
	const create = "service create -d --no-resolve-image --replicas 0 --name %s %s " + harness.Image
	u.runReleased(create, "open-db", "-p 5432:5432")
	u.runReleased(create, "watcher", "--mount type=bind,src=/run/docker.sock,dst=/docker.sock,ro")
	u.runReleased(create, "intranet", "--route wiki.internal:8080,tls=off")
	u.runReleased(create, "vpn", "--cap-add NET_ADMIN --network routed_default")
	u.runReleased("network create -d macvlan --scope swarm --subnet 192.0.2.0/24 lan")
	u.runReleased("token create --role viewer wall")
	u.runReleased("token create --role deployer --stack shop --grant engine builder")
	u.runReleased("certificate --irrevocable laptop %s", filepath.Join(u.admin.Dir, "laptop"))
	scoped := strings.Fields(u.runReleased("token ls --filter role=deployer --format {{.Name}}"))
	scoped = slices.DeleteFunc(scoped, func(name string) bool { return name == "builder" })
	slices.Sort(scoped)

	out := u.admin.Expect(u.t, "shoal cluster upgrade --dry-run", 1, "has no SSH destination")
	notes := strings.Split(out, "\n- ")
	for topic, want := range map[string]string{
		"port.exposed":      "open-db",
		"docker.sock:ro":    "watcher",
		"private name":      "wiki.internal",
		"must masquerade":   "vpn",
		"macvlan":           "lan",
		"Viewers see":       "wall",
		"image:NAME":        strings.Join(scoped, ", "),
		"--irrevocable":     "laptop",
		"7947/udp":          "all nodes",
		"route.unprotected": "",
		"Traefik mode":      "",
		"undecrypted file":  "",
	} {
		if got := affectedBy(notes, topic); got != want {
			u.t.Errorf("the note on %q affects %q, want %q:\n%s", topic, got, want, out)
		}
	}

	u.runReleased("service rm open-db watcher intranet vpn")
	u.runReleased("network rm lan")
}

// affectedBy returns the list of the note on a topic, or "" if no such note is printed.
func affectedBy(notes []string, topic string) string {
	for _, note := range notes {
		note = strings.Join(strings.Fields(note), " ")
		if !strings.Contains(note, topic) {
			continue
		}
		_, list, hasList := strings.Cut(note, "This affects ")
		if !hasList {
			return "(unknown)"
		}
		list, _, _ = strings.Cut(list+" ", ". ")
		return list
	}
	return ""
}
