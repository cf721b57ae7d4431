// Package firstgc postpones the first garbage collection of the program that imports it until the heap has 16 MiB.
// The libraries allocate 7 MB while they are initialized, and most commands end before a collection could help.
//
// Go initializes the first package by import path whose imports are initialized. Import nothing here that needs package
// net: the libraries that allocate most would then come first.
package firstgc

import (
	"runtime"
	"runtime/debug"
)

// percent multiplies the runtime's smallest heap goal of 4 MiB.
const percent = 400

func init() { //nolint:gochecknoinits // main would run too late
	configured := debug.SetGCPercent(percent)
	garbage := new(*byte) // a pointer, because small objects without one share their allocation
	runtime.AddCleanup(garbage, func(percent int) { debug.SetGCPercent(percent) }, configured)
}
