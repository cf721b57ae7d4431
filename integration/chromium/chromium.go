// Package chromium runs a browser in the lab.
package chromium

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/go-rod/rod"
	"github.com/go-rod/rod/lib/cdp"
	"github.com/go-rod/rod/lib/proto"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// Start opens a tab in the network namespace of a host that runs no containers.
// Chromium drops its connections when an interface changes, which on this machine
// happens whenever another test starts a lab. rules are host resolver rules, such as "MAP NAME ADDRESS".
func Start(t *testing.T, host *lab.Host, rules ...string) *rod.Page {
	t.Helper()
	return StartBeside(t, host.Engine(), host.Addr, rules...)
}

// StartBeside is Start in the namespace of a process. labAddr is that of any host of its lab.
func StartBeside(t *testing.T, process *lab.Process, labAddr string, rules ...string) *rod.Page {
	t.Helper()
	commandsIn, commands, err := os.Pipe()
	harness.Must(t, err)
	responses, responsesOut, err := os.Pipe()
	harness.Must(t, err)
	var output bytes.Buffer
	dir := t.TempDir()
	rules = append(rules, "MAP * ~NOTFOUND", "EXCLUDE 127.0.0.1", "EXCLUDE localhost", "EXCLUDE "+subnetPattern(labAddr))
	cmd := exec.Command("nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", process.PID()),
		"chromium", "--headless", "--no-sandbox", "--remote-debugging-pipe", "--user-data-dir="+dir, "--window-size=1280,900",
		"--ignore-certificate-errors", "--no-first-run", "--no-proxy-server", "--disable-gpu", "--disable-dev-shm-usage",
		"--disable-background-networking", "--disable-component-update", "--disable-extensions", "--disable-features=BackForwardCache",
		"--host-resolver-rules="+strings.Join(rules, ", "), "about:blank")
	cmd.Env = append(os.Environ(), "HOME="+dir, "TMPDIR="+dir)
	cmd.Stderr, cmd.ExtraFiles, cmd.SysProcAttr = &output, []*os.File{commandsIn, responsesOut}, &syscall.SysProcAttr{Setpgid: true}
	harness.Must(t, cmd.Start())
	commandsIn.Close()
	responsesOut.Close()
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait() // reports the signal
		commands.Close()
		responses.Close()
		if t.Failed() {
			t.Logf("--- end of Chromium's output\n%s", output.Bytes()[max(0, output.Len()-1000):])
		}
	})
	chromium := rod.New().Context(t.Context()).NoDefaultDevice().Client(cdp.New().Start(devToolsPipe{commands, bufio.NewReader(responses)}))
	harness.Must(t, chromium.Connect())
	page, err := chromium.Page(proto.TargetCreateTarget{})
	harness.Must(t, err)
	return page
}

// subnetPattern turns 192.0.2.4 into 192.0.2.*.
func subnetPattern(addr string) string { return addr[:strings.LastIndexByte(addr, '.')] + ".*" }

// devToolsPipe carries the DevTools protocol as messages that end with a zero byte.
type devToolsPipe struct {
	commands  *os.File
	responses *bufio.Reader
}

func (p devToolsPipe) Send(message []byte) error {
	_, err := p.commands.Write(append(message, 0))
	return err
}

func (p devToolsPipe) Read() ([]byte, error) {
	message, err := p.responses.ReadBytes(0)
	return bytes.TrimSuffix(message, []byte{0}), err
}
