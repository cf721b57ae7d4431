package state

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// KindVolumeClass is the kind of VolumeClass.
const KindVolumeClass Kind = "volumeclass"

// VolumeClass describes how volumes are provisioned.
type VolumeClass struct {
	swarm.Meta
	Spec volumespec.Class
}

// Kind implements Object.
func (*VolumeClass) Kind() Kind { return KindVolumeClass }

// Key implements Object.
func (c *VolumeClass) Key() string { return c.Spec.Name }

func (c *VolumeClass) meta() *swarm.Meta { return &c.Meta }

func volumeClassKind() kindSpec[*VolumeClass] {
	return kindSpec[*VolumeClass]{lowDisk: refuseCreate}
}

// VolumeClasses returns all classes, including the built-in one. Exactly one is the default.
func (v *View) VolumeClasses() (classes []volumespec.Class) {
	for c := range tablePrefix(v.tables.volumeClasses, "") {
		classes = append(classes, c.Spec)
	}
	builtIn := slices.IndexFunc(classes, func(c volumespec.Class) bool { return c.Name == volumespec.DefaultClass })
	if builtIn < 0 {
		builtIn = 0
		classes = slices.Insert(classes, 0, volumespec.Class{
			Name: volumespec.DefaultClass, Driver: volumespec.Directory, Reclaim: volumespec.ReclaimKeep,
		})
	}
	if !slices.ContainsFunc(classes, func(c volumespec.Class) bool { return c.Default }) {
		classes[builtIn].Default = true
	}
	return classes
}

// VolumeClass returns the class with this name, or the default class for "".
func (v *View) VolumeClass(name string) (volumespec.Class, bool) {
	for _, c := range v.VolumeClasses() {
		if c.Name == name || name == "" && c.Default {
			return c, true
		}
	}
	return volumespec.Class{}, false
}
