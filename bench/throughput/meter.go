package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// meter has the processor time of all servers, of host 0, and of this program.
type meter struct {
	at                            time.Time
	serversUs, firstUs, clientsUs float64
}

func processorUs(pid int) float64 {
	var used unix.Timespec
	check(unix.ClockGettime(int32(^pid<<3|2), &used)) // The id that clock_getcpuclockid(3) makes.
	return float64(used.Nano()) / 1e3
}

func readMeter() meter {
	m := meter{at: time.Now(), firstUs: processorUs(servers[0]), clientsUs: processorUs(0)}
	for _, pid := range servers {
		m.serversUs += processorUs(pid)
	}
	return m
}

// costs divides the processor time since this reading by the work that was done.
func (m meter) costs(sent, delivered int64) []figure {
	now := readMeter()
	return []figure{
		{"servers_us", (now.serversUs - m.serversUs) / float64(max(delivered, 1))},
		{"first_us", (now.firstUs - m.firstUs) / float64(max(sent, 1))},
		{"clients_us", (now.clientsUs - m.clientsUs) / float64(max(delivered, 1))},
		{"peak_MB", largestMB("VmHWM")},
	}
}

func largestMB(field string) float64 { return slices.Max(sizesMB(field)) }

// sizesMB reads a field of each server's status.
func sizesMB(field string) (sizes []float64) {
	for _, pid := range servers {
		kibibytes := numberIn(fmt.Sprintf("/proc/%d/status", pid), field+`:\s*(\d+)`)
		sizes = append(sizes, kibibytes*1024/1e6)
	}
	return sizes
}

func numberIn(path, pattern string) float64 {
	found := regexp.MustCompile(pattern).FindSubmatch(must(os.ReadFile(path)))
	return must(strconv.ParseFloat(string(found[1]), 64))
}
