package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/filters"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/load/option"
)

// unbound is the phase shown for a claim that has no volume yet.
const unbound volumespec.Phase = "unbound"

type listFlags struct {
	command.ListFlags
	*command.Flags
	trash, orphans bool
	unused         time.Duration
}

func list(s *command.Shell) *command.Command {
	l := &listFlags{Flags: &command.Flags{}}
	l.ListFlags.Add(l.Flags, "names (IDs with --trash)", "class", "driver", "id", "label", "name", "node", "phase", "service")
	l.Toggle(&l.NoTrunc, "no-trunc", "Do not truncate output")
	l.Toggle(&l.trash, "trash", "List removed volumes that can be undeleted")
	l.Toggle(&l.orphans, "orphans", "Only list data that no service or claim uses")
	l.Func(option.Setter(&l.unused, option.LongDuration), "duration", "unused", "Only list volumes that no task has used for this long, such as 7d")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List the volumes of all nodes",
		Long:  `A claim is listed as "unbound" until its first task is placed.`,
		Flags: l.Flags, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			if l.trash && (l.orphans || l.Changed("unused")) {
				return errors.New("--trash cannot be combined with --orphans or --unused")
			}
			phases := []string{"pending", "ready", "lost", "available", "unbound", "trashed"}
			for _, phase := range l.Filter.Value().Get("phase") {
				if !slices.Contains(phases, phase) {
					return fmt.Errorf("invalid filter phase=%s: use one of %s", phase, strings.Join(phases, ", "))
				}
			}
			now := time.Now()
			volumes, err := l.volumes(ctx, api, now)
			if err != nil {
				return err
			}
			s.Report(volumes)
			table := format.Volumes(l.trash)
			if slices.ContainsFunc(volumes, func(v volumespec.Volume) bool { return v.Backups != nil }) {
				table.Default = strings.Replace(table.Default, "{{.Message}}", "{{.Backup}}\t{{.Verified}}\t{{.Message}}", 1)
			}
			return format.Write(s.Out, table, l.Format, l.Quiet, format.VolumeRows(volumes, !l.NoTrunc && !l.Quiet, now))
		}),
	}
}

// volumes returns the volumes and unbound claims that the flags select.
func (l *listFlags) volumes(ctx context.Context, api *client.Client, now time.Time) ([]volumespec.Volume, error) {
	volumes, err := api.ListVolumes(ctx, l.trash)
	if err != nil {
		return nil, err
	}
	var claims []volumespec.ClaimStatus
	if !l.trash {
		if claims, err = api.ListClaims(ctx); err != nil {
			return nil, err
		}
	}
	labels := map[string]map[string]string{}
	for _, c := range claims {
		labels[c.Name] = c.Labels
		if len(c.Volumes) == 0 {
			volumes = append(volumes, volumespec.Volume{
				ID: c.ID, Name: c.Name, Class: c.Class, Claimed: true, Phase: unbound, Services: c.Services, Location: volumespec.Location{Size: c.Size},
			})
		}
	}
	filter := l.Filter.Value()
	return slices.DeleteFunc(volumes, func(v volumespec.Volume) bool {
		labelled := !filter.Contains("label") || v.Claimed && filter.MatchKVList("label", labels[v.Name])
		idle := !l.Changed("unused") || !v.IdleSince.IsZero() && now.Sub(v.IdleSince) >= l.unused
		return !labelled || !idle || !matches(filter, v) || l.orphans && !orphan(v)
	}), nil
}

// orphan excludes registered volumes, which are waiting for a claim.
func orphan(v volumespec.Volume) bool {
	return v.Phase == volumespec.Ready && !v.Claimed && !v.Available && len(v.Services)+len(v.Tasks) == 0
}

func matches(f filters.Args, v volumespec.Volume) bool {
	phase := string(v.Phase)
	if v.Available && v.Phase == volumespec.Ready {
		phase = "available"
	}
	return hasPrefix(f, "id", v.ID) && hasPrefix(f, "name", v.Name, v.Ref) && equals(f, "class", v.Class) && equals(f, "driver", string(v.Location.Driver)) &&
		equals(f, "node", v.Node, v.Location.NodeID) && equals(f, "phase", phase) && equals(f, "service", v.Services...)
}

// equals reports whether the filter key is absent or has one of the values.
func equals(f filters.Args, key string, values ...string) bool {
	return !f.Contains(key) || slices.ContainsFunc(f.Get(key), func(want string) bool { return slices.Contains(values, want) })
}

// hasPrefix reports whether the filter key is absent or is a prefix of one of the values.
func hasPrefix(f filters.Args, key string, values ...string) bool {
	return !f.Contains(key) || slices.ContainsFunc(f.Get(key), func(prefix string) bool {
		return slices.ContainsFunc(values, func(v string) bool { return strings.HasPrefix(v, prefix) })
	})
}

func inspect(s *command.Shell) *command.Command {
	c := inspectCommand(s, "VOLUME", "volumes", func(ctx context.Context, api *client.Client, ref string) (any, error) {
		v, err := api.InspectVolume(ctx, ref)
		if err == nil {
			return v, nil
		}
		if claim, claimErr := api.InspectClaim(ctx, ref); claimErr == nil {
			return claim, nil
		}
		return nil, err
	})
	c.Long, c.Completes = "The name of a claim that has no volume yet, or several, shows the claim.", "volume"
	return c
}

func inspectCommand(s *command.Shell, operand, plural string, get func(ctx context.Context, api *client.Client, ref string) (any, error)) *command.Command {
	var (
		i command.InspectFlags
		f = &command.Flags{}
	)
	f.Add((*command.TemplateValue)(&i.Format), "string", "format,f", `Print with TEMPLATE (Go template) or "json"`)
	return &command.Command{
		Name: "inspect", Operands: "[OPTIONS] " + operand + " [" + operand + "...]", Short: "Display detailed information on one or more " + plural,
		Flags: f, Min: 1, Max: -1,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return s.Inspect(&i, args, func(ref string) (any, []byte, error) {
				object, err := get(ctx, api, ref)
				return object, nil, err
			}, nil)
		}),
	}
}
