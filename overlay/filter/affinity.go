package filter

import (
	"crypto/sha256"
	"encoding/binary"
	"net/netip"

	"github.com/google/nftables/expr"
)

// affinityBuckets is the number of groups into which client addresses are hashed.
const affinityBuckets = 256

// assignBuckets chooses a backend for each bucket by rendezvous hashing. All nodes and ports
// choose alike, and a bucket moves only if its backend leaves, or to one that has come.
func assignBuckets(backends []netip.AddrPort) []netip.AddrPort {
	buckets, best := make([]netip.AddrPort, affinityBuckets), make([]uint64, affinityBuckets)
	for _, backend := range backends {
		key := append([]byte{0}, backend.Addr().AsSlice()...)
		for i := range affinityBuckets {
			key[0] = byte(i)
			sum := sha256.Sum256(key)
			if score := binary.BigEndian.Uint64(sum[:]); score >= best[i] {
				buckets[i], best[i] = backend, score
			}
		}
	}
	return buckets
}

// clientBucket puts the bucket of the source address into reg. Without a seed, the kernel would choose one for each rule.
func clientBucket(f family) []expr.Any {
	hash := &expr.Hash{SourceRegister: reg, DestRegister: reg, Length: f.length, Modulus: affinityBuckets, Seed: 1, Type: expr.HashTypeJenkins}
	return rule(isFamily(f), []expr.Any{saddr(f), hash})
}
