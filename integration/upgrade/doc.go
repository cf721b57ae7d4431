// Package upgrade tests upgrades, and the migration from Swarm, on real engines.
package upgrade
