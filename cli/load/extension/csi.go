package extension

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"shoal/api/runspec"
	"shoal/api/volumespec"
)

// CSI declares x-csi.
func CSI(p **runspec.CSI) []Key {
	driver := optional(p, func(c *runspec.CSI) Type {
		return mapping(
			key("name", "Name of the driver, for --plugin of volume classes", text(&c.Name).required()),
			key("roles", "Parts of the driver that the service runs", list(&c.Roles, csiRole).required()),
		)
	})
	return []Key{{
		Name: "x-csi", Help: "Make the service a CSI driver", Type: driver.withFlag(orNone(p, nil, parseCSI)),
		Flag: Flag{
			Name: "csi", Kind: "driver", Usage: `Make the service a CSI driver, such as "hcloud:controller,node"; "none" removes that`,
			Wants: "NAME:ROLE[,ROLE]",
		},
	}}
}

func csiRole(p *runspec.CSIRole) Type {
	return choice(p, string(runspec.CSIController), string(runspec.CSINode))
}

func parseCSI(given string) (*runspec.CSI, error) {
	name, roles, _ := strings.Cut(given, ":")
	if name == "" || roles == "" {
		return nil, errors.New("a name and a role are required")
	}
	c := &runspec.CSI{Name: name}
	for word := range strings.SplitSeq(roles, ",") {
		var role runspec.CSIRole
		if err := csiRole(&role).Set(strings.TrimSpace(word)); err != nil {
			return nil, err
		}
		c.Roles = append(c.Roles, role)
	}
	return c, nil
}

// topology declares where disks are created. domain is the form of an item.
func topology(p **volumespec.Topology, domain func(*volumespec.Segments) Type) Type {
	return optional(p, func(t *volumespec.Topology) Type {
		return mapping(
			key("requisite", "Places, one of which must have access to the disk", list(&t.Requisite, domain)),
			key("preferred", "Places to try first, in order", list(&t.Preferred, domain)),
		)
	}).then(func(Value) {
		if t := *p; t != nil && len(t.Requisite)+len(t.Preferred) == 0 {
			*p = nil
		}
	})
}

func segments(p *volumespec.Segments) Type {
	const example = "{zone: a}"
	t := Type{Kind: "mapping", Item: new(text(new(string)))}
	t.read = func(v Value) {
		*p = volumespec.Segments{}
		if !Says(v.raw) {
			v.Fail("needs a segment, such as %s", example)
		}
		for _, name := range v.names(example) {
			(*p)[name] = v.Get(name).required().Text()
		}
	}
	t.write = func() any {
		return exportEach(slices.Sorted(maps.Keys(*p)), func(name *string) Entry { return Entry{*name, (*p)[*name]} })
	}
	return t
}

func dockerSegments(p *volumespec.Segments) Type {
	return mapping(key("segments", "Topology keys of the driver, and their values", segments(p)))
}
