package route

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"text/tabwriter"

	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/api/netpolicy"
	"shoal/cli/command"
	"shoal/cli/load/option"
	"shoal/cli/localfile"
	"shoal/internal/text/keyvalue"
)

// settingFlags collects changes until the stored settings are known.
type settingFlags struct {
	command.Flags
	next     ingress.Settings
	edits    []func()
	isDryRun bool
}

func value[T any](f *settingFlags, p *T, parse func(string) (T, error), kind, name, usage string) {
	f.Func(func(text string) (err error) {
		var given T
		if text != "none" {
			given, err = parse(text)
		}
		f.edits = append(f.edits, func() { *p = given })
		return err
	}, kind, name, usage)
}

func values[T any](f *settingFlags, p *[]T, parse func(string) (T, error), name, usage string) {
	var given []T
	value(f, p, func(text string) ([]T, error) {
		item, err := parse(text)
		given = append(given, item)
		return given, err
	}, "list", name, usage+"; repeatable, and replaces the list")
}

func (f *settingFlags) toggle(p *bool, name, usage string) {
	var given bool
	f.Toggle(&given, name, usage)
	f.edits = append(f.edits, func() {
		if f.Changed(name) {
			*p = given
		}
	})
}

func newSettingFlags() *settingFlags {
	f := &settingFlags{}
	s, text := &f.next, func(text string) (string, error) { return text, nil }
	value(f, &s.ACMEEmail, text, "address", "acme-email", "Order certificates with this contact, and accept the authority's terms")
	value(f, &s.ACMEDirectory, text, "url", "acme-directory", "Directory of the ACME authority; the default is Let's Encrypt")
	value(f, &s.ACMERoots, readRoots, "file", "acme-ca-file", "Certificates that verify the API of a private authority")
	value(f, &s.DNS.Provider, keyvalue.Verbatim, "name", "dns-provider", "API for DNS-01 challenges: cloudflare or rfc2136")
	value(f, &s.DNS.Secret, text, "secret", "dns-secret", "Secret with Cloudflare's API token, or with the output of tsig-keygen")
	value(f, &s.DNS.Server, text, "address", "dns-server", "HOST[:PORT] that accepts the updates of rfc2136")
	value(f, &s.DNS.Resolver, text, "address", "dns-resolver", "HOST[:PORT] of a resolver that sees the public zone; the default is the leader's")
	value(f, &s.HTTPPort, option.PortNumber, "port", "http-port", "Port for HTTP; the default is 80")
	value(f, &s.HTTPSPort, option.PortNumber, "port", "https-port", "Port for HTTPS; the default is 443")
	value(f, &s.PublicHTTPSPort, option.PortNumber, "port", "public-https-port", "Port in redirects and URLs, if a router forwards it to the HTTPS port")
	value(f, &s.FloatingAddr, netip.ParseAddr, "ip", "floating-address", "Free IPv4 address on the hosts' LAN that one ingress node holds")
	values(f, &s.Nodes, option.Constraint, "constraint", "Run the proxy only on these nodes")
	values(f, &s.TrustedProxies, netpolicy.ParseSubnet, "trusted-proxy", "Subnet of load balancers that may state a client's address")
	f.toggle(&s.ProxyProtocol, "proxy-protocol", "Accept the PROXY protocol from trusted proxies")
	f.toggle(&s.AccessLog, "access-log", "Write an access log on each ingress node")
	f.toggle(&s.TraefikLabels, "traefik-labels", "Create routes from Traefik's labels")
	value(f, &s.TraefikMode, keyvalue.Verbatim, "mode", "traefik-mode", "How Traefik's labels are read; full is the only mode")
	isExposed := true
	f.Toggle(&isExposed, "traefik-exposed-by-default", "Read the labels of services without traefik.enable=true")
	f.Find("traefik-exposed-by-default").Def("true")
	f.edits = append(f.edits, func() {
		if f.Changed("traefik-exposed-by-default") {
			s.TraefikOptIn = !isExposed
		}
	})
	f.Toggle(&f.isDryRun, "dry-run", "Print the routes that would be added and removed, without changing anything")
	return f
}

