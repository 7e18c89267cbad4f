package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

// A line carries all traffic between the servers of a run. Servers listen on 10.0.1.N, and reach
// each other at 10.0.2.N, which leads to a TUN device. This program exchanges the two networks in
// each packet and sends it back, which leaves the checksums right.
type line struct {
	rate      string // As tc writes it. All hosts and both directions share it.
	roundTrip time.Duration
}

var hasLine bool

func addressOf(host int) string {
	if hasLine {
		return fmt.Sprint("10.0.1.", host+1)
	}
	return fmt.Sprint("127.0.1.", host+1)
}

func advertisedAddressOf(host int) string {
	return strings.Replace(addressOf(host), "10.0.1.", "10.0.2.", 1)
}

func (l line) under(measure func(string) []figure) func(string) []figure {
	return func(system string) []figure {
		l.open()
		return measure(system)
	}
}

func (l line) open() {
	device := must(syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_CLOEXEC, 0))
	request := struct {
		name  [16]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_TUN | syscall.IFF_NO_PI}
	copy(request.name[:], "line")
	if _, _, failure := syscall.Syscall(syscall.SYS_IOCTL, uintptr(device), syscall.TUNSETIFF,
		uintptr(unsafe.Pointer(&request))); failure != 0 {
		check(failure)
	}
	script := `ip address add 10.0.1.0/24 dev lo
		ip link set line up mtu 9000 txqueuelen 10000
		ip route add 10.0.2.0/24 dev line src 10.0.1.254`
	if l.rate != "" {
		script += "\ntc qdisc add dev line root tbf burst 256k latency 20ms rate " + l.rate
	}
	command := exec.Command("sh", "-ec", script)
	command.Stderr = os.Stderr
	check(command.Run())
	hasLine = true
	go l.carry(device)
}

func (l line) carry(device int) {
	type packet struct {
		bytes []byte
		due   time.Time
	}
	underWay := make(chan packet, 100_000)
	go func() {
		for each := range underWay {
			time.Sleep(time.Until(each.due))
			must(syscall.Write(device, each.bytes))
		}
	}()
	const sourceNetwork, targetNetwork = 14, 18 // The third byte of each address of IPv4.
	for room := make([]byte, 9000); ; {
		bytes := room[:must(syscall.Read(device, room))]
		if bytes[0]>>4 != 4 {
			continue
		}
		bytes[sourceNetwork], bytes[targetNetwork] = bytes[targetNetwork], bytes[sourceNetwork]
		if l.roundTrip == 0 {
			must(syscall.Write(device, bytes))
		} else {
			underWay <- packet{append([]byte(nil), bytes...), time.Now().Add(l.roundTrip / 2)}
		}
	}
}
