package writer

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// volume adds the volume of a mount to the file, and returns its key.
func (w *writer) volume(m mount.Mount) string {
	key, written := w.key(m.Source)
	if strings.Contains(key, "{{") { // a template is valid as a name, but not as a key
		key, written = strings.Trim(regexp.MustCompile(`[^\w-]+`).ReplaceAllString(key, "_"), "_"), true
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
	on.put("x-claim", claimTree(c))
	w.volumes[key] = on
}

func claimTree(c volumespec.Claim) (t tree) {
	if c.Size != 0 {
		t.put("size", sizeOf(c.Size))
	}
	t.add("class", c.Class)
	t.add("access", string(c.Access))
	t.add("per", c.Per)
	t.add("owner", c.Owner)
	t.add("on_node_loss", c.OnNodeLoss)
	t.add("on_scale_down", c.OnScaleDown)
	t.add("on_delete", c.OnDelete)
	t.add("group", c.Group)
	t.add("availability", c.Availability)
	if s := c.Snapshots; s != nil {
		snapshots := tree{{"every", s.Every.String()}}
		snapshots.add("keep", s.Keep)
		snapshots.add("keep_daily", s.KeepDaily)
		t.put("snapshots", snapshots)
	}
	if s := c.Standby; s != nil {
		standby := tree{{"every", s.Every.String()}}
		standby.add("node", s.Node)
		t.put("standby", standby)
	}
	if q := c.Quiesce; q != nil {
		quiesce := tree{}
		quiesce.add("pre", q.Pre)
		quiesce.add("post", q.Post)
		quiesce.add("timeout", optionalDuration(q.Timeout))
		quiesce.add("pause_timeout", optionalDuration(q.PauseTimeout))
		t.add("quiesce", quiesce)
	}
	return t
}

// sizeOf uses the largest unit that is exact.
func sizeOf(bytes int64) string {
	unit := 0
	for ; bytes%1024 == 0 && unit < 4; unit++ {
		bytes /= 1024
	}
	return fmt.Sprintf("%d%c", bytes, "BKMGT"[unit])
}

func optionalDuration(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return d.String()
}
