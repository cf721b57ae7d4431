// Command install builds the shoal client into Go's bin directory, together with the Linux binaries that
// it copies to hosts. It needs only Go. Run it in a checkout: go run ./internal/install.
package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
)

// hostsDir is beside the client, where package artifact looks for it.
const hostsDir = ".shoal-hosts"

func main() {
	archs := flag.String("arch", "amd64,arm64", "architectures of your hosts, separated by commas; empty for only the client")
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "unexpected argument %q: set GOBIN to choose the directory\n", flag.Arg(0))
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout, strings.Fields(strings.ReplaceAll(*archs, ",", " ")))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "install shoal:", err)
		os.Exit(1)
	}
}

// goEnv is the output of `go env`, which includes the settings from `go env -w`.
type goEnv struct{ GOBIN, GOPATH, GOMOD, GOEXE string }

type installer struct {
	out              io.Writer
	checkout, client string
}

func run(ctx context.Context, out io.Writer, archs []string) error {
	for _, arch := range archs {
		if arch != "amd64" && arch != "arm64" {
			return fmt.Errorf("invalid -arch %q: hosts can be amd64 or arm64", arch)
		}
	}
	text, err := exec.CommandContext(ctx, "go", "env", "-json", "GOBIN", "GOPATH", "GOMOD", "GOEXE").Output()
	if err != nil {
		return fmt.Errorf("run 'go env': %w", err)
	}
	var env goEnv
	if err := json.Unmarshal(text, &env); err != nil {
		return fmt.Errorf("read the output of 'go env': %w", err)
	}
	gopath, _, _ := strings.Cut(env.GOPATH, string(filepath.ListSeparator))
	bin := cmp.Or(env.GOBIN, filepath.Join(gopath, "bin"))
	if !filepath.IsAbs(bin) {
		return errors.New("set GOBIN to an absolute path")
	}
	i := installer{out: out, checkout: filepath.Dir(env.GOMOD), client: filepath.Join(bin, "shoal"+env.GOEXE)}
	if err := i.install(ctx, archs); err != nil {
		return err
	}
	fmt.Fprintf(out, "Installed %s\n%s", i.client, pathAdvice(i.client))
	return nil
}

// install replaces nothing until all builds have succeeded.
func (i installer) install(ctx context.Context, archs []string) error {
	hosts := filepath.Join(filepath.Dir(i.client), hostsDir)
	staged := hosts + ".new"
	if err := errors.Join(os.RemoveAll(staged), os.MkdirAll(staged, 0o755)); err != nil {
		return fmt.Errorf("%w: set GOBIN to a directory that you can write to", err)
	}
	defer func() { _ = os.RemoveAll(staged) }() // otherwise the next run does
	client := filepath.Join(staged, filepath.Base(i.client))
	if err := i.build(ctx, runtime.GOOS, runtime.GOARCH, client); err != nil {
		return err
	}
	data, err := os.ReadFile(client)
	if err != nil {
		return err
	}
	for _, arch := range archs {
		if runtime.GOOS == "linux" && runtime.GOARCH == arch {
			continue // the client copies itself
		}
		// With the checksum in the name, a client from another build does not find the file.
		name := fmt.Sprintf("linux-%s-%.8x", arch, sha256.Sum256(data))
		if err := i.build(ctx, "linux", arch, filepath.Join(staged, name)); err != nil {
			return err
		}
	}
	if err := os.Rename(client, i.client); err != nil {
		return err
	}
	if err := os.RemoveAll(hosts); err != nil {
		return err
	}
	return os.Rename(staged, hosts)
}

// build uses the flags of the Makefile, so that both share the build cache.
func (i installer) build(ctx context.Context, goos, arch, output string) error {
	fmt.Fprintf(i.out, "Building shoal for %s/%s\n", goos, arch)
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false", "-ldflags", "-s -w", "-o", output, ".")
	cmd.Dir = i.checkout
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0", "GOOS="+goos, "GOARCH="+arch)
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("build for %s/%s: %w", goos, arch, err)
	}
	return nil
}

// pathAdvice returns what to do if typing shoal does not start the client.
func pathAdvice(client string) string {
	bin := filepath.Dir(client)
	reason := bin + " is not in your PATH"
	if found, err := exec.LookPath("shoal"); err == nil {
		first, _ := os.Stat(found) // nil equals no file
		installed, _ := os.Stat(client)
		if os.SameFile(first, installed) {
			return ""
		}
		reason = "Your PATH leads to " + found + " instead"
	}
	line := fmt.Sprintf(`export PATH="%s:$PATH"`, bin)
	if runtime.GOOS == "windows" {
		line = fmt.Sprintf(`$env:Path = "%s;$env:Path"`, bin)
	}
	return reason + ". Run this, and add it to your shell's profile:\n  " + line + "\n"
}
