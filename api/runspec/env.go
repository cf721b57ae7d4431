package runspec

// EnvVar is a variable that the worker resolves. At most one of Value, Secret, Config,
// Field and Capacity is set. Task templates are not expanded.
type EnvVar struct {
	Name string
	// Value may refer to earlier variables as $(NAME), as in Kubernetes: $$ is a
	// literal $, and a reference to an undefined variable stays as it is.
	Value string `json:",omitempty"`
	// Secret and Config are the target of one of the service's secrets or configs.
	Secret string `json:",omitempty"`
	Config string `json:",omitempty"`
	Field  Field  `json:",omitempty"`

	Capacity *Capacity `json:",omitempty"`
}

// Capacity is the size of the task's node, rounded up to a number of units. Exactly one unit is set.
type Capacity struct {
	NanoCPUs    int64 `json:",omitempty"`
	MemoryBytes int64 `json:",omitempty"`
}

// Field names a fact about a task or its node.
type Field string

// The fields.
const (
	FieldTaskID       Field = "task.id"
	FieldTaskHostname Field = "task.hostname"
	FieldTaskOrdinal  Field = "task.ordinal" // the slot, counted from 0
	FieldTaskIP       Field = "task.ip"      // on the service's first network
	FieldTaskIPs      Field = "task.ips"     // both families, separated by a comma
	FieldNodeHostname Field = "node.hostname"
	FieldNodeIP       Field = "node.ip"
)

// Fields returns all fields.
func Fields() []Field {
	return []Field{FieldTaskID, FieldTaskHostname, FieldTaskOrdinal, FieldTaskIP, FieldTaskIPs, FieldNodeHostname, FieldNodeIP}
}
