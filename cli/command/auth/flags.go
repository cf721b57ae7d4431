package auth

import (
	"errors"
	"strconv"
	"time"

	"shoal/api/access"
	"shoal/cli/command"
	"shoal/internal/text/lazyregexp"
)

// RightsFlags are the flags that tokens and certificates share.
type RightsFlags struct {
	role   string
	stacks []string
	grants []access.Grant
	ttl    lifetime
	owner  string
}

// AddRightsFlags registers --role, --stack, --grant, --ttl and --owner.
func AddRightsFlags(f *command.Flags) *RightsFlags {
	r := AddRoleFlags(f)
	f.Add(&r.ttl, "duration", "ttl", "Expire after this time, such as 12h or 30d")
	f.Text(&r.owner, "owner", "Person or team that it is for").Def("you; NAME for root")
	return r
}

// AddRoleFlags is AddRightsFlags without --ttl and --owner.
func AddRoleFlags(f *command.Flags) *RightsFlags {
	r := &RightsFlags{}
	f.Choice(&r.role, "role", "Role: viewer, deployer or admin", string(access.Viewer), string(access.Deployer), string(access.Admin))
	command.AddListTo(f, &r.stacks, "stack", "Limit access to stacks whose name matches a pattern with * and ?")
	command.AddListTo(f, &r.grants, "grant", "Allow a deployer more, such as host-binds, privileged or network:NAME")
	return r
}

// Request returns the request that the flags describe.
func (r *RightsFlags) Request(name string) (access.CreateRequest, error) {
	request := access.CreateRequest{Name: name, Role: access.Role(r.role), Stacks: r.stacks, Grants: r.grants, TTL: time.Duration(r.ttl)}
	request.Owner = r.owner
	err := request.Validate()
	if r.role == "" {
		err = errors.New("--role is required: use viewer, deployer or admin")
	}
	if err != nil {
		return request, &command.ExitError{Code: command.CodeFlag, Err: err}
	}
	return request, nil
}

// lifetime is a positive duration that may also be given in days.
type lifetime time.Duration

var dayCount = lazyregexp.New(`^(\d{1,5})d$`)

func (l *lifetime) Set(text string) error {
	if days := dayCount.FindStringSubmatch(text); days != nil {
		n, _ := strconv.Atoi(days[1]) // the pattern has checked it
		text = strconv.Itoa(24*n) + "h"
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		return errors.New(`must be a positive duration such as "90m", "12h" or "30d"`)
	}
	*l = lifetime(d)
	return nil
}

func (l *lifetime) String() string { return "" }
