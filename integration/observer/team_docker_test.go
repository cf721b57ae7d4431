//go:build docker

package observer

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// asHolder begins a command that has only the token in a file, and reaches the first host on its cluster port.
func (j *journey) asHolder(file string) string {
	return fmt.Sprintf("SHOAL_TOKEN=$(cat %s) shoal -H tcp://%s ", file, harness.At(j.hosts[0].Addr, 2377))
}

func (j *journey) withCertificate() string {
	return "shoal --tlscacert desktop/ca.pem --tlscert desktop/cert.pem --tlskey desktop/key.pem -H tcp://" + harness.At(j.hosts[0].Addr, 2377) + " "
}

// addColleague gives a second admin a token, with which they create further credentials.
func (j *journey) addColleague(t *testing.T) {
	j.run(t, "ssh root@h1 ufw allow 2377/tcp; shoal token create -q --role admin colleague >colleague")
	j.run(t, j.asHolder("colleague")+"token create -q --role admin laptop >laptop")
	j.run(t, j.asHolder("colleague")+"token create -q --role deployer --stack shop pipeline >pipeline")
	j.run(t, j.asHolder("laptop")+"certificate --role admin desktop")
	j.run(t, j.withCertificate()+"stack ls", "shop")
}

// moveToGit has the colleague hand the running shop to a source. The variables are not in Git, and come from the stack.
func (j *journey) moveToGit(t *testing.T) {
	files, _ := j.try(t, "tar -cz --exclude '*.env' --exclude .gitignore shop | base64 -w0")
	j.repository.Push(t, "shop", "echo "+harness.Quoted(files)+" | base64 -d | tar -xz --no-same-owner")
	add := j.asHolder("colleague") + "git add --interval 5s --ca-file git.pem -c shop/compose.yaml --grant host:" + shopDomain + " shop " + j.gitURL + "/shop.git"
	j.run(t, "! "+add, "compose.yaml:", "--grant build")
	add += " --grant build"
	const readPassword = "shoal exec shop_web cat /run/secrets/db_password"
	password := strings.TrimSpace(j.run(t, readPassword))
	plan := j.run(t, add+" --dry-run", "stack shop: no changes")
	if strings.Contains(plan, password) || strings.Contains(plan, j.shop.client.adminPassword) {
		t.Error("the plan has a password")
	}
	j.run(t, add, "deployed commit")
	j.run(t, readPassword, password)
	j.run(t, `shoal exec shop_web sh -c 'echo $ADMIN_PASSWORD'`, j.shop.client.adminPassword)
	j.awaitPage(t, shopDomain, "/photos/")
	harness.Must(t, j.shop.check(t.Context(), j.hosts[0]))
}

// pushLine changes one line, which goes live without CI or a registry. The laptop only watches.
func (j *journey) pushLine(t *testing.T) {
	j.version++
	clients := j.shop.startTraffic(t, j.hosts)
	commit := j.repository.Push(t, "one line", fmt.Sprintf(`sed -i 's/^VERSION = .*/VERSION = "%d"/' shop/web.py`, j.version))
	j.judge(t, "until shoal git ls --format {{.Stack}}:{{.Commit}}:{{.Status}} | grep shop:"+commit+":deployed; do sleep 1; done", clients)
}

func (j *journey) removeColleague(t *testing.T) {
	j.run(t, "shoal token update --owner shop-team pipeline; echo y | shoal token rm --owner colleague", "laptop", "desktop")
	for _, holder := range []string{j.asHolder("colleague"), j.asHolder("laptop"), j.withCertificate()} {
		j.run(t, "! "+holder+"stack ls", "revoked")
	}
	j.run(t, j.asHolder("pipeline")+"stack ls", "shop")
}

// changeSource adds a host name, for which the source needs a grant.
func (j *journey) changeSource(t *testing.T) {
	j.repository.Push(t, "second name", `sed -i 's/x-route: \(.*\)/x-route: ["\1", "`+wwwDomain+`:8000"]/' shop/compose.yaml`)
	j.run(t, "! shoal git sync shop", "grant host:"+wwwDomain)
	j.run(t, "shoal git update --grant host:"+wwwDomain+" shop", "deployed commit")
	j.awaitPage(t, wwwDomain, "/photos/")
	harness.Must(t, j.shop.check(t.Context(), j.hosts[0]))
}
