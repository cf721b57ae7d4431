package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"shoal/integration/lab"
)

const sshPort = 22

// upWithSSH builds a lab for `shoal cluster create`. Its firewalls and masquerading routers admit only SSH.
func upWithSSH(ctx context.Context, config lab.Config, w io.Writer) error {
	firewall := config.PerHost[0].Firewall
	for i := range config.PerHost {
		if config.PerHost[i].Engine != "installed" {
			return errors.New("-form ssh runs only the installed engine: leave out -engine")
		}
		config.PerHost[i].Firewall = ""
		config.PerHost[i].ForwardedPorts = []int{sshPort}
	}
	config.NoEngines = true
	l, err := lab.New(ctx, config)
	if err != nil {
		return err
	}
	if err := prepareLogins(ctx, l, firewall, w); err != nil {
		return l.Abort(err)
	}
	return nil
}

// prepareLogins boots systemd and sshd on all hosts but the last, which becomes the user's computer.
func prepareLogins(ctx context.Context, l *lab.Lab, firewall lab.Firewall, w io.Writer) error {
	hosts := l.Hosts()
	laptop := hosts[len(hosts)-1]
	key, err := laptop.SSHClient(ctx, "")
	if err != nil {
		return err
	}
	var boots errgroup.Group
	for _, h := range hosts[:len(hosts)-1] {
		boots.Go(func() error {
			if err := h.KeepSystem(ctx); err != nil {
				return err
			}
			if firewall != "" {
				if err := h.EnableFirewallWith(ctx, firewall, "22/tcp"); err != nil {
					return err
				}
			}
			system, err := h.BootSystemd(ctx)
			if err != nil {
				return err
			}
			return system.StartSSH(ctx, key, sshPort)
		})
	}
	if err := boots.Wait(); err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%[1]s can log in to the other hosts as root or admin. Open a shell there:\n"+
		"  bin/shoallab -dir %[2]s run %[1]s env HOME=%[3]s PATH=\"$PWD/bin:$PATH\" sh\n", laptop.Name, l.Dir(), lab.SSHHome)
	return err
}
