package kube

import (
	"cmp"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"shoal/api/jobspec"
)

const defaultBackoffLimit = 6

func (w *workload) job(f field, s *batchv1.JobSpec) {
	w.pod, w.podSpec = s.Template, f.at("template.spec")
	oneOf(w.podSpec.at("restartPolicy"), s.Template.Spec.RestartPolicy, corev1.RestartPolicyNever, corev1.RestartPolicyOnFailure)
	parallelism := *cmp.Or(s.Parallelism, new(int32(1)))
	w.service.Mode.ReplicatedJob = &swarm.ReplicatedJob{
		MaxConcurrent:    new(count(f.at("parallelism"), parallelism)),
		TotalCompletions: new(count(f.at("completions"), *cmp.Or(s.Completions, new(max(parallelism, 1))))),
	}
	retries := int(*cmp.Or(s.BackoffLimit, new(int32(defaultBackoffLimit))))
	if retries > jobspec.MaxRetries {
		retries = jobspec.MaxRetries
		f.at("backoffLimit").warn("reduced to the limit of %d", retries)
	}
	w.service.Job = &jobspec.Policy{Retries: &retries, Deadline: deadline(f.at("activeDeadlineSeconds"), s.ActiveDeadlineSeconds)}
	w.service.Job.SharedRetries = retries > 0 && *w.service.Mode.ReplicatedJob.TotalCompletions > 1
	if s.Completions == nil && parallelism > 1 {
		f.at("parallelism").warn("without completions, all %d tasks must succeed, where Kubernetes needs one", parallelism)
	}
	if ttl := s.TTLSecondsAfterFinished; ttl != nil {
		w.service.Job.TTL = seconds(max(*ttl, 1))
	}
	oneOf(f.at("completionMode"), valueOf(s.CompletionMode), batchv1.NonIndexedCompletion, batchv1.IndexedCompletion)
	w.indexed = valueOf(s.CompletionMode) == batchv1.IndexedCompletion
	if w.indexed {
		f.at("completionMode").warn("the hostname does not contain the index: read JOB_COMPLETION_INDEX")
	}
}

func deadline(f field, limit *int64) time.Duration {
	if limit != nil && *limit == 0 {
		f.warn("no effect: 0 sets no deadline")
	}
	return seconds(valueOf(limit))
}

func (w *workload) cronJob(s *batchv1.CronJobSpec) {
	f := w.at("spec")
	w.job(f.at("jobTemplate.spec"), &s.JobTemplate.Spec)
	policy := w.service.Job
	if err := cmp.Or(policy.Set(jobspec.CronKey, s.Schedule), (&jobspec.Policy{Cron: policy.Cron}).Validate()); err != nil {
		_, cause := jobspec.KeyOf(err)
		f.at("schedule").refuse("%v", cause)
	}
	oneOf(f.at("concurrencyPolicy"), s.ConcurrencyPolicy, batchv1.AllowConcurrent, batchv1.ForbidConcurrent, batchv1.ReplaceConcurrent)
	policy.Overlap = jobspec.Overlap(strings.ToLower(string(cmp.Or(s.ConcurrencyPolicy, batchv1.AllowConcurrent))))
	policy.TimeZone, policy.Paused = cmp.Or(valueOf(s.TimeZone), policy.TimeZone), valueOf(s.Suspend)
	policy.StartWithin = deadline(f.at("startingDeadlineSeconds"), s.StartingDeadlineSeconds)
	keep := func(key string, limit *int32, fallback int32) *int {
		if valueOf(limit) > jobspec.MaxKeep {
			f.at(key).warn("reduced to the limit of %d", jobspec.MaxKeep)
		}
		return new(min(int(*cmp.Or(limit, &fallback)), jobspec.MaxKeep))
	}
	policy.KeepOK = keep("successfulJobsHistoryLimit", s.SuccessfulJobsHistoryLimit, 3)
	policy.KeepFailed = keep("failedJobsHistoryLimit", s.FailedJobsHistoryLimit, 1)
}
