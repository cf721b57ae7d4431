//go:build docker

package service

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// lossLines of 100 bytes take 69 kB in a file of json-file, and 51 kB in one of local.
const lossLines = 400

// lossyService is a setting of logs, and what a search must say about it.
type lossyService struct {
	name, logging string
	warning       string // "": it has all lines
}

var lossyServices = []lossyService{
	{"size", `{options: {max-size: 10k}}`, "has rotated a log of loss_size"},
	{"engine", `{}`, "has rotated a log of loss_engine"}, // the engine of h2 has a max-size
	{"local", `{driver: local, options: {max-size: 5k}}`, "may have rotated away earlier lines of loss_local"},
	{"full", `{options: {max-size: 50k, max-file: "2"}}`, ""},
	{"packed", `{driver: local, options: {max-size: 20k}}`, ""},
	{"cache", `{driver: syslog, options: {syslog-address: "udp://127.0.0.1:5514"}}`, ""},
	{"zeros", `{options: {max-size: 1m}}`, "has skipped a damaged part of a log of loss_zeros"},
}

// logsSayWhatIsMissing reads the files of each driver while their tasks run, and the saved logs after that.
func logsSayWhatIsMissing(t *testing.T, s *harness.Site) {
	h2 := s.Host(2)
	stack := "services:\n"
	for _, service := range lossyServices {
		stack += fmt.Sprintf(`  %s:
    image: %s
    entrypoint: [/bin/web, talk, "100", "%d"]
    network_mode: none
    logging: %s
    deploy: {placement: {constraints: [node.hostname==h2]}, update_config: {monitor: 1ms}}
`, service.name, harness.Image, lossLines, service.logging)
	}
	s.Deploy(t, "loss", stack)
	lastLine := fmt.Sprintf("%010d ", lossLines-1)
	for _, service := range lossyServices {
		harness.AwaitOutput(t, h2, "logs --tail 1 loss_"+service.name, lastLine)
	}
	container := strings.TrimSpace(harness.EngineDocker(t, h2, "ps", "-q", "--filter", "name=loss_zeros"))
	path := strings.TrimSpace(harness.EngineDocker(t, h2, "inspect", "--format", "{{.LogPath}}", container))
	harness.OnHost(t, h2, "dd if=/dev/zero of=%q bs=4096 seek=1 count=1 conv=notrunc", path)

	check := func(when string) {
		for _, service := range lossyServices {
			out := typed(t, h2, "", "logs --raw --since 1h loss_"+service.name)
			isComplete := strings.Count(out, " xxx") == lossLines
			isRight := isComplete && !strings.Contains(out, "WARNING")
			if service.warning != "" {
				isRight = !isComplete && strings.Contains(out, service.warning)
			}
			if !isRight || !strings.Contains(out, lastLine) {
				t.Errorf("%s, %s: want the last line and the warning %q; got %d lines, ending in:\n%s",
					service.name, when, service.warning, strings.Count(out, " xxx"), out[max(len(out)-400, 0):])
			}
		}
	}
	check("running")
	harness.Shoal(t, h2, "stack", "rm", "loss")
	harness.NothingLeft(t, s, "loss")
	check("saved")
	if out := typed(t, h2, "", "logs --since 1h --tail 1 loss"); strings.Count(out, lastLine) != len(lossyServices) {
		t.Errorf("want the last line of each service of the removed stack:\n%s", out)
	}
}
