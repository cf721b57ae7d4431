package provision

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/workflow/provision/plan"
)

// Setup describes the hosts that Create or Add turn into nodes.
type Setup struct {
	Options
	Roles plan.Roles
	// Encrypt and ACMEEmail are settings of a new cluster.
	Encrypt, ACMEEmail string

	advertise map[string]netip.Addr // by HOST
}

// AddFlags registers the options that Create and Add share.
func (s *Setup) AddFlags(f *command.Flags) {
	s.Options.AddFlags(f)
	s.advertise = map[string]netip.Addr{}
	f.Func(func(text string) error {
		name, value, _ := strings.Cut(text, "=")
		addr, err := netip.ParseAddr(value)
		if err != nil || !addr.IsGlobalUnicast() {
			return errors.New("must be HOST=IP, such as h1=192.0.2.1")
		}
		s.advertise[name] = addr.Unmap()
		return nil
	}, "list", "advertise-addr", "Address at which the other hosts reach a host, repeatable (format: HOST=IP)").Def("found by a test")
}

// Create forms a cluster of the hosts, or completes the one that an earlier run has begun, and makes it the default.
func Create(ctx context.Context, s *command.Shell, setup Setup, destinations []string) error {
	r, err := newRun(s, setup.Options)
	if err != nil {
		return err
	}
	defer r.close(ctx)
	f := &formation{run: r, setup: setup}
	if err := f.inspectNamed(ctx, destinations); err != nil {
		return err
	}
	if err := f.checkContextName(); err != nil {
		return err
	}
	if err := f.findEarlierRun(ctx); err != nil {
		return err
	}
	if err := f.prepare(ctx); err != nil || r.DryRun {
		return err
	}
	if err := f.apply(ctx); err != nil {
		return stopped(ctx, err)
	}
	if err := f.configure(ctx); err != nil {
		return stopped(ctx, err)
	}
	if err := f.diagnose(ctx); err != nil {
		return stopped(ctx, err)
	}
	if advice := plan.ManagerShortfall(f.placed, setup.Roles); advice != "" {
		f.warn("%s", advice)
	}
	fmt.Fprintln(s.Out, "\nAll hosts are nodes. Deploy a compose file with 'shoal deploy NAME'.\n"+
		"Nothing is backed up outside the cluster yet. Run 'shoal backup setup s3://ENDPOINT/BUCKET'.")
	return nil
}

// Add joins the hosts to the cluster of a manager.
func Add(ctx context.Context, s *command.Shell, manager *client.Client, setup Setup, destinations []string) error {
	r, err := newRun(s, setup.Options)
	if err != nil {
		return err
	}
	defer r.close(ctx)
	setup.Roles.Adding = true
	f := &formation{run: r, setup: setup, manager: manager}
	f.members, err = listMembers(ctx, manager)
	if err != nil {
		return err
	}
	if err := f.inspectNamed(ctx, destinations); err != nil {
		return err
	}
	if err := f.prepare(ctx); err != nil || r.DryRun {
		return err
	}
	if err := f.apply(ctx); err != nil {
		return stopped(ctx, err)
	}
	return stopped(ctx, f.diagnose(ctx))
}

func (f *formation) inspectNamed(ctx context.Context, destinations []string) (err error) {
	f.named, err = f.parseHosts(destinations)
	if err != nil {
		return err
	}
	for name, addr := range f.setup.advertise {
		isNamed := func(h *host) bool { return h.Name == name || h.session.Host == name }
		i := slices.IndexFunc(f.named, isNamed)
		if i < 0 || slices.ContainsFunc(f.named[i+1:], isNamed) {
			return command.BadFlag("advertise-addr", name+"="+addr.String(), "HOST must be exactly one of %s", strings.Join(destinations, ", "))
		}
		f.named[i].Advertise = addr
	}
	fmt.Fprintf(f.shell.Out, "Checking %s\n", strings.Join(destinations, ", "))
	return f.inspect(ctx, f.named)
}

// findEarlierRun looks for a manager of a cluster that was created from the named hosts.
func (f *formation) findEarlierRun(ctx context.Context) error {
	inspected, problems := sortOut(f.named)
	for _, h := range inspected {
		if h.ClusterID == "" {
			continue
		}
		if version, err := h.api.Version(ctx); err != nil || version.Role != swarm.NodeRoleManager {
			continue
		}
		members, err := listMembers(ctx, h.api)
		if err != nil {
			return refuse(append(problems, plan.Problem{Host: h.Name, Text: "is a manager of a cluster that does not respond: " + err.Error()}))
		}
		if plan.Resumes(planHosts(inspected), members) {
			f.manager = h.api
			f.members = members
			return nil
		}
	}
	return nil
}

// configure applies the settings of a new cluster, and makes it the default.
func (f *formation) configure(ctx context.Context) error {
	first := f.firstManager()
	if f.setup.ACMEEmail != "" {
		err := command.Reread(func() error {
			stored, err := f.manager.RouteSettings(ctx)
			if err != nil || stored.Settings.ACMEEmail == f.setup.ACMEEmail {
				return err
			}
			stored.Settings.ACMEEmail = f.setup.ACMEEmail
			return f.manager.UpdateRouteSettings(ctx, stored)
		})
		if err != nil {
			return fmt.Errorf("set the contact for certificates: %w", err)
		}
	}
	return f.storeContext(ctx, first.session.URL())
}
