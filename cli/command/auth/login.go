package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/load/option"
	"shoal/internal/text/lazyregexp"
)

const loginHelp = `Reads the token from standard input or a prompt, and checks it. The addresses default to --host or SHOAL_HOST.
With --provider, it obtains a token for 12 hours with a browser, or for one hour in a job of GitHub Actions or GitLab.
The token is kept by Docker's credential helper if one is configured, and otherwise in a file that only you can read.
With ssh://[USER@]HOST, no token is needed, and the other managers are found automatically.
The cluster becomes the current context. Other stored clusters are kept.`

type loginOptions struct {
	oidcOptions
	flags  *command.Flags
	caHash string
}

// LoginCommand returns `shoal login`.
func LoginCommand(s *command.Shell) *command.Command {
	o := &loginOptions{flags: &command.Flags{}}
	o.Port = defaultLoginPort
	o.flags.Text(&o.Provider, "provider", "Log in with this OpenID Connect provider instead of a token")
	o.flags.Func(option.Setter(&o.caHash, parseCAHash), "string", "ca-hash", "Hash of the cluster's root CA, as 'shoal provider create' prints it")
	o.flags.Toggle(&o.Device, "device", "Confirm a code in a browser on another machine")
	o.flags.Func(option.Setter(&o.Port, option.PortNumber), "port", "redirect-port", "Local port to which the provider sends the browser").
		Def(strconv.Itoa(defaultLoginPort))
	s.AddContextName(o.flags)
	return &command.Command{
		Name: "login", Operands: "[OPTIONS] [tcp://HOST:PORT... | ssh://[USER@]HOST...]", Short: "Store the addresses of managers and a token", Max: -1, Long: loginHelp, Flags: o.flags,
		Run: func(ctx context.Context, args []string) error {
			hosts := client.SplitHosts(cmp.Or(strings.Join(args, ","), s.Host.Addr, s.Getenv("SHOAL_HOST")))
			for i, host := range hosts {
				if strings.Contains(host, "@") && !strings.Contains(host, "://") { // as in `cluster create`
					hosts[i] = "ssh://" + host
				}
			}
			if !slices.ContainsFunc(hosts, func(host string) bool { return !strings.HasPrefix(host, "ssh://") }) {
				return o.overSSH(ctx, s, hosts)
			}
			for _, host := range hosts {
				switch {
				case strings.HasPrefix(host, "tcp://"):
				case o.Provider != "":
					return errors.New("give the address of each manager as tcp://HOST:PORT")
				default: // not quoted: it may be the token
					return errors.New("give the address of each manager as tcp://HOST:PORT, and the token on standard input; or give one as ssh://[USER@]HOST")
				}
			}
			if err := s.CheckContextName(hosts); err != nil {
				return err
			}
			token, err := o.token(ctx, s, hosts)
			if err != nil {
				return err
			}
			caller, err := s.Login(ctx, hosts, token)
			if err == nil {
				fmt.Fprintf(s.Out, "Logged in as %s (%s)\n", cmp.Or(caller.Login.User, caller.Name), caller.Role)
			}
			return err
		},
	}
}

func (o *loginOptions) overSSH(ctx context.Context, s *command.Shell, hosts []string) error {
	if o.flags.Changed("provider", "ca-hash", "device", "redirect-port") {
		return errors.New("to log in with a provider, give the address of each manager as tcp://HOST:PORT")
	}
	return s.LoginOverSSH(ctx, hosts...)
}

var fingerprintPattern = lazyregexp.New(`^sha256:[0-9a-fA-F]{64}$`)

func parseCAHash(text string) (string, error) {
	if !fingerprintPattern.MatchString(text) {
		return "", errors.New(`must be "sha256:" and 64 hexadecimal digits`)
	}
	return text, nil
}

func (o *loginOptions) token(ctx context.Context, s *command.Shell, hosts []string) (string, error) {
	if o.Provider != "" {
		api, err := s.ConnectAnonymously(hosts, o.caHash)
		if err != nil {
			return "", err
		}
		defer api.Close() //nolint:errcheck // only idle connections are left
		return loginWithProvider(ctx, s, api, o.oidcOptions)
	}
	if o.flags.Changed("ca-hash", "device", "redirect-port") {
		return "", &command.ExitError{Code: command.CodeFlag, Err: errors.New("--ca-hash, --device and --redirect-port require --provider")}
	}
	token, err := s.ReadSecret(ctx, "Token: ")
	token = strings.TrimSpace(token)
	if err == nil && token == "" {
		err = errors.New("no token on standard input: ask an admin for one from 'shoal token create'")
	}
	return token, err
}

// LogoutCommand returns `shoal logout`.
func LogoutCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "logout", Short: "Remove the stored addresses and token of the current cluster",
		Long: "The token of a login with a provider is revoked. Any other stays valid until it expires or an admin runs 'shoal token rm'.",
		Run: func(ctx context.Context, _ []string) error {
			s.RevokeLogin(ctx)
			hosts, err := s.Logout()
			switch {
			case err != nil:
			case len(hosts) == 0:
				fmt.Fprintln(s.Out, "Not logged in")
			default:
				fmt.Fprintln(s.Out, "Logged out of", strings.Join(hosts, ", "))
			}
			return err
		},
	}
}
