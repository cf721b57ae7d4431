package writer

import (
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/cli/load/extension"
	"shoal/internal/text/lazyregexp"
)

var invalidInKey = lazyregexp.New(`[^\w-]+`)

// volume adds the volume of a mount to the file, and returns its key.
func (w *writer) volume(m mount.Mount) string {
	key, written := w.key(m.Source)
	if strings.Contains(key, "{{") { // a template is valid as a name, but not as a key
		key, written = strings.Trim(invalidInKey.ReplaceAllString(key, "_"), "_"), true
	}
	o := m.VolumeOptions
	if o == nil {
		o = &mount.VolumeOptions{}
	}
	on, labels := tree{}, w.without(o.Labels, "")
	policy := takePolicy(labels)
	if o.Labels[stackspec.Label] == "" {
		on = tree{{"name", m.Source}, {"external", true}}
	} else {
		if written {
			on.put("name", m.Source)
		}
		on.add("labels", labels)
		if d := o.DriverConfig; d != nil {
			on.add("driver", d.Name)
			on.add("driver_opts", d.Options)
		}
	}
	on.add("x-volume", policy)
	w.volumes[key] = on
	return key
}

// takePolicy removes the labels that x-volume sets, and returns its keys.
func takePolicy(labels map[string]string) (t tree) {
	if word := labels[volumespec.LabelOnNodeLoss]; word == volumespec.Wait || word == volumespec.Empty {
		t.put("on_node_loss", word)
		delete(labels, volumespec.LabelOnNodeLoss)
	}
	if labels[volumespec.LabelShareable] == "true" {
		t.put("shareable", true)
		delete(labels, volumespec.LabelShareable)
	}
	return t
}

// claim adds a claim to the file, in place of the plain volume that its mounts describe.
func (w *writer) claim(c volumespec.Claim) {
	key, written := w.key(c.Name)
	on := tree{}
	if written {
		on.put("name", c.Name)
	}
	on.add("labels", w.without(c.Labels, ""))
	on.put("x-claim", extension.Export(extension.Claim(&c).Keys))
	w.volumes[key] = on
}
