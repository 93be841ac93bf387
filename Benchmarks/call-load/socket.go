package main

import (
	"io"
	"net"
	"syscall"
	"unsafe"
)

// quietSocket reads and writes without telling Go's scheduler. Otherwise the first system call after each wait wakes the runtime's
// monitor thread, which then polls on the servers' cores. This is safe because the socket never blocks.
type quietSocket struct {
	net.Conn
	raw syscall.RawConn
}

func dialQuietly(address string) net.Conn {
	socket, err := net.DialTimeout("tcp", address, *patience)
	must(err)
	raw, err := socket.(*net.TCPConn).SyscallConn()
	must(err)
	return quietSocket{socket, raw}
}

// transfer makes one successful read or write. whenReady waits for the socket between attempts.
func transfer(whenReady func(func(uintptr) bool) error, systemCall uintptr, buffer []byte) (int, error) {
	var count uintptr
	var failure syscall.Errno
	err := whenReady(func(descriptor uintptr) bool {
		count, _, failure = syscall.RawSyscall(systemCall, descriptor, uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)))
		return failure != syscall.EAGAIN
	})
	switch {
	case err != nil:
		return 0, err
	case failure != 0:
		return 0, failure
	case count == 0:
		return 0, io.EOF
	}
	return int(count), nil
}

func (s quietSocket) Read(buffer []byte) (int, error) {
	return transfer(s.raw.Read, syscall.SYS_READ, buffer)
}

func (s quietSocket) Write(buffer []byte) (written int, err error) {
	for count := 0; written < len(buffer) && err == nil; written += count {
		count, err = transfer(s.raw.Write, syscall.SYS_WRITE, buffer[written:])
	}
	return written, err
}
