package service

import "shoal/api/autoscale"

// policyValue is the value of --autoscale. The zero policy removes the stored one.
type policyValue struct{ policy *autoscale.Policy }

func (v *policyValue) Set(text string) (err error) {
	if text == "none" {
		v.policy = &autoscale.Policy{}
		return nil
	}
	v.policy, err = autoscale.Parse(text)
	return err
}

func (v *policyValue) String() string {
	if v.policy.IsZero() {
		return ""
	}
	return v.policy.String()
}

func (v *policyValue) removes() bool { return v.policy != nil && v.policy.IsZero() }
