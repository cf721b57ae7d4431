// Package observer checks the exit codes of releases, rollbacks and scalings, and the list of problems, against what clients see.
//
// It deploys ordinary programs with untuned compose files on real engines, and believes nothing
// that shoal prints or reports through its API. The tables of events, verdicts and outages are in
// event_docker_test.go, verdict_docker_test.go and outage_docker_test.go, and the steps of the
// journey in journey_docker_test.go.
package observer
