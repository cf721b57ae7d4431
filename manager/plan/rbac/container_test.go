package rbac

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func annotations(name, stack string) swarm.Annotations {
	return swarm.Annotations{Name: name, Labels: map[string]string{stackspec.Label: stack}}
}

func with(t testing.TB, v *state.View, changes ...state.Change) *state.View {
	t.Helper()
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		t.Fatal(err)
	}
	return draft.View()
}

// fixture has the stacks shop, shop_admin and bank, each with a network, secret and config.
func fixture(t testing.TB) *state.View {
	t.Helper()
	changes := []state.Change{
		state.Put(&state.Cluster{FeatureLevel: state.Level}),
		state.Put(&state.Node{ID: "manager", Addr: "192.0.2.1:12377"}),
		state.Put(&state.Network{ID: "lan", Spec: swarm.NetworkSpec{Annotations: annotations("shop_lan", "shop")}, NodeLocal: true}),
		state.Put(&state.PersistentVolume{ID: "etc", Name: "shop_etc", Location: volumespec.Location{Storage: volumespec.Storage{Driver: volumespec.Docker}, External: true}}),
		state.Put(&state.PersistentVolume{ID: "dir", Name: "shop_dir", Location: volumespec.Location{Storage: volumespec.Storage{Driver: volumespec.Host}}}),
		state.Put(&state.VolumeClaim{Spec: volumespec.Claim{Name: "shop_ledger", Labels: annotations("", "bank").Labels}}),
	}
	for _, stack := range []string{"shop", "shop_admin", "bank"} {
		changes = append(changes,
			state.Put(&state.Stack{Name: stack}),
			state.Put(&state.Network{ID: "n-" + stack, Spec: swarm.NetworkSpec{Annotations: annotations(stack+"_net", stack)}}),
			state.Put(&state.Secret{ID: "s-" + stack, Spec: swarm.SecretSpec{Annotations: annotations(stack+"_key", stack)}}),
			state.Put(&state.Config{ID: "c-" + stack, Spec: swarm.ConfigSpec{Annotations: annotations(stack+"_conf", stack), Data: []byte("hunter2")}}))
	}
	db, err := state.New()
	if err != nil {
		t.Fatal(err)
	}
	return with(t, db.View(), changes...)
}

// spec decodes a service of the stack shop.
func spec(t *testing.T, text string) api.ServiceSpec {
	t.Helper()
	s := api.ServiceSpec{Annotations: annotations("shop_web", "shop")}
	dec := json.NewDecoder(strings.NewReader(text))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&s); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

func putService(s api.ServiceSpec, revision uint64) []state.Change {
	stored := &state.Service{ID: s.Name, Spec: s.ServiceSpec, Revision: revision}
	stored.SetSettings(s.Settings)
	return []state.Change{state.Put(stored), state.Put(&state.Revision{ServiceID: s.Name, Number: revision, Spec: s.ServiceSpec, Run: s.Run})}
}

// putHook starts a release whose only service is a hook.
func putHook(s api.ServiceSpec) []state.Change {
	operation := appspec.Operation{ID: "op", Steps: []appspec.Step{{Type: appspec.StepHook, Revision: 1}}}
	return []state.Change{
		state.Put(&state.Release{Name: "shop", Operation: operation}),
		state.Put(&state.ReleaseContent{Release: "shop", Number: 1, Content: appspec.Content{Hooks: []appspec.Hook{{Service: s}}}}),
	}
}

func deployer(grants ...access.Grant) *access.Rights {
	return &access.Rights{Role: access.Deployer, Stacks: []string{"shop"}, Grants: grants}
}

func container(fields string) string { return `{"TaskTemplate":{"ContainerSpec":{` + fields + `}}}` }
func task(fields string) string      { return `{"TaskTemplate":{` + fields + `}}` }
func run(fields string) string       { return `{"Run":{` + fields + `}}` }
func volume(source string) string {
	return container(`"Mounts":[{"Type":"volume","Source":"` + source + `"}]`)
}

func driver(config string) string {
	return container(`"Mounts":[{"Type":"volume","Source":"shop_data","VolumeOptions":{"DriverConfig":` + config + `}}]`)
}

