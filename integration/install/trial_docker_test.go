//go:build docker

package install

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

const triedShop = `
services:
  db: {image: web:1, volumes: ["data:/data"]}
  web: {build: {dockerfile_inline: "FROM web:1\nLABEL built=yes"}, depends_on: [db, agent]}
  agent: {image: web:1, network_mode: host, entrypoint: [/bin/sleep, "100000"]}
volumes:
  data:
`

func TestTrialRebuild(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	r := rent(t, make([]server, 3), noSSHConfig)
	outside := &harness.Site{Lab: r.Lab}
	_, bucket := outside.StartS3(t)
	var writes, calls atomic.Int64
	s3 := gofakes3.New(bucket).Server()
	url := outside.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		isRead := request.Method == http.MethodGet || request.Method == http.MethodHead
		if !isRead && !strings.HasPrefix(request.RemoteAddr, r.Host(1).Addr+":") {
			writes.Add(1)
		}
		s3.ServeHTTP(w, request)
	}))
	webhook := outside.Serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	r.laptop.succeeds("shoal cluster create --name prod root@h1")
	r.deploy(t, "shop", triedShop)
	r.laptop.succeeds(`echo rows >rows; shoal cp rows shop_db:/data/`)
	r.laptop.succeeds("AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=key shoal backup setup " + url + "/backups")
	contexts := r.laptop.succeeds("shoal context ls")

	const create = "shoal cluster create --from shoal-recovery.yaml "
	r.laptop.fails(create+"--trial root@h1", "cannot be in both a trial and the real cluster")
	t.Log(r.laptop.succeeds(create+"--trial root@h2 root@h3", "restored shop_data", "service shop_agent: not started", "The trial has succeeded"))
	const trial = "shoal --host ssh://root@h2 "
	r.laptop.succeeds(trial+"exec shop_db /bin/web cat /data/rows", "rows")
	r.laptop.succeeds(trial + "exec shop_web /bin/web get http://db:8080")
	r.laptop.fails(fmt.Sprintf("timeout 10 %sexec shop_web /bin/web get %s", trial, webhook))
	r.laptop.fails(trial+"backup", "only reads the repository")
	r.laptop.fails(trial+"deploy -c shop.yaml shop", "is a trial rebuild")
	r.laptop.fails(create+"root@h2", "cannot be in both a trial and the real cluster")
	if writes.Load() > 0 || calls.Load() > 0 {
		t.Errorf("the trial has made %d changes to the repository, and %d calls", writes.Load(), calls.Load())
	}

	r.laptop.succeeds("shoal context ls", contexts)
	r.laptop.succeeds("test $(shoal node ls -q | wc -l) = 1 && shoal backup && shoal exec shop_web /bin/web get " + webhook)
}
