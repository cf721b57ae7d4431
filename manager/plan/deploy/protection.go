package deploy

import (
	"fmt"
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// protection is a setting of a claim that protects its data. Only whoever has set it removes it.
type protection struct {
	key     string // in x-claim
	removal string // the flags of "volume update" that remove it
	isSet   func(*volumespec.Claim) bool
	equal   func(a, b *volumespec.Claim) bool
	copy    func(to, from *volumespec.Claim)
}

func protectionAt[T any](key, removal string, field func(*volumespec.Claim) **T) protection {
	return protection{
		key: key, removal: removal,
		isSet: func(c *volumespec.Claim) bool { return *field(c) != nil },
		equal: func(a, b *volumespec.Claim) bool { return state.SameJSON(*field(a), *field(b)) },
		copy:  func(to, from *volumespec.Claim) { *field(to) = *field(from) },
	}
}

const (
	failoverKey = "failover"
	standbyKey  = "standby"

	removeFailover = "--failover none"
)

// protections lists failover before the standby that it needs.
func protections() []protection {
	return []protection{
		protectionAt("backup", "--backup-to ''", func(c *volumespec.Claim) **volumespec.BackupPolicy { return &c.Backup }),
		protectionAt(failoverKey, removeFailover, func(c *volumespec.Claim) **volumespec.Failover { return &c.Failover }),
		protectionAt("quiesce", "--quiesce-pre '' --quiesce-post '' --quiesce-timeout 0 --quiesce-pause-timeout 0",
			func(c *volumespec.Claim) **volumespec.Quiesce { return &c.Quiesce }),
		protectionAt("snapshots", "--snapshot-every 0", func(c *volumespec.Claim) **volumespec.Schedule { return &c.Snapshots }),
		protectionAt(standbyKey, "--standby-every 0", func(c *volumespec.Claim) **volumespec.Standby { return &c.Standby }),
	}
}

// missingProtections returns those that old has and next lacks.
func missingProtections(old, next *volumespec.Claim) []protection {
	return slices.DeleteFunc(protections(), func(x protection) bool { return !x.isSet(old) || x.isSet(next) })
}

// onlyProtections returns the value of state.VolumeClaim.Declared for a claim in a stack's files.
func onlyProtections(spec *volumespec.Claim) *volumespec.Claim {
	declared := &volumespec.Claim{Name: spec.Name}
	for _, x := range protections() {
		x.copy(declared, spec)
	}
	return declared
}

// mergedClaim is a claim of the files, with the protections of the stored one that they cannot remove.
type mergedClaim struct {
	spec     volumespec.Claim
	declared *volumespec.Claim
	// contested are kept although the files may be meant to remove them.
	contested []protection
	// tuned keep the value that an operator has given them, and replaced lose it.
	tuned, replaced []protection
}

// mergeProtections removes a protection only if it is as the files have last set it, and keepAll is false.
func mergeProtections(old *state.VolumeClaim, wanted volumespec.Claim, keepAll bool) mergedClaim {
	m := mergedClaim{spec: wanted, declared: onlyProtections(&wanted)}
	earlier := query.Deref(old.Declared)
	for _, x := range missingProtections(&old.Spec, &wanted) {
		isRequired := x.key == standbyKey && m.spec.Failover != nil
		mayBeDeclared := old.Declared == nil || x.isSet(&earlier)
		switch {
		case keepAll:
			x.copy(m.declared, &earlier)
		case x.equal(&old.Spec, &earlier) && !isRequired:
			continue
		case mayBeDeclared:
			m.contested = append(m.contested, x)
		}
		x.copy(&m.spec, &old.Spec)
	}
	if old.Declared != nil {
		m.keepTuned(old, keepAll)
	}
	return m
}

// keepTuned lets the files replace what an operator has set only if they have changed that protection too.
// Fewer kept backups or snapshots would delete data.
func (m *mergedClaim) keepTuned(old *state.VolumeClaim, keepAll bool) {
	for _, x := range protections() {
		isTuned := x.isSet(&old.Spec) && !x.equal(&old.Spec, old.Declared)
		switch {
		case !isTuned || x.equal(&old.Spec, &m.spec):
		case keepAll || x.equal(&m.spec, old.Declared):
			x.copy(&m.spec, &old.Spec)
			m.tuned = append(m.tuned, x)
		default:
			m.replaced = append(m.replaced, x)
		}
	}
}

func (m *mergedClaim) warnings() (list []string) {
	if len(m.tuned) > 0 {
		list = append(list, fmt.Sprintf(`volume %s keeps these settings as "shoal volume update" has changed them, unlike its files: %s; `+
			`copy them from "shoal volume claim inspect %[1]s" to the files, or change them back`, m.spec.Name, keysOf(m.tuned)))
	}
	if len(m.replaced) > 0 {
		list = append(list, fmt.Sprintf(`volume %s gets these settings from its changed files, in place of those from "shoal volume update": %s`,
			m.spec.Name, keysOf(m.replaced)))
	}
	if len(m.contested) > 0 {
		list = append(list, m.removalAdvice())
	}
	return list
}

// removalAdvice says how to remove the contested protections.
func (m *mergedClaim) removalAdvice() string {
	var flags []string
	for _, x := range m.contested {
		if x.key == standbyKey && m.spec.Failover != nil && !slices.Contains(flags, removeFailover) {
			flags = append(flags, removeFailover)
		}
		flags = append(flags, x.removal)
	}
	return fmt.Sprintf(`volume %s keeps these settings although its files lack them, because an operator may rely on them: %s; `+
		`to remove them, run "shoal volume update %s %[1]s"`, m.spec.Name, keysOf(m.contested), strings.Join(flags, " "))
}

func keysOf(list []protection) string {
	var keys []string
	for _, x := range list {
		keys = append(keys, x.key)
	}
	return strings.Join(keys, ", ")
}

// recordDeclared stores which protections of a claim come from the files. It is no change to the stack.
func (p *StackPlan) recordDeclared(declared *volumespec.Claim) error {
	claim := *p.view().VolumeClaim(declared.Name)
	if state.SameJSON(claim.Declared, declared) {
		return nil
	}
	claim.Declared = declared
	return p.put(state.Put(&claim))
}

// noteProtections warns if a claim loses a protection, and remembers it in case the deploy fails.
func (p *StackPlan) noteProtections(old, next volumespec.Claim) {
	removed := missingProtections(&old, &next)
	if len(removed) == 0 {
		return
	}
	warning := fmt.Sprintf("volume %s loses these settings, because its definition now lacks them: %s; "+
		"once this deploy has succeeded, a rollback of the stack does not restore them", old.Name, keysOf(removed))
	p.Out.Warnings = append(p.Out.Warnings, warning)
	p.protected = append(p.protected, old)
}

// unconfirmed returns the protections that were removed since the last successful deploy of s, which may be nil.
func unconfirmed(s *state.Stack) []volumespec.Claim {
	if s == nil || s.Phase != stackspec.Deploying && s.Phase != stackspec.Failed {
		return nil
	}
	return s.Protected
}

// restoreProtections returns them to their claims when a deploy that has not succeeded is rolled back.
func (p *StackPlan) restoreProtections() error {
	if p.back == nil {
		return nil
	}
	for _, before := range slices.Backward(unconfirmed(p.base.Stack(p.stack))) {
		claim := p.view().VolumeClaim(before.Name)
		if claim == nil || p.foreign(claim.Spec.Labels) != nil || len(missingProtections(&before, &claim.Spec)) == 0 {
			continue
		}
		if err := p.put(state.Put(withProtections(*claim, &before))); err != nil {
			return err
		}
	}
	return nil
}

// withProtections adds the protections of before that a claim lacks.
func withProtections(claim state.VolumeClaim, before *volumespec.Claim) *state.VolumeClaim {
	declared := query.Deref(claim.Declared)
	for _, x := range missingProtections(before, &claim.Spec) {
		x.copy(&claim.Spec, before)
		x.copy(&declared, before)
		if x.key != failoverKey {
			continue
		}
		// Failover is valid only with the settings that it had.
		claim.Spec.Standby = before.Standby
		claim.Spec.OnNodeLoss = before.OnNodeLoss
		if declared.Standby != nil {
			declared.Standby = before.Standby
		}
	}
	if claim.Declared != nil {
		claim.Declared = &declared
	}
	return &claim
}
