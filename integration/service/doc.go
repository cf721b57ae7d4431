// Package service tests tasks, probes, scheduling, jobs and rolling updates on real engines.
package service
