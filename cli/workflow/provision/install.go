package provision

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"shoal/api"
	"shoal/cli/workflow/provision/plan"
	"shoal/internal/text/shellword"
)

const restartIfActive = "[ ! -d /run/systemd/system ] || ! systemctl --quiet is-active shoal.service || systemctl restart shoal.service"

// unusableBinaryError is a failure that another run would repeat.
type unusableBinaryError string

func (e unusableBinaryError) Error() string { return string(e) }

// aptScript waits for the locks, which another program may take again after awaitPackageLock.
// Only dpkg's lock has a timeout option, so the update is repeated. From Debian 13 on, the docker command is a package of its own.
const aptScript = `export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
apt="apt-get -qq --yes --no-remove -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confold"
for delay in 5 10 20 0; do $apt update && break; sleep $delay; done
$apt install "$@"
command -v docker || $apt install docker-cli`

func packageScript(install plan.Install) string {
	script := map[string]string{
		"apt-get": aptScript,
		"dnf":     `dnf --quiet --assumeyes install "$@"`,
		"zypper":  `ZYPP_LOCK_TIMEOUT=600 zypper --quiet --non-interactive install "$@"`,
	}[install.Installer]
	return "set -- " + shellword.Join(install.Packages) + "\n" + script
}

// install gives a new host its packages, and the shoal that rehearse has staged.
func (r *run) install(ctx context.Context, h *host) error {
	install := plan.InstallFor(h.Facts, r.available[h.Arch()])
	r.awaitPackageLock(ctx, h, install)
	if len(install.Packages) > 0 {
		r.progress(h, "installing %s", strings.Join(install.Packages, ", "))
		if _, err := h.session.Run(ctx, packageScript(install)); err != nil {
			return fmt.Errorf("install packages with %s: %w", install.Installer, err)
		}
	}
	if install.StartEngine {
		r.progress(h, "starting Docker")
		if _, err := h.session.Run(ctx, "systemctl --quiet enable --now docker.service"); err != nil {
			return fmt.Errorf("start Docker: %w", err)
		}
	}
	if install.Upload {
		// A daemon that is in no cluster may be running.
		if _, err := h.session.Run(ctx, replaceScript(install)+"\n"+restartIfActive); err != nil {
			return fmt.Errorf("install shoal: %w", err)
		}
	}
	h.Shoal.Path = install.Path
	h.staged = ""
	if !install.StartEngine {
		return nil
	}
	return h.preflight(ctx)
}

// preflight checks the host with one of its own addresses, since it may have no default route to choose one by.
func (h *host) preflight(ctx context.Context, ignored ...string) error {
	args := []string{"preflight", "--format", "json"}
	if len(h.Addrs) > 0 {
		args = append(args, "--advertise-addr", h.Addrs[0].Addr().String())
	}
	out, err := h.session.Run(ctx, h.shoal(args...))
	var findings []api.Finding
	if json.Unmarshal([]byte(out), &findings) != nil {
		return fmt.Errorf("run 'shoal preflight': %w", cmp.Or(err, errors.New("its output is not JSON")))
	}
	// The command assumes the default address pools, and the plan has checked the real ones.
	findings = slices.DeleteFunc(findings, func(f api.Finding) bool { return f.Check == "subnets" || slices.Contains(ignored, f.Check) })
	return failedChecks("preflight", findings)
}

// failedChecks returns an error for each bad finding of a command.
func failedChecks(command string, findings []api.Finding) error {
	var errs []error
	for _, f := range findings {
		if f.Level == api.Bad {
			errs = append(errs, fmt.Errorf("'shoal %s' fails its check %q: %s\n  To fix it: %s", command, f.Check, f.Detail, f.Remedy))
		}
	}
	return errors.Join(errs...)
}

func (h *host) executable() string { return cmp.Or(h.staged, h.Shoal.Path) }

// shoal returns a command line for the host's shoal.
func (h *host) shoal(args ...string) string {
	return shellword.Join(append([]string{h.executable()}, args...))
}

// stagedPath is beside the binary, where only root can write and a rename is atomic.
func stagedPath(install plan.Install) string {
	return install.Path + ".new"
}

// stage uploads the binary without replacing the installed one, checks that it runs, and returns its version.
func (r *run) stage(ctx context.Context, h *host, install plan.Install) (version string, _ error) {
	b := r.binaries[h.Arch()]
	staged := shellword.Quote(stagedPath(install))
	verify := fmt.Sprintf("echo %s | sha256sum -c >/dev/null", shellword.Quote(b.SHA256+"  "+stagedPath(install)))
	if _, err := h.session.Run(ctx, verify+" && test -x "+staged); err != nil { // not left by an earlier run
		r.progress(h, "uploading shoal (%d MB)", len(b.Compressed())/1e6)
		if err := h.session.Upload(ctx, bytes.NewReader(b.Compressed()), stagedPath(install)); err != nil {
			return "", fmt.Errorf("upload shoal: %w", err)
		}
	}
	out, err := h.session.Run(ctx, fmt.Sprintf("%s\n%s --version || { rm %[2]s; exit 1; }", verify, staged))
	if err != nil {
		return "", fmt.Errorf("%s does not run on this host: %w", b.Source, err)
	}
	version, isShoal := strings.CutPrefix(strings.TrimSpace(out), "shoal version ")
	if !isShoal {
		h.unstage(ctx, install)
		return "", unusableBinaryError(b.Source + " is not shoal: check --binary")
	}
	if install.Format == "" {
		return version, nil
	}
	file, _ := b.Package(install.Format) // the plan has checked it
	data, err := os.ReadFile(file)
	if err == nil {
		err = h.session.Upload(ctx, bytes.NewReader(compressArtifact(data)), stagedPath(install)+"."+install.Format)
	}
	return version, err
}

func (h *host) unstage(ctx context.Context, install plan.Install) {
	staged := stagedPath(install)
	_, _ = h.session.Run(ctx, shellword.Join([]string{"rm", "-f", staged, staged + ".deb", staged + ".rpm"})) // leftovers do no harm
}

// replaceScript installs what stage has uploaded. A package restarts a running daemon.
func replaceScript(install plan.Install) string {
	script := map[string]string{
		"":    `mv -f "$new" "$path"; ! command -v restorecon || restorecon "$path"`,
		"deb": `dpkg --force-confold --install "$new.deb"; rm "$new" "$new.deb"`,
		"rpm": `rpm --upgrade --replacepkgs --replacefiles "$new.rpm"; rm "$new" "$new.rpm"`,
	}[install.Format]
	return fmt.Sprintf("path=%s new=%s\n%s", shellword.Quote(install.Path), shellword.Quote(stagedPath(install)), script)
}
