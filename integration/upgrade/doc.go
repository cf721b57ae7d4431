// Package upgrade tests upgrades from each release, and the migration from Swarm, on real engines.
package upgrade
