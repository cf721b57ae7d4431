// Package observer checks the exit codes of releases, rollbacks and scalings against what clients see.
//
// It deploys ordinary programs with untuned compose files on real engines, and believes nothing
// that shoal prints or reports through its API. The tables of events and verdicts are in
// event_docker_test.go and verdict_docker_test.go.
package observer
