package loopdisk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// slowdisk builds tools/slowdisk once. The program is an open file without a name, so nothing has to remove it later.
var slowdisk = sync.OnceValues(func() (program *os.File, err error) {
	module, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "slowdisk-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	source := filepath.Join(filepath.Dir(strings.TrimSpace(string(module))), "tools", "slowdisk")
	if err := run("env", "CGO_ENABLED=0", "go", "build", "-C", source, "-buildvcs=false", "-o", dir); err != nil {
		return nil, err
	}
	return os.Open(filepath.Join(dir, "slowdisk"))
})

// startDrive serves an image at dir/disk through tools/slowdisk, without its delays. The program ends when dir is unmounted and unused.
func startDrive(image, dir string) error {
	program, err := slowdisk()
	if err = errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	fd, err := syscall.Open("/dev/fuse", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open /dev/fuse: %w", err)
	}
	connection := os.NewFile(uintptr(fd), "/dev/fuse")
	// The program runs outside the test's mount namespace. Inside, it would keep the mounts of a killed test alive,
	// and its own exit would unmount an ext4 that waits for it.
	drive := exec.Command("nsenter", "--mount", "--target", strconv.Itoa(os.Getppid()), "/dev/fd/4", image, "/dev/fd/3")
	drive.ExtraFiles, drive.Stderr, drive.SysProcAttr = []*os.File{connection, program}, os.Stderr, &syscall.SysProcAttr{Setpgid: true}
	err = syscall.Mount("slowdisk", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", fd))
	if err == nil {
		err = drive.Start()
	}
	if err = errors.Join(err, connection.Close()); err != nil {
		return err
	}
	go func() { _ = drive.Wait() }() // it prints its own errors
	return os.WriteFile(filepath.Join(dir, "delay"), []byte("0"), 0)
}
