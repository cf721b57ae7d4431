package problem

// This file describes what compose files expect from the machine that reads them, and have not found there.
// A user gets at most a warning. A Git source, whose warnings nobody reads, decides by these types.

// Gaps has the gaps of one project.
type Gaps struct {
	Variables []VariableGap
	Mounts    []MountGap
	// Shipped has the bind mounts whose files are sent with the stack.
	Shipped []MountGap
	// ReadEnvFiles has the services with an env_file, and Disabled those that no profile enables.
	ReadEnvFiles, Disabled []string
}

// VariableGap is a use of one in interpolation.
type VariableGap struct {
	Name  string
	Place string // file, line and key, as the start of a message
	// IsSet means that a file has given it a value. Another machine may have had a different one.
	IsSet bool
	// Optional means that it is set, or that the files have a default or may not use the place.
	Optional bool
	// Text is its value or its default, if that is known.
	Text string
	// Service is a name in the cluster, or "" if any service may use the place. Key is below it, such as "image".
	// Outside services, Key is the top-level one.
	Service, Key string
	// Entry is the name of the container's variable, if Key is "environment", or that of a top-level secret or config.
	Entry string
}

// MountGap is a bind mount whose path depends on where the files are read.
type MountGap struct {
	Place          string
	Service        string
	Source, Target string
	ReadOnly       bool
	// Created means that nodes create it as an empty directory.
	Created bool
	// Unshipped is why a read-only source that exists is not shipped, or nil.
	Unshipped error
}