func TestGrants(t *testing.T) {
	v := fixture(t)
	for grant, specs := range map[access.Grant][]string{
		"": {
			container(`"CapabilityDrop":["ALL"],"CapabilityAdd":["CAP_NET_BIND_SERVICE","chown"],"OomScoreAdj":500,"Privileges":{"NoNewPrivileges":true}`),
			container(`"Secrets":[{"SecretID":"s-shop","SecretName":"shop_key"}],"Configs":[{"ConfigID":"c-shop"}],"Mounts":[{"Type":"tmpfs"},{"Type":"volume"}]`),
			volume("shop_data"), volume("{{.Service.Name}}-{{ .Task.Slot }}"),
			driver(`{"Options":{"type":"tmpfs","device":"tmpfs","o":"size=1m,uid=5"}}`),
			run(`"SecurityOpt":["no-new-privileges:true"],"IpcMode":"private","Runtime":"runc"`),
			task(`"Networks":[{"Target":"n-shop"},{"Target":"none"}],"LogDriver":{"Name":"local","Options":{"max-size":"1m"}}`),
			`{"EndpointSpec":{"Ports":[{"PublishedPort":443}]},"Autoscale":{"Max":3,"CPU":{"Percent":50}}}`,
			container(`"Mounts":[{"Type":"bind","Source":"/proc/shoal-shipped","ReadOnly":true}]`),
			built("postgres:shoal-0123456789abcdef"),
		},
		access.Engine: {built("postgres:15"), built("bank-web"), built("bank-web:shoal-fedcba9876543210")},
		access.HostBinds: {
			container(`"Mounts":[{"Type":"bind","Source":"/proc/shoal-shipped/../../etc","ReadOnly":true}]`),
			container(`"Mounts":[{"Type":"bind","Source":"/proc/shoal-shipped"}]`),
			container(`"Mounts":[{"Type":"bind","Source":"/var/run/docker.sock","ReadOnly":true}]`),
			run(`"Sidecars":[{"Spec":{"Mounts":[{"Type":"bind","Source":"/"}]}}]`),
			driver(`{"Name":"local","Options":{"type":"none","o":"bind","device":"/"}}`),
			driver(`{"Options":{"type":"tmpfs","o":"size=1m,rbind","device":"tmpfs"}}`),
			driver(`{"Options":{"type":"ext4","device":"/dev/sda1"}}`),
			driver(`{"Name":"local-persist"}`),
			volume("shop_etc"), volume("shop_dir"),
		},
		access.Privileged: {
			run(`"Privileged":true`), run(`"InitContainers":[{"Privileged":true}]`), run(`"PostStart":[{"Privileged":true}]`),
			run(`"Sidecars":[{"PreStop":[{"Privileged":true}]}]`), run(`"SecurityOpt":["systempaths=unconfined"]`), run(`"SecurityOpt":["seccomp:unconfined"]`),
			run(`"Runtime":"other"`), run(`"Annotations":{"org.systemd.property.X":"1"}`), run(`"CgroupParent":"/"`), run(`"OomKillDisable":true`), run(`"CpuRealtimeRuntime":1`),
			container(`"Privileges":{"SELinuxContext":{"Disable":true}}`), container(`"Privileges":{"Seccomp":{"Mode":"unconfined"}}`),
			container(`"Privileges":{"AppArmor":{"Mode":"disabled"}}`), container(`"OomScoreAdj":-1000`),
			container(`"Labels":{"shoal.attachment":"x"}`), container(`"Mounts":[{"Type":"volume","VolumeOptions":{"Labels":{"shoal.volume.location":"x"}}}]`),
		},
		access.Capabilities: {container(`"CapabilityAdd":["CAP_SYS_ADMIN"]`), container(`"CapabilityAdd":["all"]`), run(`"Sidecars":[{"Spec":{"CapabilityAdd":["NET_ADMIN"]}}]`)},
		access.Devices:      {run(`"Devices":[{"PathOnHost":"/dev/sda"}]`), run(`"DeviceCgroupRules":["a *:* rwm"]`), run(`"InitContainers":[{"DeviceRequests":[{}]}]`)},
		access.HostNamespaces: {
			run(`"PidMode":"host"`), run(`"IpcMode":"container:other"`), run(`"UTSMode":"host"`), run(`"UsernsMode":"host"`), run(`"CgroupnsMode":"host"`),
			task(`"Networks":[{"Target":"host"}]`), `{"Networks":[{"Target":"host"}]}`, task(`"Networks":[{"Target":"lan"}]`),
		},
		access.HostPorts:    {`{"EndpointSpec":{"Ports":[{"PublishedPort":22}]}}`, `{"EndpointSpec":{"Ports":[{"PublishedPort":12377}]}}`, run(`"Ports":[{"HostIP":"127.0.0.1","PublishedPort":2375}]`)},
		access.LogDrivers:   {task(`"LogDriver":{"Name":"syslog"}`), task(`"LogDriver":{"Options":{"syslog-address":"unix:///run/docker.sock"}}`)},
		access.ExternalURLs: {`{"Autoscale":{"Max":2,"Webhook":{"URL":"http://127.0.0.1:1"}}}`, `{"Autoscale":{"Max":2,"External":[{"URL":"http://127.0.0.1:1"}]}}`},
		"secret:bank_*": {
			container(`"Secrets":[{"SecretID":"s-bank","SecretName":"shop_key"}]`), container(`"Secrets":[{"SecretID":"s-shop","SecretName":"bank_key"}]`),
			container(`"Secrets":[{"SecretName":"bank_later"}]`), container(`"Secrets":[{"SecretName":"bank_key@1"}]`), `{"Autoscale":{"Max":2,"Webhook":{"Secret":"bank_key"}}}`,
		},
		"config:bank_conf": {container(`"Configs":[{"ConfigID":"c-bank"}]`)},
		"network:b*":       {task(`"Networks":[{"Target":"n-bank"}]`), task(`"Networks":[{"Target":"bank_net"}]`), task(`"Networks":[{"Target":"bridge"}]`)},
		"volume:*": {
			volume("bank_data"), volume("data"), volume("shopping_data"), volume("shop_admin_data"), volume("shop_ledger"),
			container(`"Mounts":[{"Type":"cluster","Source":"group:shop_all"}]`),
		},
	} {
		for _, text := range specs {
			for _, changes := range [][]state.Change{putService(spec(t, text), 1), putHook(spec(t, text)), putCloneJob(spec(t, text))} {
				if err := Admit(v, deployer(grant), changes); err != nil {
					t.Errorf("%s with the grant %q: %v", text, grant, err)
				}
				kind, _, _ := strings.Cut(string(grant), ":")
				if err := Admit(v, deployer(), changes); grant != "" && (!errdefs.IsPermissionDenied(err) || !strings.Contains(err.Error(), "grant "+kind)) {
					t.Errorf("%s without the grant %q: %v", text, grant, err)
				}
			}
		}
	}
	if err := Admit(v, deployer(), putService(spec(t, volume("shop_{{.Service.Labels.x}}")), 1)); err == nil {
		t.Error("a template chose the volume")
	}
}

