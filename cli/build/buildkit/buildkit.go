// Package buildkit implements the client's side of a BuildKit build through the Engine API.
//
// Deprecated: use build.Builder, which selects BuildKit where a build needs it.
package buildkit

import "shoal/internal/imagebuild/buildkit"

type (
	// Session holds what the engine may request during one build.
	Session = buildkit.Session
	// Dir lists a directory tree in the order of filepath.WalkDir, including the parents of each file.
	Dir = buildkit.Dir
	// File is a regular file, directory or symbolic link.
	File = buildkit.File
	// Progress decodes the status messages of one build.
	Progress = buildkit.Progress
)
