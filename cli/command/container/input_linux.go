package container

import (
	"os"

	"golang.org/x/sys/unix"
)

func pipeHasData(pipe *os.File) bool {
	waiting, err := unix.IoctlGetInt(int(pipe.Fd()), unix.TIOCINQ)
	return err == nil && waiting > 0
}
