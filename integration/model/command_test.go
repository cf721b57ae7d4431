package model

import (
	"bytes"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/api/volumespec"
	"shoal/cli"
)

// The exit codes of commands that may still take effect.
const exitTimeout, exitInterrupted = 124, 130

// shoal runs a command line. The ledger learns what it gives up, unless it is refused or fails.
func (c *cluster) shoal(line string) (output string, code int) {
	args := strings.Fields(line)
	undo := c.consent(args)
	ctx, cancel := context.WithTimeout(c.ctx, time.Minute) // the user presses Ctrl-C
	defer cancel()
	var out bytes.Buffer
	code = cli.Run(ctx, cli.Config{
		Args: append([]string{"--host", "unix://" + c.manager.path("shoal.sock")}, args...), Dial: c.dialer(c.manager),
		Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Getenv: func(string) string { return "" },
	})
	c.logf("$ shoal %s\n%sexit code %d", line, out.String(), code)
	if code != 0 && code != exitTimeout && code != exitInterrupted && ctx.Err() == nil {
		undo()
	}
	return out.String(), code
}

// consent applies what the help of a volume command says about the data that tasks get afterwards.
func (c *cluster) consent(args []string) (undo func()) {
	var names []string
	var change func(*dataset)
	is := func(command string) bool { return strings.HasPrefix(strings.Join(args, " "), "volume "+command+" ") }
	allow := func(ref string, records func(volumespec.Volume, *dataset) []record) {
		v, _ := c.api.InspectVolume(c.ctx, ref) // if this fails, so does the command
		names, change = c.datasetsOf(v), func(d *dataset) { d.allowed = slices.Concat(d.allowed, records(v, d)) }
	}
	switch {
	case is("promote"):
		allow(args[2], func(v volumespec.Volume, d *dataset) []record { return d.at(v.StandbyAt) })
	case is("snapshot restore"):
		taken := c.snapshotTime(args[3], args[4])
		allow(args[3], func(_ volumespec.Volume, d *dataset) []record { return d.at(taken) })
	case is("restore"):
		taken := c.backupTime(args[2])
		allow(args[2], func(_ volumespec.Volume, d *dataset) []record { return d.at(taken) })
	case is("rebind") && slices.Contains(args, "--empty"):
		allow(args[2], func(volumespec.Volume, *dataset) []record { return []record{anything} })
	case is("rebind"), is("undelete"):
		allow(args[2], func(volumespec.Volume, *dataset) []record { return []record{anyData} })
	case args[0] == "node" && args[1] == "rm":
		// It warns that a node which has not reported since a restore may have newer data.
		volumes, _ := c.api.ListVolumes(c.ctx, false) // if this fails, so does the command
		for _, v := range volumes {
			if slices.Contains(v.AwaitedNodes, args[len(args)-1]) {
				names = append(names, c.datasetsOf(v)...)
			}
		}
		change = func(d *dataset) { d.allowed = slices.Concat(d.allowed, []record{anyData}) }
	case is("rm"):
		// Removing a volume that a service mounts gives up nothing: it must be refused.
		v, _ := c.api.InspectVolume(c.ctx, args[2])
		names, change = slices.DeleteFunc(c.datasetsOf(v), c.seen.uses), func(d *dataset) { d.released = true }
	}
	return c.ledger.tentatively(names, change)
}

// datasetsOf returns the dataset of a volume. One that was discovered on a node may not know its replica.
func (c *cluster) datasetsOf(v volumespec.Volume) []string {
	return slices.DeleteFunc(c.ledger.names(), func(name string) bool {
		return name != datasetOf(v) && !strings.HasPrefix(name, datasetOf(v)+".")
	})
}

// tentatively changes datasets. undo reverts that for those on which no task has started since.
func (l *ledger) tentatively(names []string, change func(*dataset)) (undo func()) {
	before := map[string]dataset{}
	for _, name := range names {
		l.update(name, func(d *dataset) { before[name] = *d; change(d) })
	}
	return func() {
		for name, was := range before {
			l.update(name, func(d *dataset) {
				if d.writer == was.writer {
					d.allowed, d.released = was.allowed, was.released
				}
			})
		}
	}
}

// applyPolicies releases the data that on_scale_down and on_delete discard.
func (c *cluster) applyPolicies(v *view) {
	for _, name := range c.ledger.names() {
		w, removed := workloads()[workloadOf(name)], v.user(name) == nil
		if w.onDelete && removed || w.onScaleDown && !removed && !v.uses(name) {
			c.ledger.update(name, func(d *dataset) { d.released = true })
		}
	}
}

func (c *cluster) snapshotTime(ref, name string) time.Time {
	snapshots, _ := c.api.ListSnapshots(c.ctx, ref) // if this fails, so does the restore
	for _, s := range snapshots {
		if s.Name == name {
			return s.TakenAt
		}
	}
	return time.Now()
}

func (c *cluster) repository() volumespec.Repository {
	return volumespec.Repository{URL: filepath.Join(c.dir, "repository"), PasswordSecret: "password"}
}

// backupTime returns the time of a volume's newest backup.
func (c *cluster) backupTime(ref string) time.Time {
	v, _ := c.api.InspectVolume(c.ctx, ref) // if these fail, so does the restore
	backups, _ := c.api.ListVolumeBackups(c.ctx, volumespec.ListBackups{Repository: c.repository()})
	for _, b := range slices.Backward(backups) {
		if b.Volume == fullName(v) {
			return b.TakenAt
		}
	}
	return time.Now()
}
