package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"shoal/cli/command"
	"shoal/packaging"
)

const (
	unitName = "shoal.service"
	unitPath = "/etc/systemd/system/" + unitName
)

// launchUnit starts shoal.service. It writes a unit only if systemd knows none.
func launchUnit(ctx context.Context, s *command.Shell, exe, socket string, settings []setting) error {
	if os.Geteuid() != 0 {
		return errors.New("starting the daemon requires root: run this command with sudo")
	}
	if _, err := systemctl(ctx, "daemon-reload"); err != nil {
		return err
	}
	state, err := systemctl(ctx, "show", "--property=LoadState", "--value", unitName)
	if err != nil {
		return err
	}
	if state == "not-found" {
		if err := writeUnit(filepath.Dir(unitPath), exe); err != nil {
			return fmt.Errorf("write the systemd unit: %w", err)
		}
	}
	if err := storeSettings(ctx, s, settings); err != nil {
		return err
	}
	if _, err := systemctl(ctx, "enable", "--now", unitName); err != nil {
		return err
	}
	fmt.Fprintln(s.Err, "Started shoal.service (log: journalctl -u shoal)")
	return awaitSocket(ctx, socket, func() error { return unitFailure(ctx) }, func() string { return journalTail(ctx) })
}

// writeUnit writes what a package installs in a unit directory. The unit is last, so that a failure is retried.
func writeUnit(dir, exe string) error {
	for name, content := range packaging.DropIns() {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil { //nolint:gosec // units are readable
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, unitName), []byte(packaging.Unit(systemdQuote(exe))), 0o644) //nolint:gosec // as above
}

// storeSettings adds settings to the configuration file.
func storeSettings(ctx context.Context, s *command.Shell, settings []setting) error {
	if len(settings) == 0 {
		return nil
	}
	execStart, err := systemctl(ctx, "show", "--property=ExecStart", "--value", unitName)
	if err != nil {
		return err
	}
	old, err := readConfig(defaultConfigFile)
	if errors.Is(err, fs.ErrNotExist) {
		old, err = []byte(packaging.Config), os.MkdirAll(filepath.Dir(defaultConfigFile), 0o755)
	}
	if err != nil {
		return err
	}
	config, err := addSettings(old, execStart, settings)
	if err != nil || bytes.Equal(config, old) {
		return err
	}
	if err := os.WriteFile(defaultConfigFile, config, 0o644); err != nil { //nolint:gosec // it contains no secrets
		return err
	}
	fmt.Fprintln(s.Err, "Saved the daemon's settings in "+defaultConfigFile)
	return nil
}

// unitFlag returns the value of a flag in the ExecStart property, as systemctl shows it.
func unitFlag(execStart, name string) string {
	if match := regexp.MustCompile(` --` + name + `[ =](.+?)( --| ;|$)`).FindStringSubmatch(execStart); match != nil {
		return match[1]
	}
	return ""
}

// unitFailure returns an error if the daemon has exited.
func unitFailure(ctx context.Context) error {
	state, err := systemctl(ctx, "show", "--property=SubState", "--value", unitName)
	if err == nil && (state == "auto-restart" || state == "failed") {
		return fmt.Errorf("%s is in state %s", unitName, state)
	}
	return nil
}

func journalTail(ctx context.Context) string {
	out, _ := exec.CommandContext(ctx, "journalctl", "--quiet", "--unit", unitName, "--lines=10", "--output=cat").Output() // the hint is enough if this fails
	return string(out) + "see journalctl -u shoal"
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "systemctl", args...) //nolint:gosec // constant arguments
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(bytes.TrimSpace(out)), nil
}

// systemdQuote: systemd expands % and $, and splits at blanks.
func systemdQuote(s string) string {
	s = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%", "$", "$$").Replace(s)
	if strings.ContainsAny(s, " \t'\"") || s == "" {
		return `"` + s + `"`
	}
	return s
}
