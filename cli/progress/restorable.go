package progress

import (
	"fmt"
	"strings"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/cli/command"
)

const note = "no image"

// MissingImages names the services whose built image no node has, by revision.
type MissingImages map[uint64][]string

// IsBuilt reports whether a service has an image that is in no registry.
func IsBuilt(run *runspec.Spec) bool { return run != nil && run.ImageID != "" }

// CollectMissingImages takes a manager's response. A history is useful without it, so an error is only a warning.
func CollectMissingImages(s *command.Shell, images []api.MissingImage, err error) MissingImages {
	if err != nil {
		s.Warn([]string{fmt.Sprintf("cannot tell which revisions can be restored: %v", err)})
	}
	missing := MissingImages{}
	for _, image := range images {
		missing[image.Revision] = append(missing[image.Revision], image.Service)
	}
	return missing
}

// Mark adds a note to a revision's cell if it cannot be restored.
func (m MissingImages) Mark(revision uint64, cell string) string {
	if len(m[revision]) == 0 {
		return cell
	}
	return strings.TrimPrefix(cell+", "+note, ", ")
}

// Explain says what the note of Mark means, if a revision has it.
func (m MissingImages) Explain(s *command.Shell) {
	if len(m) > 0 && !s.Structured() {
		fmt.Fprintf(s.Err, "Revisions with %q cannot be restored: no reachable node has an image that was built for them.\n", note)
	}
}
