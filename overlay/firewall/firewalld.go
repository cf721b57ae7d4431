package firewall

import (
	"context"
	"strings"

	"github.com/google/nftables"
)

const firewalldTable = "firewalld"

// syncFirewalld adds shoal's own interfaces to firewalld's trusted zone, or
// removes them, in the runtime configuration. The engine does the equivalent
// for its bridges. An interface that the operator put into a zone stays there.
func syncFirewalld(ctx context.Context, c Config, add bool) error {
	if !installed("firewall-cmd") {
		return nil
	}
	zoned, running := zonedInterfaces(ctx)
	if !running {
		return nil
	}
	args := []string{"--quiet", "--zone=trusted"}
	for _, name := range []string{c.MeshLink, c.TunnelLink, c.IngressPrefix + "+"} {
		switch has := strings.Contains(zoned, strings.TrimSuffix(name, "+")); {
		case add && !has:
			args = append(args, "--add-interface="+name)
		case !add && has:
			args = append(args, "--remove-interface="+name)
		}
	}
	if len(args) == 2 {
		return nil
	}
	_, err := run(ctx, "", "firewall-cmd", args...)
	return err
}

// zonedInterfaces returns text that names every interface that is in a zone.
func zonedInterfaces(ctx context.Context) (text string, running bool) {
	if _, err := new(nftables.Conn).ListTableOfFamily(firewalldTable, nftables.TableFamilyINet); err != nil {
		return "", false
	}
	text, err := run(ctx, "", "nft", "list", "table", "inet", firewalldTable) // much cheaper than firewall-cmd
	if err != nil {
		text, err = run(ctx, "", "firewall-cmd", "--get-active-zones")
	}
	return text, err == nil
}
