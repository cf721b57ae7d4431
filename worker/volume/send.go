package volume

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"shoal/internal/host/durable"
)

// senderConfig takes the path from the environment, so that no path can add a setting.
const senderConfig = `log file = /dev/null
reverse lookup = no
[data]
path = %SHOAL_VOLUME%
read only = yes
use chroot = yes
uid = 0
gid = 0
numeric ids = yes
munge symlinks = no
`

// send serves dir, read-only, to one rsync client. It closes both files.
func (a *Agent) send(ctx context.Context, dir string, requests, data *os.File) error {
	defer requests.Close()
	defer data.Close()
	config := filepath.Join(a.cfg.StateDir, "rsyncd.conf")
	if have, _ := os.ReadFile(config); string(have) != senderConfig { // a missing file is written too
		if err := durable.Write(config, []byte(senderConfig)); err != nil {
			return fmt.Errorf("configure rsync: %w", err)
		}
	}
	c, err := newRsync(ctx, "--server", "--daemon", "--config="+config, ".")
	if err != nil {
		return err
	}
	c.Env, c.Stdin, c.Stdout = append(c.Env, "SHOAL_VOLUME="+dir), requests, data
	if err := c.run(requests, data); exitCode(err) == 0 {
		return err
	}
	return nil // the client has received the error, and decides whether it matters
}
