// Package limit has the bounds on what others may cost a node: the numbers, all
// of them here, and who has used up what.
//
// A peer is bounded by what it has shown. Strangers share what their address may
// have; whoever has a certificate has an account of its own, so that a flood costs
// its maker and nobody else. Managers hold every key of the cluster and are not
// bounded, and neither is who may open the local socket: an operator gets in
// whatever happens on the network.
package limit

import (
	"time"

	"shoal/internal/docker/dockerlog"
)

// Connections to the cluster's port.
const (
	// HandshakeTime is far above what a handshake takes on a busy machine.
	HandshakeTime = 5 * time.Second
	// StrangersPerAddress lets as many hosts behind one address join, or come back, at once.
	StrangersPerAddress = 50
	// Strangers is 20 addresses' full share, and some 20 MiB of memory.
	Strangers = 1000
	// BadHandshakes are those that fail, of one address in a minute: a node that is
	// refused asks every few seconds.
	BadHandshakes = 300
	// ConnectionsPerCaller is enough to follow a hundred logs.
	ConnectionsPerCaller = 100
	// Streams that one HTTP/2 connection has open at a time. Managers send each
	// other the calls of all their clients on one.
	Streams = 1000
	// IdleTime ends HTTP connections on which nothing is asked.
	IdleTime = 5 * time.Minute
)

// Requests.
const (
	HeaderTime  = 10 * time.Second
	HeaderBytes = 64 << 10
	// Requests and Writes are per second and caller; the bursts are what a large
	// deploy sends at once. Who asks faster waits for up to Patience.
	Requests      = 50
	RequestsBurst = 200
	Writes        = 20
	WritesBurst   = 100
	Patience      = 2 * time.Second
	// Bodies of one caller that are read or worked on at a time.
	Bodies = 8
	// Body is far above any spec and far below what hurts a manager.
	Body = 4 << 20
	// StackBody holds six configs of the largest size, or thousands of services. All
	// of it goes into one entry of the log, which every manager has to take in before
	// the next heartbeat is missed.
	StackBody = 8 << 20
	// JoinBody bounds what a stranger can make a manager read.
	JoinBody = 64 << 10
	// Secret and Config are Swarm's: data must be smaller.
	Secret = 500 << 10
	Config = 1000 << 10
	// JSONDepth is several times that of any spec, and JSONValues are more than the
	// services have that fit into StackBody.
	JSONDepth  = 64
	JSONValues = 500_000
)

// Join tokens that are wrong and looked at, in a minute.
const (
	GuessesPerAddress = 5
	Guesses           = 60
)

// WaitingTasks is how many tasks of one service may wait for a node or an address. It
// is several batches of the scheduler, which therefore does not run out of work.
const WaitingTasks = 5000

// Streams of events and logs.
const (
	// Events is how many of them a reader may be behind, and how many can be replayed.
	Events = 1000
	// StalledTime is how long a reader of events may take nothing.
	StalledTime = 30 * time.Second
	// LogMessage is far above what engines put into one: they cut lines at 16 KiB.
	LogMessage = dockerlog.MaxMessage
	// SessionLine is the longest line of a worker to its manager.
	SessionLine = 16 << 20
)

// Gossip, before it is known who sends it.
const (
	GossipStreams = 32
	// GossipBytes of one stream: the state of 10,000 nodes is about 2 MiB.
	GossipBytes = 8 << 20
)
