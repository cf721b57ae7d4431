package engine

import (
	"archive/tar"
	"bytes"
	"context"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"

	"github.com/containerd/errdefs"
)

// PauseImage has one file, PauseProgram, which sleeps until it is killed.
const (
	PauseImage   = "shoal-pause:1"
	PauseProgram = "/pause"
)

// ImportPauseImage creates PauseImage without a registry.
func (e *Engine) ImportPauseImage(ctx context.Context) error {
	program, err := pauseProgram(runtime.GOARCH)
	if err != nil {
		return err
	}
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	if err := w.WriteHeader(&tar.Header{Name: PauseProgram[1:], Mode: 0o755, Size: int64(len(program))}); err != nil {
		return err
	}
	_, err = w.Write(program)
	if err := errors.Join(err, w.Close()); err != nil {
		return err
	}
	return e.importImage(ctx, PauseImage, &archive)
}

// pauseProgram returns a static executable that repeats one blocking system call. The daemon's
// own program would cost megabytes for each task, and is not on the host if it runs in a container.
func pauseProgram(arch string) ([]byte, error) {
	switch arch {
	case "amd64":
		return executable(elf.EM_X86_64, []byte{
			0xb8, 34, 0, 0, 0, // mov eax, SYS_pause
			0x0f, 0x05, // syscall
			0xeb, 0xf7, // jmp to the start
		})
	case "arm64":
		return executable(elf.EM_AARCH64, []uint32{
			0xd2800000, 0xd2800001, 0xd2800002, 0xd2800003, // mov x0 to x3, 0
			0xd2800928, // mov x8, SYS_ppoll
			0xd4000001, // svc 0
			0x17fffffa, // b to the start
		})
	}
	return nil, fmt.Errorf("pods with several containers need an amd64 or arm64 node, not %s: %w", arch, errdefs.ErrFailedPrecondition)
}

// executable wraps machine code in a little-endian ELF file with one segment.
func executable[T byte | uint32](machine elf.Machine, code []T) ([]byte, error) {
	const base, headerSize, segmentSize, maxPageSize = 0x400000, 64, 56, 0x10000
	size := uint64(headerSize + segmentSize + binary.Size(code)) //nolint:gosec // positive
	header := elf.Header64{
		Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
		Type:  uint16(elf.ET_EXEC), Machine: uint16(machine), Version: uint32(elf.EV_CURRENT),
		Entry: base + headerSize + segmentSize, Phoff: headerSize, Ehsize: headerSize, Phentsize: segmentSize, Phnum: 1,
	}
	segment := elf.Prog64{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R | elf.PF_X), Vaddr: base, Filesz: size, Memsz: size, Align: maxPageSize}
	var file bytes.Buffer
	for _, part := range []any{header, segment, code} {
		if err := binary.Write(&file, binary.LittleEndian, part); err != nil {
			return nil, err
		}
	}
	return file.Bytes(), nil
}
