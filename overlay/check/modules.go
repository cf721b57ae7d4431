package check

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
)

// bridgeFilterSetting exists once br_netfilter is loaded.
const bridgeFilterSetting = "net/bridge/bridge-nf-call-iptables"

// LoadModules loads br_netfilter, which Engine 27.3 and later do not. The kernel
// loads the other modules that shoal uses on demand.
func LoadModules(ctx context.Context) error { return loadModules(ctx, procValue) }

func loadModules(ctx context.Context, setting func(string) string, flags ...string) error {
	if setting(bridgeFilterSetting) != "" {
		return nil
	}
	if out, err := exec.CommandContext(ctx, "modprobe", append(flags, "br_netfilter")...).CombinedOutput(); err != nil {
		return fmt.Errorf("modprobe br_netfilter: %w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}

// afterLoading returns the settings as they will be once the daemon has loaded
// its modules, without loading any.
func afterLoading(ctx context.Context, setting func(string) string) func(string) string {
	return func(path string) string {
		if path == bridgeFilterSetting && loadModules(ctx, setting, "--dry-run") == nil {
			return "1"
		}
		return setting(path)
	}
}
