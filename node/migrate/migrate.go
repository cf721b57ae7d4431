// Package migrate converts the files of a state directory from formats that the daemon no longer reads.
//
// Each step recognizes its old format by the content, and replaces files atomically, so it can be interrupted and repeated.
// It writes only formats that the previous release reads, because a node may be downgraded. A step leaves a file that is
// missing or damaged to its reader, whose error has the remedy.
package migrate

import (
	"fmt"

	"shoal/node/statedir"
)

// Run converts a state directory that the caller has locked, and has not read yet.
func Run(dir statedir.Dir) error {
	for _, identity := range []statedir.Dir{dir, dir.Earlier()} {
		if err := addDataKeyHeader(identity); err != nil {
			return fmt.Errorf("convert %s: %w", identity.DataKey(), err)
		}
		if err := encryptNodeKey(identity); err != nil {
			return fmt.Errorf("encrypt the private key in %s: %w", identity.CertDir(), err)
		}
	}
	return nil
}