func putCloneJob(job stackspec.Service) []state.Change {
	return []state.Change{state.Put(&state.StackRevision{Stack: "shop", Number: 9, Spec: stackspec.Spec{CloneJobs: []stackspec.Service{job}}})}
}

// A new field may give containers access to their host. List it here once containers checks it, or need not.
func TestEveryFieldIsReviewed(t *testing.T) {
	const features, resources = "Probes Env ExpandArgs Mounts NonRoot ", "CgroupParent CPUShares CPUPeriod CPUQuota CPURealtimePeriod CPURealtimeRuntime CpusetCpus CpusetMems " +
		"MemoryReservation MemorySwap KernelMemory MemorySwappiness OomKillDisable BlkioWeight BlkioWeightDevice BlkioDeviceReadBps BlkioDeviceWriteBps " +
		"BlkioDeviceReadIOps BlkioDeviceWriteIOps Devices DeviceCgroupRules DeviceRequests "
	const shared = features + resources + "Pull Platform Privileged SecurityOpt Runtime Tmpfs ShmSize PostStart PreStop "
	for typ, reviewed := range map[reflect.Type]string{
		reflect.TypeFor[runspec.Container](): shared + "Name Spec Limits",
		reflect.TypeFor[runspec.Spec](): shared + "ImageID Domainname MacAddress ExposedPorts Ports Addresses PublishAllPorts Annotations StorageOpt " +
			"IpcMode PidMode UTSMode UsernsMode CgroupnsMode Binds Volumes FSGroup MainName InitContainers Sidecars Identity StdinOnce Pod StartOrder CSI SelfImage",
		reflect.TypeFor[runspec.Volume](): "Name Mount Scratch Directory",
		reflect.TypeFor[swarm.ContainerSpec](): "Image Labels Command Args Hostname Env Dir User Groups Privileges Init StopSignal TTY OpenStdin ReadOnly Mounts " +
			"StopGracePeriod Healthcheck Hosts DNSConfig Secrets Configs Isolation Sysctls CapabilityAdd CapabilityDrop Ulimits OomScoreAdj",
		reflect.TypeFor[swarm.Privileges](): "CredentialSpec SELinuxContext Seccomp AppArmor NoNewPrivileges",
		reflect.TypeFor[swarm.TaskSpec]():   "ContainerSpec PluginSpec NetworkAttachmentSpec Resources RestartPolicy Placement Networks LogDriver ForceUpdate Runtime",
		reflect.TypeFor[mount.Mount]():      "Type Source Target ReadOnly Consistency BindOptions VolumeOptions ImageOptions TmpfsOptions ClusterOptions",
		reflect.TypeFor[api.Settings]():     "Rebalance DependsOn Autoscale Job Endpoints Scheduling NetworkPolicy Routes RouteOptions Strategy Traffic ImageUpdate",
		reflect.TypeFor[stackspec.Spec]():   "Services Networks Secrets Configs Claims ExternalVolumes Quota GeneratedSecrets CloneJobs Rehearse",
	} {
		for _, f := range reflect.VisibleFields(typ) {
			if !f.Anonymous && !slices.Contains(strings.Fields(reviewed), f.Name) {
				t.Errorf("%s.%s has not been reviewed for deployers and viewers", typ, f.Name)
			}
		}
	}
}

func TestOnlyClusterAdminsRunDrivers(t *testing.T) {
	s := spec(t, run(`"CSI":{"Name":"cloud","Roles":["controller"]}`))
	for _, rights := range []*access.Rights{deployer(access.HostGrants()...), {Role: access.Admin, Stacks: []string{"shop"}}} {
		for _, changes := range [][]state.Change{putService(s, 1), putHook(s)} {
			if err := Admit(fixture(t), rights, changes); err == nil || !strings.Contains(err.Error(), "CSI driver") {
				t.Errorf("%+v: got %v", rights, err)
			}
		}
	}
}
