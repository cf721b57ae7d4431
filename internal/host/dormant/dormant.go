// Package dormant holds a helper process before the program's other packages are initialized, until its parent closes
// a pipe or exits. Such a process needs a tenth of the memory of an initialized one.
//
// Go initializes the first package by import path whose imports are initialized. This package therefore imports only
// syscall: it then precedes time, and with that os, fmt and every large library.
package dormant

import "syscall"

const (
	variable = "SHOAL_DORMANT"
	// Env belongs in the environment of the helper, whose descriptor 3 must be the pipe.
	Env = variable + "=1"

	pipe        = 3
	headerBytes = 4
)

var lastMessage = await() //nolint:gochecknoglobals // it must be read during initialization

// LastMessage returns the last message that the parent has written whole, or nil.
func LastMessage() []byte { return lastMessage }

// Frame returns what the parent writes to the pipe to send a message.
func Frame(message []byte) []byte {
	frame := make([]byte, headerBytes, headerBytes+len(message))
	for i := range headerBytes {
		frame[i] = byte(len(message) >> (8 * i) & 0xff)
	}
	return append(frame, message...)
}

func await() (last []byte) {
	if _, isDormant := syscall.Getenv(variable); !isDormant {
		return nil
	}
	header := make([]byte, headerBytes)
	var next []byte
	for readFull(header) {
		size := 0
		for i, b := range header {
			size |= int(b) << (8 * i)
		}
		if size > cap(next) {
			next = make([]byte, size, 2*size)
		}
		next = next[:size]
		if !readFull(next) {
			break
		}
		last, next = next, last
	}
	return last
}

// readFull reports whether the pipe has filled the buffer before it was closed.
func readFull(buffer []byte) bool {
	for len(buffer) > 0 {
		n, err := syscall.Read(pipe, buffer)
		switch {
		case err == syscall.EINTR:
		case err != nil, n == 0:
			return false
		default:
			buffer = buffer[n:]
		}
	}
	return true
}
