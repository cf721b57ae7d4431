//go:build docker

package lab

import (
	"errors"
	"strings"
	"testing"

	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// Tests are skipped for ErrDownload, so a mistake must be another error.
func TestMisspelledPackageIsNoFailedDownload(t *testing.T) {
	t.Parallel()
	_, err := debian.Bundle{Name: "misspelled", Packages: []string{"busybox", "ngnix"}}.Unpack(t.Context())
	if err == nil {
		t.Fatal("no error")
	}
	isFailedDownload := errors.Is(err, debian.ErrDownload)
	namesPackage := strings.Contains(err.Error(), "ngnix")
	if isFailedDownload && !namesPackage {
		tiertest.Unavailable(t, err)
	}
	if isFailedDownload || !namesPackage {
		t.Error(err)
	}
}
