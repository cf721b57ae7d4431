package service

import "shoal/api/jobspec"

// scheduleValue is --schedule. Its policy is nil unless the flag is given.
type scheduleValue struct{ policy *jobspec.Policy }

func (v *scheduleValue) Set(text string) (err error) {
	if text == "none" {
		v.policy = &jobspec.Policy{}
		return nil
	}
	v.policy, err = jobspec.Parse(text)
	return err
}

func (v *scheduleValue) String() string {
	if v.policy == nil {
		return ""
	}
	return v.policy.String()
}
