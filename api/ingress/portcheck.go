package ingress

import (
	"errors"
	"time"
)

// PortCheck is how long a new task has to accept connections on the port of a route. 0 is DefaultPortCheck.
type PortCheck time.Duration

const (
	// PortCheckOff makes a task ready whether or not it listens.
	PortCheckOff PortCheck = -1
	// DefaultPortCheck is long, because many programs migrate their data before they listen.
	DefaultPortCheck = 5 * time.Minute
)

func (c PortCheck) String() string {
	if c == PortCheckOff {
		return "off"
	}
	return time.Duration(c).String()
}

func parsePortCheck(text string) (PortCheck, error) {
	switch text {
	case "off", "false":
		return PortCheckOff, nil
	case "on", "true":
		return 0, nil
	}
	limit, err := time.ParseDuration(text)
	if err != nil || limit <= 0 {
		return 0, errPortCheck
	}
	return PortCheck(limit), nil
}

var errPortCheck = errors.New("use off, or the time that a task may take to listen, such as 10m")
