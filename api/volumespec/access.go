package volumespec

import (
	"errors"
	"fmt"
)

// ParseAccess returns the access mode with this name or Kubernetes abbreviation.
func ParseAccess(name string) (Access, error) {
	switch a := Access(name); a {
	case SingleWriter, SingleNode, OneWriter, Many, ReadOnly:
		return a, nil
	case "rwop", "RWOP":
		return SingleWriter, nil
	case "rwo", "RWO":
		return SingleNode, nil
	case "rwx", "RWX":
		return Many, nil
	case "rox", "ROX":
		return ReadOnly, nil
	}
	return "", errors.New("the access mode must be single-writer (rwop), node (rwo), one-writer, many (rwx) or read-only (rox)")
}

// DockerAccess returns the access mode for the scope and sharing of a Docker cluster
// volume. Empty values are Docker's defaults, single and none. A pair without an exact
// equivalent gets the nearest mode that allows no more writers.
func DockerAccess(scope, sharing string) (Access, error) {
	if scope != "" && scope != "single" && scope != "multi" {
		return "", fmt.Errorf("unknown scope %q: use single or multi", scope)
	}
	multi := scope == "multi"
	switch {
	case sharing == "readonly":
		return ReadOnly, nil
	case sharing == "onewriter" && multi:
		return OneWriter, nil
	case sharing == "all" && multi:
		return Many, nil
	case sharing == "all":
		return SingleNode, nil
	case sharing == "" || sharing == "none" || sharing == "onewriter":
		return SingleWriter, nil
	}
	return "", fmt.Errorf("unknown sharing %q: use none, readonly, onewriter or all", sharing)
}

// Docker returns the scope and sharing of a Docker cluster volume with this access mode.
func (a Access) Docker() (scope, sharing string) {
	switch a {
	case SingleWriter:
		return "single", "none"
	case OneWriter:
		return "multi", "onewriter"
	case Many:
		return "multi", "all"
	case ReadOnly:
		return "multi", "readonly"
	default:
		return "single", "all"
	}
}
