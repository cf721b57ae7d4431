package provision

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// program returns the test's own executable, which is built from shoal's module, marked for a machine.
func program(t *testing.T, machine elf.Machine) []byte {
	t.Helper()
	data, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Skip("the test needs a Linux executable:", err)
	}
	const machineOffset = 18
	binary.LittleEndian.PutUint16(data[machineOffset:], uint16(machine))
	return data
}

func foreignProgram(t *testing.T, machine elf.Machine) []byte {
	t.Helper()
	header := elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Machine: uint16(machine), Version: 1}
	data, err := binary.Append(nil, binary.LittleEndian, header)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func archive(t *testing.T, name string, content []byte) []byte {
	t.Helper()
	var data bytes.Buffer
	w := tar.NewWriter(&data)
	headerErr := w.WriteHeader(&tar.Header{Name: name, Size: int64(len(content))})
	_, err := w.Write(content)
	if err := errors.Join(headerErr, err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return compressArtifact(data.Bytes())
}

// checkout changes to a directory like bin after `make dist`.
func checkout(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, content := range map[string][]byte{
		"shoal": program(t, elf.EM_X86_64), "other": append(program(t, elf.EM_X86_64), 0), "riscv": program(t, elf.EM_RISCV),
		"ls":                 foreignProgram(t, elf.EM_X86_64),
		"darwin-arm64/shoal": []byte("Mach-O"), "source.tar.gz": archive(t, "shoal/main.go", nil),
		"dist/shoal_1.1.0~dev_linux_arm64.tar.gz": archive(t, "shoal_1.1.0~dev_linux_arm64/bin/shoal", program(t, elf.EM_AARCH64)),
		"dist/shoal_1.1.0~dev-1_arm64.deb":        nil,
	} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, content, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOwn(t *testing.T) {
	checkout(t)
	const arm = "dist/shoal_1.1.0~dev_linux_arm64.tar.gz"
	for _, c := range []struct{ executable, version, arch, want string }{
		{"shoal", "1.1.0-dev", "amd64", "shoal"},
		{"shoal", "1.1.0-dev", "arm64", arm},
		{"shoal", "1.2.0", "arm64", ""},
		{"darwin-arm64/shoal", "1.1.0-dev", "arm64", arm},
		{"darwin-arm64/shoal", "1.1.0-dev", "amd64", ""},
	} {
		if b, ok := ownArtifact(c.executable, c.version, c.arch); b.Source != c.want || ok != (c.want != "") {
			t.Errorf("%+v: got %q", c, b.Source)
		}
	}
}

func TestGiven(t *testing.T) {
	checkout(t)
	binaries, err := givenArtifact([]string{"shoal", "dist"})
	if err != nil || len(binaries) != 2 {
		t.Fatal(binaries, err)
	}
	_, hasDeb := binaries["arm64"].Package("deb")
	_, hasRPM := binaries["arm64"].Package("rpm")
	_, plainHasDeb := binaries["amd64"].Package("deb")
	if !hasDeb || hasRPM || plainHasDeb {
		t.Errorf("packages: %t, %t, %t", hasDeb, hasRPM, plainHasDeb)
	}
	for given, want := range map[string]string{
		"missing": "no such file", "darwin-arm64/shoal": "is not for Linux", "darwin-arm64": "contains no shoal_",
		"ls":    "is not shoal",
		"riscv": "EM_RISCV", "source.tar.gz": "contains no bin/shoal", "shoal other": "both for amd64", os.DevNull: "not a regular file",
	} {
		if _, err := givenArtifact(strings.Fields(given)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", given, err, want)
		}
	}
}
