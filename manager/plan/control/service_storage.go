package control

import (
	"cmp"
	"slices"
	"strings"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// CheckStorageService checks the change of a service that is or was a CSI driver or a fence. It compares
// two views, because one deploy may move a role to another service.
func CheckStorageService(before, after *state.View, serviceID string) error {
	after = after.Whole()
	if err := checkUniqueRoles(after, after.Service(serviceID)); err != nil {
		return apierr.At("Run.CSI", err)
	}
	old := before.Service(serviceID)
	if old == nil {
		return nil
	}
	driver := driverOf(before, old)
	isLost := func(role runspec.CSIRole) bool { return after.CSIService(driver.Name, role) == nil }
	if slices.ContainsFunc(driver.Roles, isLost) {
		if err := CheckDetached(before, old); err != nil {
			return err
		}
	}
	if after.ServiceByName(old.Spec.Name) == nil {
		return fenceInUse(before, old, fencedClaims(after, old))
	}
	return nil
}

// checkStorageChanges is CheckStorageService for the changes to a single service.
func checkStorageChanges(v *state.View, serviceID string, changes []state.Change) error {
	draft := state.NewDraft(v.Whole())
	if err := draft.Add(changes); err != nil {
		return err
	}
	return CheckStorageService(v, draft.View(), serviceID)
}

// checkDriver checks the planned changes if they give the service other CSI roles.
func (a *admission) checkDriver(changes []state.Change) error {
	was := driverOf(a.view, a.old)
	is := query.Deref(query.Deref(a.Run).CSI)
	if was.Name == is.Name && slices.Equal(was.Roles, is.Roles) {
		return nil
	}
	return checkStorageChanges(a.view, a.ID, changes)
}

// CheckDetached fails if s is a CSI driver that has attached disks.
func CheckDetached(v *state.View, s *state.Service) error {
	return driverInUse(v, s, attachedDisks(v, s))
}

// CheckStackStorage refuses the removal of a stack whose CSI driver or fence is needed outside it.
// The stack's own services are no obstacle, because they are removed first.
func CheckStackStorage(v *state.View, stack string) error {
	all := v.Whole()
	isForeign := func(s *state.Service) bool { return s.Spec.Labels[stackspec.Label] != stack }
	for s := range v.ServicesOfStack(stack) {
		disks := slices.DeleteFunc(attachedDisks(v, s), func(d *state.Disk) bool {
			p := all.VolumeOfDisk(d.LocationID)
			return p == nil || !slices.ContainsFunc(binding.Services(all, p), isForeign)
		})
		claims := slices.DeleteFunc(fencedClaims(all, s), func(c *state.VolumeClaim) bool {
			return c.Spec.Labels[stackspec.Label] == stack && !slices.ContainsFunc(binding.ClaimServices(all, c), isForeign)
		})
		if err := cmp.Or(driverInUse(v, s, disks), fenceInUse(v, s, claims)); err != nil {
			return err
		}
	}
	return nil
}

// driverOf returns the zero value if s is nil or no driver.
func driverOf(v *state.View, s *state.Service) runspec.CSI {
	if s == nil {
		return runspec.CSI{}
	}
	return query.Deref(v.CSIOf(s.ID, s.Revision))
}

func checkUniqueRoles(v *state.View, s *state.Service) error {
	driver := driverOf(v, s)
	for _, role := range driver.Roles {
		for other := range v.Services() {
			if other.ID != s.ID && v.CSIOf(other.ID, other.Revision).Provides(driver.Name, role) {
				return apierr.Conflict("service %s also has the role %s of CSI driver %s: choose another name for the driver, "+
					"or remove that service; to rename a service of a stack, deploy with --prune", other.Spec.Name, role, driver.Name)
			}
		}
	}
	return nil
}

func attachedDisks(v *state.View, s *state.Service) (disks []*state.Disk) {
	plugin := driverOf(v, s).Name
	if plugin == "" {
		return nil
	}
	for d := range v.Whole().Disks() {
		if d.Parameters.Plugin == plugin && len(d.Attachments) > 0 {
			disks = append(disks, d)
		}
	}
	return disks
}

func driverInUse(v *state.View, s *state.Service, disks []*state.Disk) error {
	if len(disks) == 0 {
		return nil
	}
	var names []string
	for _, d := range disks {
		switch p := v.Whole().VolumeOfDisk(d.LocationID); {
		case p == nil:
			names = append(names, "disk "+d.Handle)
		case v.PersistentVolume(p.ID) == nil:
			names = append(names, "a volume of another stack")
		default:
			names = append(names, query.VolumeRef(v, p))
		}
	}
	slices.Sort(names)
	return apierr.Conflict("service %s runs CSI driver %s, which has attached volumes (%s): "+
		"first remove the services that use them, or scale those to 0, and wait until the disks are detached",
		s.Spec.Name, driverOf(v, s).Name, strings.Join(slices.Compact(names), ", "))
}

// fencedClaims returns the claims whose failover runs s.
func fencedClaims(v *state.View, s *state.Service) (claims []*state.VolumeClaim) {
	for _, class := range v.VolumeClasses() {
		if !strings.EqualFold(class.Fence.Service(), s.Spec.Name) {
			continue
		}
		for c := range v.VolumeClaims() {
			if c.Spec.Class == class.Name && c.Spec.Failover != nil {
				claims = append(claims, c)
			}
		}
	}
	return claims
}

func fenceInUse(v *state.View, s *state.Service, claims []*state.VolumeClaim) error {
	if len(claims) == 0 {
		return nil
	}
	var names []string
	for _, c := range claims {
		if v.VolumeClaim(c.Spec.Name) != nil {
			names = append(names, c.Spec.Name)
		}
	}
	class := claims[0].Spec.Class
	if len(names) == 0 { // they are new, or out of the caller's scope
		return apierr.Conflict("service %s is the fence of class %s, which has volumes with failover: first give the class another --fence",
			s.Spec.Name, class)
	}
	return apierr.Conflict(`service %s is the fence of volumes with failover (%s): first give class %s another --fence, `+
		`or turn failover off for each, as in "shoal volume update --failover none %s"`, s.Spec.Name, strings.Join(names, ", "), class, names[0])
}
