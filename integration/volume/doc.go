// Package volume tests claims, moves, snapshots, backups and standbys on real engines.
package volume
