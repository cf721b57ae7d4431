package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/licensecheck"
)

// The MPL requires that recipients are told how to get the source.
const introduction = `shoal contains the following third-party software, unmodified.
To get the source code of a Go module, run "go mod download -json MODULE@VERSION" with the name in its heading.
`

// minKnownPercent is how much of a license file must be the text of known licenses.
const minKnownPercent = 75

func isAccepted(id string) bool {
	return slices.Contains([]string{"0BSD", "Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "ISC", "MIT", "MPL-2.0"}, id)
}

// writeNotices writes nothing unless all licenses are accepted.
func writeNotices(out io.Writer, all components) error {
	notices := bytes.NewBufferString(introduction)
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(notices, "\n%s\n%s\n", strings.Repeat("=", 80), name)
		if err := all[name].write(notices); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w; replace it, or review its terms and extend packaging/licenses", name, err))
		}
	}
	if len(problems) > 0 {
		return errors.Join(problems...)
	}
	_, err := notices.WriteTo(out)
	return err
}

func (c component) write(out io.Writer) error {
	hasLicense := false
	for _, file := range slices.Sorted(maps.Keys(c.files)) {
		text, err := os.ReadFile(filepath.Join(c.root, file))
		if err != nil {
			return err
		}
		heading := file
		if licenseFile.MatchString(filepath.Base(file)) {
			ids, err := identify(text)
			if err != nil {
				return fmt.Errorf("%s %w", file, err)
			}
			heading += " (" + strings.Join(ids, ", ") + ")"
			hasLicense = hasLicense || filepath.Dir(file) == "."
		}
		fmt.Fprintf(out, "\n--- %s\n\n%s\n", heading, bytes.TrimRight(text, "\r\n"))
	}
	if !hasLicense {
		return errors.New("it has no license file")
	}
	return nil
}

// identify returns the SPDX identifiers of the licenses in a file.
func identify(text []byte) (ids []string, _ error) {
	coverage := licensecheck.Scan(text)
	if coverage.Percent < minKnownPercent {
		return nil, fmt.Errorf("is an unknown license (%.0f%% of it is recognized)", coverage.Percent)
	}
	for _, match := range coverage.Match {
		if !isAccepted(match.ID) {
			return nil, fmt.Errorf("has the license %s, which is not accepted", match.ID)
		}
		ids = append(ids, match.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}
