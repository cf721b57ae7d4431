// Licenses prints the licenses and notices of the third-party code in a program. It fails if a module has no
// license, or one that is not known to allow the program's distribution.
//
//	licenses OS-ARCH PACKAGE
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
)

func main() {
	if err := run(os.Stdout, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "licenses:", err)
		os.Exit(1)
	}
}

func run(out io.Writer, args []string) error {
	if len(args) != 2 {
		return errors.New("usage: licenses OS-ARCH PACKAGE")
	}
	packages, err := listPackages(args[0], args[1])
	if err != nil {
		return err
	}
	components, err := findComponents(packages)
	if err != nil {
		return err
	}
	return writeNotices(out, components)
}

// goPackage has fields of "go list -json".
type goPackage struct {
	Dir, Root  string
	EmbedFiles []string
	Module     *goModule // nil in the standard library
}

type goModule struct {
	Path, Version, Dir string
	Main               bool
}

// listPackages returns the packages that are linked into a program.
func listPackages(platform, program string) ([]goPackage, error) {
	goos, goarch, _ := strings.Cut(platform, "-")
	cmd := exec.Command("go", "list", "-deps", "-json=Dir,Root,EmbedFiles,Module", program)
	cmd.Env = append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages of %s: %w", program, err)
	}
	var packages []goPackage
	for decoder := json.NewDecoder(bytes.NewReader(text)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}
