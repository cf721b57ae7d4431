package provision

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// The installer builds an empty program here, because a cross-compilation of shoal takes minutes.
func TestOwnFindsWhatTheInstallerBuilds(t *testing.T) {
	installer, err := os.ReadFile("../../../internal/install/main.go")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	bin := filepath.Join(t.TempDir(), "go bin")
	t.Setenv("GOBIN", bin)
	client := filepath.Join(bin, "shoal")
	write := func(name, content string) {
		t.Helper()
		os.MkdirAll(filepath.Dir(name), 0o700)
		if err := os.WriteFile(name, []byte(content), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(want string, program ...string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), program[0], program[1:]...).CombinedOutput(); !strings.Contains(string(out)+"END", want) {
			t.Fatalf("%v: %v, want %q in:\n%s", program, err, want, out)
		}
	}
	write("go.mod", "module shoal\ngo 1.27")
	write("install/main.go", string(installer))
	write("main.go", `package main; func main() { print("first") }`)
	expect(`export PATH="`+bin+`:$PATH"`, "go", "run", "./install")
	expect(`invalid -arch "x86"`, "go", "run", "./install", "-arch", "x86")

	other := map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	write("main.go", `package main; func main() { print("second") }`)
	write("broken_"+other+".go", "package main; var _ = missing")
	expect("build for linux/"+other, "go", "run", "./install")
	expect("first", client)
	for _, arch := range []string{"amd64", "arm64"} {
		if b, ok := ownArtifact(client, "1.2.0", arch); !ok || b.Arch != arch {
			t.Errorf("no binary for %s", arch)
		}
	}

	expect("END", "go", "install", ".")
	if b, ok := ownArtifact(client, "1.2.0", other); ok {
		t.Errorf("a client from another build takes %s", b.Source)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	expect("Installed "+client+"\nEND", "go", "run", "./install", "-arch", runtime.GOARCH)
	expect("second", client)
}
