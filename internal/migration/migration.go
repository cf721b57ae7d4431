// Package migration has what the client and the managers agree on for a migration from Swarm.
package migration

// PreviewStack is the name under which the client plans services that already run on Swarm.
const PreviewStack = "swarm-migration"
