package harness

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"shoal/integration/lab"
)

// Docker runs the stock docker command line on h's daemon.
func Docker(t testing.TB, h *lab.Host, args ...string) string {
	t.Helper()
	out, err := TryDocker(t, h, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// TryDocker is Docker for a command that may fail.
func TryDocker(t testing.TB, h *lab.Host, args ...string) (string, error) {
	t.Helper()
	out, err := h.Run(t.Context(), append([]string{"docker", "-H", "unix://" + h.ShoalSocket()}, args...)...)
	return strings.TrimSpace(out), err
}

// EngineDocker runs the docker command on h's engine, bypassing shoal.
func EngineDocker(t testing.TB, h *lab.Host, args ...string) string {
	t.Helper()
	out, err := h.Docker(t.Context(), args...)
	Must(t, err)
	return strings.TrimSpace(out)
}

// EngineImages runs "docker images" on h's engine while its node may be removing some. With the
// containerd store, a removal fails a listing that is in progress, so that is repeated.
func EngineImages(t testing.TB, h *lab.Host, args ...string) (list string) {
	t.Helper()
	WaitFor(t, "the images of "+h.Name, func() (string, bool) {
		out, err := h.Docker(t.Context(), append([]string{"images"}, args...)...)
		list = strings.TrimSpace(out)
		return fmt.Sprint(err), err == nil
	})
	return list
}

// Shoal runs shoal's command line on h's daemon.
func Shoal(t testing.TB, h *lab.Host, args ...string) string {
	t.Helper()
	out, err := h.Shoal(t.Context(), args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return strings.TrimSpace(out)
}

// ExitCode is what shoal says and returns.
func ExitCode(t testing.TB, h *lab.Host, args ...string) (string, int) {
	t.Helper()
	out, err := h.Shoal(t.Context(), args...)
	if err == nil {
		return strings.TrimSpace(out), 0
	}
	exit, ended := errors.AsType[*exec.ExitError](err)
	if !ended {
		t.Fatal(err)
	}
	return strings.TrimSpace(out + err.Error()), exit.ExitCode()
}

// AwaitOutput runs shoal until its output contains all of want.
func AwaitOutput(t testing.TB, h *lab.Host, command string, want ...string) {
	t.Helper()
	WaitFor(t, fmt.Sprintf("%q from shoal %s", want, command), func() (string, bool) {
		out, err := h.Shoal(t.Context(), strings.Fields(command)...)
		out = fmt.Sprint(out, err)
		for _, text := range want {
			if !strings.Contains(out, text) {
				return out, false
			}
		}
		return out, true
	})
}

// OnHost runs a shell script on a host and returns its output.
func OnHost(t testing.TB, h *lab.Host, format string, args ...any) string {
	t.Helper()
	out, err := h.Run(t.Context(), "sh", "-ec", fmt.Sprintf(format, args...))
	Must(t, err)
	return out
}

// WantColumns checks the headers of a table; want separates them with "|".
func WantColumns(t testing.TB, what, table, want string) {
	t.Helper()
	if got := columns(table); got != want {
		t.Errorf("%s: columns %q, want %q\n%s", what, got, want, table)
	}
}

var columnGap = regexp.MustCompile(` {2,}`)

// columns are the headers of a table, however far apart.
func columns(table string) string {
	head, _, _ := strings.Cut(table, "\n")
	return strings.Join(columnGap.Split(strings.TrimSpace(head), -1), "|")
}

// User runs shell commands in a directory of a host, with shoal installed.
type User struct {
	Host *lab.Host
	Dir  string
}

// Expect checks the exit code of a script, and that it prints each of want.
func (u User) Expect(t testing.TB, script string, code int, want ...string) string {
	t.Helper()
	prelude := fmt.Sprintf(`cd %q; shoal() { %q -H unix://%s "$@"; }; exec 2>&1; `, u.Dir, ShoalBin(t), u.Host.ShoalSocket())
	out, err := u.Host.Run(t.Context(), "sh", "-c", prelude+script+fmt.Sprintf("; [ $? = %d ]", code))
	if err != nil {
		t.Fatalf("%s: the exit code is not %d: %v\n%s", script, code, err, out)
	}
	for _, text := range want {
		if !strings.Contains(out, text) {
			t.Errorf("%s: the output lacks %q:\n%s", script, text, out)
		}
	}
	return out
}
