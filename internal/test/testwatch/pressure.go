package main

import (
	"fmt"
	"os"
	"runtime"
)

// pressure describes how busy the machine is, so that a reader can tell overload from a fault.
func pressure() string {
	return fmt.Sprintf("CPU pressure on %d cores: %s. I/O pressure: %s.", runtime.NumCPU(), readPressure("cpu"), readPressure("io"))
}

func readPressure(resource string) string {
	text, _ := os.ReadFile("/proc/pressure/" + resource) // only Linux has it
	return describePressure(string(text))
}

// describePressure returns the share of time in which at least one task waited for a resource.
func describePressure(text string) string {
	var recent, minute float64
	if _, err := fmt.Sscanf(text, "some avg10=%f avg60=%f", &recent, &minute); err != nil {
		return "unknown"
	}
	return fmt.Sprintf("%.0f%% over 10 s, %.0f%% over 1 min", recent, minute)
}
