package volumerpc

import "context"

// PathChecker extends an Agent with the check of bind sources.
type PathChecker interface {
	// MissingPaths returns those of the paths that the node does not have.
	MissingPaths(context.Context, Paths) (Paths, error)
}

// Paths are on a node.
type Paths struct {
	Paths []string `json:",omitempty"`
}

// MissingPaths implements PathChecker.
func (c *Client) MissingPaths(ctx context.Context, r Paths) (Paths, error) {
	return call[Paths](ctx, c, "missing-paths", r, nil)
}
