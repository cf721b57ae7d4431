package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// KindKeptInputs is the kind of KeptInputs.
const KindKeptInputs Kind = "keptinputs"

// KeptInputs are those of a removed stack, whose volumes may still need its passwords. They are secret.
type KeptInputs struct {
	swarm.Meta
	Stack  string
	Inputs stackspec.Inputs
	// Expiring means that they are deleted once no data of the stack can come back.
	Expiring bool `json:",omitempty"`
}

// Kind implements Object.
func (*KeptInputs) Kind() Kind { return KindKeptInputs }

// Key implements Object.
func (k *KeptInputs) Key() string { return k.Stack }

func (k *KeptInputs) meta() *swarm.Meta { return &k.Meta }

func keptInputsKind() kindSpec[*KeptInputs] {
	return kindSpec[*KeptInputs]{level: 6, lowDisk: allowCreate}
}

// KeptInputs returns the inputs that a stack had when it was removed, or nil.
func (v *View) KeptInputs(stack string) *KeptInputs { return tableGet(v.tables.keptInputs, stack) }

// AllKeptInputs yields the inputs of all removed stacks.
func (v *View) AllKeptInputs() iter.Seq[*KeptInputs] { return tablePrefix(v.tables.keptInputs, "") }
