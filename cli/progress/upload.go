package progress

import (
	"fmt"
	"strings"
	"sync"

	"github.com/docker/go-units"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
)

// Upload shows the uploads of one image on standard error, beside the steps of its build.
type Upload struct {
	service, image string

	mu     sync.Mutex
	show   format.Progress
	header string // empty until an upload has begun
}

// NewUpload returns a display for the image of a service.
func NewUpload(s *command.Shell, quiet bool, service, image string) *Upload {
	return &Upload{service: service, image: image, show: displayOn(s, s.Err, quiet)}
}

// Show displays the state of an upload.
func (u *Upload) Show(p client.UploadProgress) {
	header := fmt.Sprintf("%s: uploading image %s to %s", u.service, u.image, strings.TrimPrefix(p.Host, "tcp://"))
	if p.Total > 0 {
		header += ": " + units.HumanSize(float64(p.Total))
	}
	if p.Skipped > 0 {
		header += fmt.Sprintf(" (layers already there: %d)", p.Skipped)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if header != u.header {
		format.KeepOutput(u.show)
		u.header = header
	}
	_, redrawn := u.show.(*format.Screen)
	bar := transferBar(u.service, volumespec.Progress{Bytes: p.Sent, Total: p.Total}, redrawn)
	u.show.Show(format.Frame{Header: header, Bars: []format.Bar{bar}})
}

// Succeeded says so if no upload was needed.
func (u *Upload) Succeeded() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.header == "" {
		u.show.Show(format.Frame{Header: fmt.Sprintf("%s: image %s is already in the cluster", u.service, u.image)})
	}
}
