package compose

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"shoal/api/runspec"
	"shoal/cli/localfile"
)

// shippedArchive is the content of a bind mount's source, with the first mount that has it.
type shippedArchive struct {
	path           path
	source, target string
	data           []byte
}

// checkShipped refuses to mount what stands in the place of a file. It needs to know all files that the stack decrypts.
func (c *converter) checkShipped() {
	for _, a := range c.archives {
		if err := c.checkArchive(a); err != nil {
			c.failAt(a.path, a.target, "%v", err)
		}
	}
}

func (c *converter) checkArchive(a shippedArchive) error {
	files := tar.NewReader(bytes.NewReader(a.data))
	for {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		data, err := io.ReadAll(files)
		if err != nil {
			return err
		}
		below := strings.TrimPrefix(header.Name, runspec.ArchiveRoot)
		name := c.in.short(filepath.Join(a.source, below))
		if err := localfile.CheckContent(name, data); err != nil {
			return err
		}
		// A mounted directory may also contain the file of a secret.
		isUsedElsewhere := below != "" && c.ciphertexts[string(data)]
		if localfile.IsCiphertext(data) && !isUsedElsewhere {
			return fmt.Errorf("%s would be mounted as ciphertext: make it a secret, which is decrypted with --age-key, or move it out of the mount; "+
				"if the application decrypts it, put it in the image", name)
		}
	}
}
