package app

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/load/chart/source"
)

type packageFlags struct {
	source.PackageOptions
	dependencies        source.Options
	update, sign        bool
	key, passphraseFile string
}

func packageCommand(s *command.Shell) *command.Command {
	f, p := &command.Flags{}, packageFlags{dependencies: source.Options{Out: s.Err}}
	f.Text(&p.Destination, "destination,d", "Directory to write to (default: the current one)")
	f.Text(&p.Version, "version", "Set the chart's version")
	f.Text(&p.AppVersion, "app-version", "Set the chart's appVersion")
	f.Toggle(&p.update, "dependency-update,u", "Update the dependencies in charts/ first")
	f.Toggle(&p.sign, "sign", "Sign the archive with an OpenPGP key")
	f.Text(&p.key, "key", "Signing key: a part of its user ID, or its fingerprint")
	f.Text(&p.dependencies.Keyring, "keyring", "File with the secret key, from 'gpg --export-secret-keys'")
	f.Text(&p.passphraseFile, "passphrase-file", `File with the key's passphrase, or "-" for standard input`)
	addConnectionFlags(f, &p.dependencies)
	addRepositoryFlags(f, &p.dependencies)
	return &command.Command{
		Name: "package", Operands: "[OPTIONS] DIRECTORY [DIRECTORY...]", Short: "Create a chart archive from a directory",
		Long:  "The archive is named NAME-VERSION.tgz. The same files always produce the same bytes.",
		Flags: f, Min: 1, Max: -1,
		Run: func(ctx context.Context, dirs []string) error { return p.run(ctx, s, dirs) },
	}
}

func (p *packageFlags) run(ctx context.Context, s *command.Shell, dirs []string) (err error) {
	if p.sign != (p.key != "") {
		return errors.New("--sign and --key must be used together")
	}
	if p.sign {
		p.Signer, err = source.NewSigner(p.dependencies.Keyring, p.key, func(userID string) ([]byte, error) {
			passphrase, err := p.passphrase(ctx, s, userID)
			return []byte(passphrase), err
		})
		if err != nil {
			return err
		}
	}
	for _, dir := range dirs {
		if p.update {
			if err := source.UpdateDependencies(ctx, dir, p.dependencies); err != nil {
				return err
			}
		}
		path, err := source.Package(dir, p.PackageOptions)
		if err != nil {
			return err
		}
		fmt.Fprintln(s.Out, path)
	}
	return nil
}

func (p *packageFlags) passphrase(ctx context.Context, s *command.Shell, userID string) (string, error) {
	fromEnv := s.Getenv("HELM_KEY_PASSPHRASE")
	switch {
	case p.passphraseFile == "-":
		return s.ReadSecret(ctx, "Passphrase: ")
	case p.passphraseFile != "":
		file, err := os.Open(p.passphraseFile)
		if err != nil {
			return "", err
		}
		defer file.Close()
		lines := bufio.NewScanner(file)
		lines.Scan()
		return lines.Text(), lines.Err()
	case fromEnv != "":
		return fromEnv, nil
	case s.Terminal().Is:
		return s.ReadSecret(ctx, fmt.Sprintf("Passphrase for %q: ", userID))
	}
	return "", errors.New("it is encrypted; use --passphrase-file or set HELM_KEY_PASSPHRASE")
}

func dependencyCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "dependency", Aliases: []string{"dep", "dependencies"}, Short: "Manage a chart's dependencies",
		Commands: []*command.Command{
			vendorCommand(s, source.BuildDependencies, command.Command{Name: "build", Short: "Fill charts/ with the versions in Chart.lock"}),
			listDependenciesCommand(s),
			vendorCommand(s, source.UpdateDependencies, command.Command{
				Name: "update", Aliases: []string{"up"}, Short: "Fill charts/ with the newest allowed versions and write Chart.lock",
			}),
		},
	}
}

// vendorCommand completes c as a command that fills the charts/ directory.
func vendorCommand(s *command.Shell, vendor func(context.Context, string, source.Options) error, c command.Command) *command.Command {
	f, o := &command.Flags{}, source.Options{Out: s.Out}
	f.Toggle(&o.SkipRefresh, "skip-refresh", "Use the cached indexes of added repositories")
	addVerifyFlags(f, &o)
	addConnectionFlags(f, &o)
	addRepositoryFlags(f, &o)
	c.Operands, c.Flags, c.Max = "[OPTIONS] [DIRECTORY]", f, 1
	c.Run = func(ctx context.Context, args []string) error { return vendor(ctx, chartOrCurrent(args), o) }
	return &c
}

func chartOrCurrent(args []string) string {
	if len(args) == 0 {
		return "."
	}
	return args[0]
}

func listDependenciesCommand(s *command.Shell) *command.Command {
	var template string
	f := &command.Flags{}
	f.AddFormat(&template)
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS] [CHART]", Short: "List a chart's dependencies and whether charts/ has them",
		Flags: f, Max: 1,
		Run: func(_ context.Context, args []string) error {
			rows, err := source.Dependencies(chartOrCurrent(args))
			if err != nil {
				return err
			}
			s.Report(rows)
			return format.Write(s.Out, columns("Name", "Alias", "Version", "Repository", "Status"), template, false, rows)
		},
	}
}

// columns returns a table of these fields, the first of which --quiet prints.
func columns(fields ...string) format.Table {
	table := format.Table{Default: "{{." + strings.Join(fields, "}}\t{{.") + "}}", Quiet: "{{." + fields[0] + "}}", Headers: map[string]string{}}
	for _, field := range fields {
		table.Headers[field] = strings.ToUpper(field)
	}
	return table
}
