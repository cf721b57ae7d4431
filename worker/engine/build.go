package engine

import "shoal/core/imagebuild"

// Builds returns the engine for builds.
func (e *Engine) Builds() imagebuild.Engine { return imagebuild.Engine{Client: e.client()} }
