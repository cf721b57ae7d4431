package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// hostile files are small, or 1 MiB, and ask for far more.
func hostile() map[string]string {
	service := "services: {web: {image: 'web:1', "
	var bomb strings.Builder
	bomb.WriteString("x-0: &x0 [a, b, c, d, e, f, g, h, i, j]\n")
	for i := 1; i < 12; i++ {
		fmt.Fprintf(&bomb, "x-%d: &x%d [%s]\n", i, i, strings.TrimSuffix(strings.Repeat(fmt.Sprintf("*x%d, ", i-1), 10), ", "))
	}
	var merges strings.Builder
	merges.WriteString("x-0: &x0 {a: b}\n")
	for i := 1; i < 40; i++ {
		fmt.Fprintf(&merges, "x-%d: &x%d {<<: [*x%d, *x%d, *x%d]}\n", i, i, i-1, i-1, i-1)
	}
	var many strings.Builder
	many.WriteString("services:\n")
	for i := range 30_000 {
		fmt.Fprintf(&many, " s%d: {image: a}\n", i)
	}
	var most strings.Builder
	most.WriteString("services:\n")
	for i := range 6_600 {
		fmt.Fprintf(&most, " s%d: {image: a}\n", i)
	}
	return map[string]string{
		"most services":     most.String(),
		"too large":         "# " + strings.Repeat("x", maxFile) + "\n" + service + "}}\n",
		"aliases":           bomb.String() + service + "environment: *x11}}\n",
		"merges":            merges.String() + service + "labels: {<<: *x39}}}\n",
		"brackets":          "x-a: " + strings.Repeat("[", 500_000),
		"closed brackets":   "x-a: " + strings.Repeat("[", 5_000) + strings.Repeat("]", 5_000),
		"mappings":          "x-a: " + strings.Repeat("{a: ", 200_000),
		"many services":     many.String(),
		"many variables":    service + "command: '" + strings.Repeat("${A:-x}", 140_000) + "'}}\n",
		"nested variables":  service + "command: '" + strings.Repeat("${A:-", 150_000) + "'}}\n",
		"plain variables":   service + "command: '" + strings.Repeat("$A", 500_000) + "'}}\n",
		"dollars":           service + "command: '" + strings.Repeat("$", 1_000_000) + "'}}\n",
		"variables fill up": service + "command: '" + strings.Repeat("$BIG ", 5_000) + "'}}\n",
		"ports":             service + "ports: [" + strings.Repeat("'1-65535', ", 20_000) + "]}}\n",
		"published ports":   service + "ports: ['1-65535:1-65535', '1-65535:1-65535/udp']}}\n",
		"most ports":        service + "ports: ['10000-20000:10000-20000/udp']}}\n",
		"exposed ports":     service + "expose: [" + exposed(10_000) + "]}}\n",
		"long key":          service + strings.Repeat("k", 900_000) + ": 1}}\n",
		"long command":      service + "command: " + strings.Repeat("word ", 200_000) + "}}\n",
		"one long list":     service + "command: [" + strings.Repeat("a, ", 300_000) + "]}}\n",
		"fifo as a secret":  service + "}}\nsecrets: {a: {file: fifo}}\n",
		"fifo as variables": service + "env_file: fifo}}\n",
		"fifo included":     "include: [fifo]\n" + service + "}}\n",
		"many extends":      chain(2_000),
		"many dependencies": ring(400),
		"included by all":   "include: [compose.yaml, ./compose.yaml, ../" + strings.Repeat("x/../", 1000) + "compose.yaml]\n",
	}
}

func exposed(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "'%d-65535', ", i+1)
	}
	return b.String()
}

// chain is services that each extend the next.
func chain(n int) string {
	var b strings.Builder
	b.WriteString("services:\n")
	for i := range n {
		fmt.Fprintf(&b, " s%d: {extends: s%d, labels: {l%d: x}}\n", i, i+1, i)
	}
	fmt.Fprintf(&b, " s%d: {image: a}\n", n)
	return b.String()
}

// ring is services that all wait for each other.
func ring(n int) string {
	var b strings.Builder
	b.WriteString("services:\n")
	for i := range n {
		fmt.Fprintf(&b, " s%d: {image: a, depends_on: [s%d, s%d, s%d]}\n", i, (i+1)%n, (i+7)%n, (i+31)%n)
	}
	return b.String()
}

func TestHostileFilesEndQuickly(t *testing.T) {
	for _, name := range sortedKeys(hostile()) {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, "compose.yaml")
			if err := os.WriteFile(file, []byte(hostile()[name]), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := syscall.Mkfifo(filepath.Join(dir, "fifo"), 0o600); err != nil {
				t.Fatal(err)
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			start := time.Now()
			_, err := Load(t.Context(), Options{Files: []string{file}, Stack: "s", Env: []string{"BIG=" + strings.Repeat("x", 100_000)}})
			took := time.Since(start)
			runtime.ReadMemStats(&after)
			if taken := after.TotalAlloc - before.TotalAlloc; took > patience || taken > 2<<30 {
				t.Errorf("took %v, and %d MiB in all: %.200v", took, taken>>20, err)
			}
			if err != nil && len(err.Error()) > 10_000 {
				t.Errorf("a message of %d bytes", len(err.Error()))
			}
		})
	}
}
