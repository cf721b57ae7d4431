package sim

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	types "shoal/api"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// list is where the API has a thing. The first letter of its name says what it is: a
// service, a secret (x), a config (g), a network or a stack (k). No id begins with any of
// these letters: a name that is not there would pass for the beginning of an id that is.
func list(name string) string {
	return map[byte]string{'s': "/services", 'x': "/secrets", 'g': "/configs", 'n': "/networks", 'k': "/shoal/v1/stacks"}[name[0]]
}

// find returns the id of a thing, empty if there is none.
func (u *users) find(name string) string {
	var found struct{ ID string }
	if u.ask(http.MethodGet, list(name)+"/"+name, nil, &found) != nil {
		return ""
	}
	return found.ID
}

// set gives a secret or config another value, and makes it if there is none.
func (u *users) set(name string) {
	u.on(name, func() {
		key := u.key()
		data := []byte(name + " is " + strconv.Itoa(key))
		var next types.ValueSet
		err := u.askAs(key, http.MethodPost, "/shoal/v1"+list(name)+"/"+name+"/set", struct{ Data []byte }{data}, &next)
		var refused *refusal
		if errors.As(err, &refused) && refused.status == http.StatusNotFound {
			spec := swarm.SecretSpec{Annotations: swarm.Annotations{Name: name}, Data: data}
			err = u.ask(http.MethodPost, list(name)+"/create", spec, &next)
		}
		u.confirm(name, next.ID, err)
	})
}

// network makes a network that containers may be attached to.
func (u *users) network(name string) {
	u.on(name, func() {
		var made network.CreateResponse
		err := u.ask(http.MethodPost, "/networks/create", network.CreateRequest{Name: name, CreateOptions: network.CreateOptions{Driver: "overlay", Attachable: true}}, &made)
		u.confirm(name, made.ID, err)
	})
}

// toggle has a service use a secret, a config or a network, or no longer if it does.
func (u *users) toggle(spec *swarm.ServiceSpec, name string) {
	id, t := u.find(name), &spec.TaskTemplate
	if id == "" {
		return
	}
	had := len(t.Networks) + len(t.ContainerSpec.Secrets) + len(t.ContainerSpec.Configs)
	t.Networks = slices.DeleteFunc(t.Networks, func(n swarm.NetworkAttachmentConfig) bool { return n.Target == id })
	t.ContainerSpec.Secrets = slices.DeleteFunc(t.ContainerSpec.Secrets, func(r *swarm.SecretReference) bool { return r.SecretName == name })
	t.ContainerSpec.Configs = slices.DeleteFunc(t.ContainerSpec.Configs, func(r *swarm.ConfigReference) bool { return r.ConfigName == name })
	if len(t.Networks)+len(t.ContainerSpec.Secrets)+len(t.ContainerSpec.Configs) < had {
		return
	}
	switch name[0] {
	case 'n':
		t.Networks = append(t.Networks, swarm.NetworkAttachmentConfig{Target: id})
	case 'x':
		t.ContainerSpec.Secrets = append(t.ContainerSpec.Secrets, secretFile(id, name))
	default:
		t.ContainerSpec.Configs = append(t.ContainerSpec.Configs, configFile(id, name))
	}
}

func secretFile(id, name string) *swarm.SecretReference {
	return &swarm.SecretReference{SecretID: id, SecretName: name, File: &swarm.SecretReferenceFileTarget{Name: name, UID: "0", GID: "0", Mode: 0o400}}
}

func configFile(id, name string) *swarm.ConfigReference {
	return &swarm.ConfigReference{ConfigID: id, ConfigName: name, File: &swarm.ConfigReferenceFileTarget{Name: "/" + name, UID: "0", GID: "0", Mode: 0o400}}
}

// deploy makes a stack of two services, a network, a secret and a config. Another image
// comes with another secret.
func (u *users) deploy(stack, image, replicas string) {
	db, web, net := stack+"_db", stack+"_web", stack+"_net"
	options := []string{"network=" + net}
	s := stackspec.Spec{
		Services: []stackspec.Service{
			{ServiceSpec: specOf(db, imageGood, "1", options)},
			{ServiceSpec: specOf(web, image, replicas, append(options, "start-first")), DependsOn: []types.Dependency{{Service: db, Condition: types.Started}}},
		},
		Networks: []network.CreateRequest{{Name: net, CreateOptions: network.CreateOptions{Driver: "overlay"}}},
		Secrets:  []swarm.SecretSpec{{Annotations: swarm.Annotations{Name: stack + "_key"}, Data: []byte("key for " + image)}},
		Configs:  []swarm.ConfigSpec{{Annotations: swarm.Annotations{Name: stack + "_conf"}, Data: []byte("config of " + replicas)}},
	}
	c := s.Services[1].TaskTemplate.ContainerSpec
	c.Secrets, c.Configs = []*swarm.SecretReference{secretFile("", stack+"_key")}, []*swarm.ConfigReference{configFile("", stack+"_conf")}
	u.on(stack, func() {
		_ = u.ask(http.MethodPost, "/shoal/v1/stacks/"+stack, stackspec.Deploy{Spec: s, Prune: true, Atomic: image == imageCrashes}, nil) // it is being removed, or there is no leader
	})
}

// rollBack brings the spec of a service back that it had before.
func (u *users) rollBack(name string) {
	u.on(name, func() {
		var s swarm.Service
		if u.ask(http.MethodGet, "/services/"+name, nil, &s) != nil {
			return // as in change
		}
		_ = u.ask(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d&rollback=previous", s.ID, s.Version.Index), s.Spec, nil) // it has none
	})
}

// idOf is the id of the thing that has a name, empty if none has.
func idOf(v *state.View, name string) string {
	switch name[0] {
	case 'x':
		if x := v.SecretByName(name); x != nil {
			return x.ID
		}
	case 'g':
		if x := v.ConfigByName(name); x != nil {
			return x.ID
		}
	case 'n':
		if x := v.NetworkByName(name); x != nil {
			return x.ID
		}
	default:
		if x := v.ServiceByName(name); x != nil {
			return x.ID
		}
	}
	return ""
}

// removeAll removes all that users have made, stacks and services first: those use
// the rest.
func (u *users) removeAll(v *state.View) {
	for k := range v.Stacks() {
		u.remove(k.Name)
	}
	var rest []string
	for s := range v.Services() {
		if s.Spec.Labels[stackspec.Label] == "" {
			u.remove(s.Spec.Name)
		}
	}
	for x := range v.SecretsByPrefix("") {
		rest = append(rest, x.Spec.Name)
	}
	for x := range v.ConfigsByPrefix("") {
		rest = append(rest, x.Spec.Name)
	}
	for n := range v.Networks() {
		rest = append(rest, n.Spec.Name)
	}
	u.wait()
	slices.Sort(rest)
	for _, name := range slices.Compact(rest) {
		if strings.ContainsRune("xgn", rune(name[0])) { // others belong to a stack, or to the cluster
			u.remove(name)
		}
	}
	u.wait()
}
