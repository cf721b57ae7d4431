package volume

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"shoal/core/volumerpc"
	"shoal/internal/text/shellword"
	"shoal/worker/engine"
)

// Release lets Compose use the volumes of a node that has left its cluster. It returns a note for each volume that Compose
// does not find under its usual name. Those stay where they are, for a restore or a join to find. Call it before UnmountAll.
func (a *Agent) Release(ctx context.Context) (notes []string, _ error) {
	_, parent, err := a.roots(ctx)
	if err != nil {
		return nil, err
	}
	if err := a.resumeRecreations(ctx); err != nil {
		notes = append(notes, "Warning: "+err.Error())
	}
	volumes, _, err := a.engine.Volumes(ctx)
	if err != nil {
		return notes, fmt.Errorf("list volumes: %w", err)
	}
	slices.SortFunc(volumes, func(a, b engine.Volume) int { return cmp.Compare(a.Name, b.Name) })
	names, dirs := readLabels(parent)
	for _, found := range volumes {
		var note string
		if found.Labels[locationLabel] != "" {
			note = a.explainManaged(ctx, parent, found)
		} else if v, err := identify(found); err == nil {
			note = a.releasePlain(ctx, found, names[v.identity])
		}
		if note != "" {
			notes = append(notes, note)
		}
	}
	for _, dir := range dirs {
		notes = append(notes, fmt.Sprintf("To use the directory %s in Compose, mount it by that path", dir))
	}
	return notes, nil
}

// readLabels returns the names that the cluster had for plain volumes, by identity, and the host directories with live data.
func readLabels(parent string) (names map[string]string, dirs []string) {
	names = map[string]string{}
	entries, _ := os.ReadDir(parent) // a node without volumes has none
	for _, entry := range entries {
		p := place{dir: filepath.Join(parent, entry.Name())}
		switch label := p.label(); {
		case label == nil:
		case label.Identity != "":
			names[label.Identity] = label.Name
		case label.InPlace && !exists(p.file(asideFile)):
			dirs = append(dirs, label.HostPath)
		}
	}
	slices.Sort(dirs)
	return names, slices.Compact(dirs)
}

// declaration is the note for a volume that the engine has under another name.
func declaration(name, engineName string) string {
	return fmt.Sprintf("To use volume %s in Compose, declare it as {external: true, name: %q}", name, engineName)
}

// releasePlain removes the protection, because docker-compose 1 refuses a volume with an option that
// its file lacks. An anonymous volume keeps it, since even the mildest prune would delete that.
func (a *Agent) releasePlain(ctx context.Context, v engine.Volume, name string) (note string) {
	if name != "" && name != v.Name {
		return declaration(name, v.Name)
	}
	if !isProtected(v) || volumerpc.IsAnonymous(v.Name) {
		return ""
	}
	if err := a.recreate(ctx, engine.Volume{Name: v.Name, Driver: v.Driver, Labels: v.Labels}); err != nil {
		return fmt.Sprintf("%s\n  It keeps the option size=0: %v", declaration(v.Name, v.Name), err)
	}
	return ""
}

// explainManaged returns the note for the engine volume of a managed location, or "" if it has no live data.
func (a *Agent) explainManaged(ctx context.Context, parent string, v engine.Volume) string {
	isHolder := v.Labels[locationLabel] == v.Name
	if isHolder {
		return ""
	}
	data := v.Options["device"]
	p := place{dir: filepath.Join(parent, v.Labels[locationLabel])}
	if above, _, ok := strings.Cut(data, "/"+v.Labels[locationLabel]+"/"); ok {
		p.dir = filepath.Join(above, v.Labels[locationLabel])
	}
	name := v.Name
	if label, _ := probe(ctx, &a.probes, filepath.Dir(p.dir), func() (*storedLabel, error) { return p.label(), nil }); label != nil {
		if label.Trashed {
			return ""
		}
		name = label.Name
		if label.HostPath != "" {
			name += ", which has replaced the directory " + label.HostPath + ","
		}
		if label.Replica != "" {
			name += " of replica " + label.Replica
		}
	}
	exports := filepath.Join(parent, ".nfs")
	switch {
	case strings.HasPrefix(data, csiRoot+"/"):
		return fmt.Sprintf("Volume %s is the directory %s of its CSI disk. Mount the disk to use it", name, filepath.Join(diskDir, dataDir))
	case strings.HasPrefix(data, exports+"/"):
		hash, inside, _ := strings.Cut(strings.TrimPrefix(data, exports+"/"), "/")
		export, _ := mountSource(filepath.Join(exports, hash)) // only the cluster knows an export that is not mounted
		return fmt.Sprintf("Volume %s is the directory %s of the NFS export %s. Mount that to use it", name, cmp.Or(inside, "."), cmp.Or(export, "of its class"))
	case data == filepath.Join(p.file(mountDir), dataDir):
		return fmt.Sprintf("%s\n  First, and after each boot, run: mount -o loop %s %s",
			declaration(name, v.Name), shellword.Quote(p.file(imageFile)), shellword.Quote(p.file(mountDir)))
	case v.Labels[sharedLabel] != "":
		return declaration(name, v.Name) + "\n  It is on shared storage, where other nodes may still write to it"
	}
	return declaration(name, v.Name)
}
