// Command testcpu runs a test program in its own session, and appends its CPU seconds and its directory
// to the file $SHOAL_CPU_LOG. Pass it to go test -exec.
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

func main() {
	err := run(os.Getenv("SHOAL_CPU_LOG"), os.Args[1:])
	if failed, isExit := errors.AsType[*exec.ExitError](err); isExit && failed.Exited() {
		os.Exit(failed.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "testcpu:", err)
		os.Exit(1)
	}
}

func run(log string, command []string) error {
	runtime.LockOSThread() // only the children of this thread inherit its counter
	counter, errCounter := openCounter()
	test := exec.Command(command[0], command[1:]...)
	test.Stdin = os.Stdin
	test.Stdout = os.Stdout
	test.Stderr = os.Stderr
	// The scheduler shares the processors between sessions. In that of make, a test's load generator would get
	// a fraction of one share, beside the compiler and the other tests, while each daemon of a lab has a whole one.
	test.SysProcAttr = &unix.SysProcAttr{Setsid: true, Pdeathsig: unix.SIGINT}
	errTest := test.Run()
	if errCounter != nil { // a container may forbid it, and the test's result does not depend on it
		return errTest
	}
	defer counter.Close()
	return errors.Join(errTest, record(log, counter))
}

// openCounter counts the CPU time of all descendants. The usage that wait returns lacks the hosts of a lab,
// because nobody waits for the processes of a PID namespace that ends.
func openCounter() (*os.File, error) {
	event := unix.PerfEventAttr{Type: unix.PERF_TYPE_SOFTWARE, Config: unix.PERF_COUNT_SW_TASK_CLOCK, Bits: unix.PerfBitInherit}
	fd, err := unix.PerfEventOpen(&event, 0, -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), "counter"), nil
}

func record(log string, counter *os.File) error {
	var used time.Duration
	if err := binary.Read(counter, binary.NativeEndian, &used); err != nil {
		return err
	}
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	out, err := os.OpenFile(log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "%.1f %s\n", used.Seconds(), dir)
	return errors.Join(err, out.Close())
}
