package compose

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/cli/load/option"
)

// run is what Docker's service spec has no field for; nil: the file asks for
// nothing of that.
func (c *converter) run(p path, s types.ServiceConfig, d *types.DeployConfig, bound []runspec.Port) *runspec.Spec {
	r := &runspec.Spec{
		Ports: bound, Addresses: c.addresses(p, s),
		Pull: c.pull(p, s), Platform: s.Platform, Domainname: s.DomainName, MacAddress: s.MacAddress,
		Privileged: s.Privileged, Runtime: s.Runtime, Annotations: s.Annotations, StorageOpt: s.StorageOpt, ShmSize: int64(s.ShmSize),
		IpcMode: container.IpcMode(s.Ipc), PidMode: container.PidMode(s.Pid), UTSMode: container.UTSMode(s.Uts),
		UsernsMode: container.UsernsMode(s.UserNSMode), CgroupnsMode: container.CgroupnsMode(s.Cgroup),
		Resources: runspec.Resources{
			CgroupParent: s.CgroupParent, CPUShares: s.CPUShares, CPUPeriod: s.CPUPeriod, CPUQuota: s.CPUQuota,
			CPURealtimePeriod: s.CPURTPeriod, CPURealtimeRuntime: s.CPURTRuntime, CpusetCpus: s.CPUSet,
			MemoryReservation: int64(s.MemReservation), MemorySwap: int64(s.MemSwapLimit), OomKillDisable: s.OomKillDisable,
		},
	}
	for _, ns := range []struct {
		key, given string
		allowed    []string
	}{
		{"ipc", s.Ipc, []string{"none", "private", "shareable", "host"}},
		{"pid", s.Pid, []string{"host"}},
		{"uts", s.Uts, []string{"host"}},
		{"userns_mode", s.UserNSMode, []string{"host"}},
	} {
		if strings.HasPrefix(ns.given, types.ServicePrefix) || strings.HasPrefix(ns.given, types.ContainerPrefix) {
			c.fail(p.next(ns.key), "%q: tasks cannot share a namespace with another container: remove it", ns.given)
			continue
		}
		c.oneOf(p.next(ns.key), ns.given, ns.allowed...)
	}
	if s.MacAddress != "" && s.NetworkMode != "bridge" {
		c.tolerate(p.next("mac_address"), "", "the cluster assigns MAC addresses unless network_mode is bridge")
		r.MacAddress = ""
	}
	if s.MemSwappiness != 0 {
		r.MemorySwappiness = new(int64(s.MemSwappiness))
	}
	r.PostStart, r.PreStop = c.hooks(p.next("post_start"), s.PostStart), c.hooks(p.next("pre_stop"), s.PreStop)
	c.lists(p, s, r)
	convertBlkio(s.BlkioConfig, r)
	r.DeviceRequests = append(r.DeviceRequests, deviceRequests(s.Gpus, "gpu")...)
	if reserved := d.Resources.Reservations; reserved != nil {
		r.DeviceRequests = append(r.DeviceRequests, deviceRequests(reserved.Devices, "")...)
	}
	if reflect.ValueOf(*r).IsZero() {
		return nil
	}
	return r
}

func (c *converter) hooks(p path, given []types.ServiceHook) (out []runspec.Hook) {
	for i, h := range given {
		if len(h.Command) == 0 {
			c.fail(p.item(i), "command is required")
		}
		hook := runspec.Hook{Cmd: h.Command, User: h.User, Privileged: h.Privileged, WorkingDir: h.WorkingDir}
		for _, name := range slices.Sorted(maps.Keys(h.Environment)) {
			value, set := h.Environment[name], true
			if value == nil {
				var here string
				here, set = c.in.lookup(name)
				value = &here
			}
			if set {
				hook.Env = append(hook.Env, name+"="+*value)
			}
		}
		out = append(out, hook)
	}
	return out
}

func (c *converter) pull(p path, s types.ServiceConfig) string {
	switch s.PullPolicy {
	case types.PullPolicyIfNotPresent:
		return runspec.PullMissing
	case types.PullPolicyAlways, types.PullPolicyMissing, types.PullPolicyNever, "":
		return s.PullPolicy
	case types.PullPolicyBuild:
		if s.Build == nil {
			c.fail(p.next("pull_policy"), `"build" needs a build section: add one`)
		}
		return ""
	}
	c.fail(p.next("pull_policy"), `time-based pull policy %q is not supported: use "always"`, s.PullPolicy)
	return ""
}

// lists has the values that have a syntax of their own.
func (c *converter) lists(p path, s types.ServiceConfig, r *runspec.Spec) {
	for _, text := range s.Expose {
		ports, err := option.Exposed(text)
		if err != nil {
			c.failAt(p.next("expose"), text, "%q: %v", text, err)
		}
		r.ExposedPorts = append(r.ExposedPorts, ports...)
	}
	for _, text := range s.SecurityOpt {
		opt, err := option.Security(text, func(name string) ([]byte, error) { return c.in.readEnvFile(absolute(c.in.dir, name), maxFile) })
		if err != nil {
			c.failAt(p.next("security_opt"), text, "%v", err)
		}
		r.SecurityOpt = append(r.SecurityOpt, opt)
	}
	for _, text := range s.Tmpfs {
		target, options, _ := strings.Cut(text, ":")
		if r.Tmpfs == nil {
			r.Tmpfs = map[string]string{}
		}
		if _, twice := r.Tmpfs[target]; twice || !strings.HasPrefix(target, "/") || target == "/" {
			c.failAt(p.next("tmpfs"), text, "%q is a duplicate or invalid path: use an absolute path such as /run", target)
		}
		r.Tmpfs[target] = options
	}
	for _, text := range s.DeviceCgroupRules {
		rule, err := option.CgroupRule(text)
		if err != nil {
			c.failAt(p.next("device_cgroup_rules"), text, `%v: use "TYPE MAJOR:MINOR MODE", such as "c 42:* rwm"`, err)
		}
		r.DeviceCgroupRules = append(r.DeviceCgroupRules, rule)
	}
	c.devices(p.next("devices"), s.Devices, r)
}

func (c *converter) devices(p path, all []types.DeviceMapping, r *runspec.Spec) {
	var cdi []string
	for _, given := range all {
		text := given.Source
		if strings.HasPrefix(text, "/") { // else CDI knows it
			text = fmt.Sprintf("%s:%s:%s", given.Source, cmp.Or(given.Target, given.Source), cmp.Or(given.Permissions, "rwm"))
		}
		device, err := option.Device(text)
		switch {
		case err != nil:
			c.failAt(p, given.Source, "%v", err)
		case device.CDI != "":
			cdi = append(cdi, device.CDI)
		default:
			r.Devices = append(r.Devices, device.DeviceMapping)
		}
	}
	if len(cdi) > 0 {
		r.DeviceRequests = append(r.DeviceRequests, container.DeviceRequest{Driver: "cdi", DeviceIDs: cdi})
	}
}
