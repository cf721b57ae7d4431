package state

import (
	"cmp"
	"iter"

	"github.com/docker/docker/api/types/swarm"
)

// KindConfig is the kind of Config.
const KindConfig Kind = "config"

// Config is a named value like a secret that may be read back.
type Config struct {
	swarm.Config
	Number uint64 `json:",omitempty"` // as a secret's
}

// Kind implements Object.
func (*Config) Kind() Kind { return KindConfig }

// Key implements Object.
func (c *Config) Key() string { return c.ID }

func (c *Config) meta() *swarm.Meta { return &c.Meta }

func configKind() kindSpec[*Config] {
	return kindSpec[*Config]{
		lowDisk: refuseCreate,
		name:    func(c *Config) string { return c.Spec.Name },
		indexes: []index[*Config]{
			newIndex(func(c *Config) (string, bool) { return c.Spec.Name, true }, newestConfig),
			newIndex(func(c *Config) (string, bool) { return stackOf(&c.Spec.Annotations) }, nil),
		},
	}
}

// VersionNumber numbers the config among those of its name, from 1.
func (c *Config) VersionNumber() uint64 { return max(c.Number, 1) }

func newestConfig(a, b *Config) int {
	return cmp.Or(cmp.Compare(b.VersionNumber(), a.VersionNumber()), cmp.Compare(a.ID, b.ID))
}

// Config returns the config with this id, or nil.
func (v *View) Config(id string) *Config { return tableGet(v.tables.configs, id) }

// ConfigByName returns the newest version of the config with this name, or nil.
func (v *View) ConfigByName(name string) *Config { return first(v.ConfigVersions(name)) }

// ConfigVersions yields the versions of a config, newest first.
func (v *View) ConfigVersions(name string) iter.Seq[*Config] {
	return indexEqual(v.tables.configs.indexes[byName], name)
}

// ConfigsByPrefix yields the configs whose id begins with prefix, every version.
func (v *View) ConfigsByPrefix(prefix string) iter.Seq[*Config] {
	return tablePrefix(v.tables.configs, prefix)
}

// ConfigsOfStack yields the configs that belong to a stack, every version.
func (v *View) ConfigsOfStack(name string) iter.Seq[*Config] {
	return indexEqual(v.tables.configs.indexes[valueByStack], name)
}