func (f *settingFlags) applyTo(stored ingress.Settings) {
	f.next = stored
	for _, edit := range f.edits {
		edit()
	}
	if f.Changed("dns-provider") && f.next.DNS.Provider == "" {
		f.next.DNS = ingress.DNSSettings{}
	}
}

func readRoots(path string) (string, error) {
	data, err := localfile.Read(path, 1<<20)
	return string(data), err
}

func settings(s *command.Shell) *command.Command {
	f := newSettingFlags()
	return &command.Command{
		Name: "settings", Reports: true, Operands: "[OPTIONS]", Short: "Show or change the settings for all routes", Flags: &f.Flags,
		Long: `The value "none" restores the default of an option.`,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			stored, err := api.RouteSettings(ctx)
			if err != nil {
				return err
			}
			f.applyTo(stored.Settings)
			if f.isDryRun {
				stored.Settings = f.next
				return previewSettings(ctx, s, api, stored)
			}
			if !reflect.DeepEqual(f.next, stored.Settings) {
				stored.Settings = f.next
				if err := api.UpdateRouteSettings(ctx, stored); err != nil {
					return err
				}
				stored, err = api.RouteSettings(ctx) // the managers may have completed them
				if err != nil {
					return err
				}
			}
			s.Report(stored.Settings.WithDefaults())
			return printSettings(s.Out, stored.Settings.WithDefaults())
		}),
	}
}

func previewSettings(ctx context.Context, s *command.Shell, api *client.Client, stored ingress.StoredSettings) error {
	plan, err := api.PlanRouteSettings(ctx, stored)
	if err != nil {
		return err
	}
	s.Report(plan)
	printRoutes := func(sign string, byService map[string][]ingress.Route) {
		for _, service := range slices.Sorted(maps.Keys(byService)) {
			for _, r := range byService[service] {
				fmt.Fprintf(s.Out, "%s %s: %s\n", sign, service, r)
			}
		}
	}
	printRoutes("-", plan.Removed)
	printRoutes("+", plan.Added)
	if len(plan.Added)+len(plan.Removed) == 0 {
		fmt.Fprintln(s.Out, "No route would be added or removed.")
	}
	s.Warn(plan.Warnings)
	return nil
}

func printSettings(out io.Writer, s ingress.Settings) error {
	floating, _ := s.FloatingAddr.MarshalText() // empty if there is none
	w := tabwriter.NewWriter(out, 0, 1, 2, ' ', 0)
	fmt.Fprintf(w, "Nodes:\t%s\n", cmp.Or(strings.Join(s.Nodes, ", "), "all"))
	fmt.Fprintf(w, "Ports:\t%d (HTTP), %d (HTTPS)\n", s.HTTPPort, s.HTTPSPort)
	fmt.Fprintf(w, "Floating address:\t%s\n", cmp.Or(string(floating), "none"))
	fmt.Fprintf(w, "Trusted proxies:\t%s\n", cmp.Or(strings.Trim(fmt.Sprint(s.TrustedProxies), "[]"), "none"))
	fmt.Fprintf(w, "PROXY protocol:\t%t\nAccess log:\t%t\nTraefik labels:\t%t\n", s.ProxyProtocol, s.AccessLog, s.TraefikLabels)
	fmt.Fprintf(w, "ACME email:\t%s\nACME directory:\t%s\n", cmp.Or(s.ACMEEmail, "none"), s.ACMEDirectory)
	if s.TraefikLabels {
		fmt.Fprintf(w, "Exposed by default:\t%t\n", !s.TraefikOptIn)
	}
	if s.PublicHTTPSPort != 0 {
		fmt.Fprintf(w, "Public HTTPS port:\t%d\n", s.PublicHTTPSPort)
	}
	if dns := s.DNS; dns.Provider != "" {
		fmt.Fprintf(w, "DNS provider:\t%s, with the secret %s\n", strings.TrimSpace(string(dns.Provider)+" "+dns.Server), dns.Secret)
		fmt.Fprintf(w, "DNS resolver:\t%s\n", cmp.Or(dns.Resolver, "the leader's"))
	}
	return w.Flush()
}
