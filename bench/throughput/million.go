package main

import (
	"context"
	"io"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"grapevine.example/grapevine"
)

// The wait after the last job, in which a repeat still counts and the daemons can free their disks.
const afterTime = 10 * time.Second

// measureMillion lets jobs wait without a worker, restarts all daemons, and then runs the jobs.
func measureMillion(string) []figure {
	// A file gives the DNS probe a service that needs no client to return after the restart.
	check(os.Mkdir("services", 0o700))
	check(os.WriteFile("services/web.toml", []byte("name = \"web\"\nport = 80\n"), 0o600))
	q := openGroup(defaults)
	must(grapevine.Request[any](background, daemons[0], "PUT", "groups/bench",
		map[string]string{"topic": topic}))
	await("the group at each daemon", q.isEmpty)
	idleMB, stopFolders, stopDNS := sizesMB("VmRSS"), watchFolders(), watchDNS()

	published := publishTenths(q.batched)
	firstPeakMB := sizesMB("VmHWM")
	dnsBefore := stopDNS()

	begun := time.Now()
	stopDaemons(0, 1, 2)
	stopTime := time.Since(begun)
	startDaemons(0, 1, 2)
	stopDNS = watchDNS()
	for _, daemon := range daemons {
		awaitSuccess("a ready daemon", func(ctx context.Context) error {
			_, err := grapevine.Request[any](ctx, daemon, "GET", "ready", nil)
			return err
		})
	}
	restartTime := time.Since(begun)
	expectsErrors.Store(false)

	figures := workTenths(q)
	dnsAfter := stopDNS()
	before, after := growthMB(idleMB, firstPeakMB), growthMB(idleMB, sizesMB("VmHWM"))
	peakMB, endMB := stopFolders(), foldersMB()
	log.Printf("# each daemon: idle_MB=%.1f, growth_MB=%.1f before the restart, %.1f after it",
		idleMB, before, after)
	log.Printf("# each state folder: peak_MB=%.1f, end_MB=%.1f", peakMB, endMB)
	return append(figures, published,
		figure{"stop_s", stopTime.Seconds()}, figure{"restart_s", restartTime.Seconds()},
		figure{"growth_MB", max(slices.Max(before), slices.Max(after))},
		figure{"folder_peak_MB", slices.Max(peakMB)}, figure{"folder_end_MB", slices.Max(endMB)},
		figure{"dns_max_ms", max(dnsBefore[0].Value, dnsAfter[0].Value)},
		figure{"dns_failed", dnsBefore[1].Value + dnsAfter[1].Value})
}

func publishTenths(p publisher) figure {
	payload, times := makePayload(smallBytes), []time.Time{time.Now()}
	for number := int64(1); number <= *waitingCount; number++ {
		p.send(stamp(payload, number))
		if number%(*waitingCount/10) == 0 {
			p.flush()
			times = append(times, time.Now())
		}
	}
	printTenths("published", times)
	return figure{"published_per_s", float64(*waitingCount) / times[10].Sub(times[0]).Seconds()}
}

func workTenths(q queue) []figure {
	var mutex sync.Mutex
	var times []time.Time // The first job, and the end of each tenth.
	l, begun := newLedger(inBatches), time.Now()
	for host := range jobHostCount {
		q.work(host, manySlots, func(payload []byte) {
			mutex.Lock()
			defer mutex.Unlock()
			if times == nil {
				times = append(times, time.Now())
			}
			if done := l.record(host, payload); done > 0 && done%(*waitingCount/10) == 0 {
				times = append(times, time.Now())
			}
		})
	}
	await("the first job after the restart", func() bool { return l.group[0].received.Load() > 0 })
	done, rate, lost := l.group.drain(*waitingCount, begun)
	mutex.Lock()
	printTenths("finished", times)
	first := figure{"first_job_s", times[0].Sub(begun).Seconds()}
	mutex.Unlock()
	if done == *waitingCount {
		await("the daemons to forget the finished jobs", q.isEmpty)
	}
	time.Sleep(afterTime)
	mutex.Lock()
	defer mutex.Unlock()
	return []figure{rate, lost, {"repeated", float64(l.repeated)}, first}
}

func printTenths(verb string, times []time.Time) {
	var rates []float64
	for index, end := range times[1:] {
		rates = append(rates, float64(*waitingCount/10)/end.Sub(times[index]).Seconds())
	}
	log.Printf("# each tenth: %s_per_s=%.0f", verb, rates)
}

func growthMB(from, to []float64) (growth []float64) {
	for host := range from {
		growth = append(growth, to[host]-from[host])
	}
	return growth
}

// foldersMB counts the allocated blocks in each state folder.
func foldersMB() []float64 {
	sizes := make([]float64, jobHostCount)
	for host := range sizes {
		check(filepath.Walk(folderOf(host), func(_ string, info fs.FileInfo, err error) error {
			if os.IsNotExist(err) { // The daemon has just removed the file.
				return nil
			}
			if err == nil {
				sizes[host] += float64(info.Sys().(*syscall.Stat_t).Blocks) * 512 / 1e6
			}
			return err
		}))
	}
	return sizes
}

// watchFolders returns a function that ends the watch, and has the largest size of each folder.
func watchFolders() (stop func() []float64) {
	ctx, cancel := context.WithCancel(background)
	peaks := make([]float64, jobHostCount)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		sample(ctx, 100*time.Millisecond, func(int) {
			for host, size := range foldersMB() {
				peaks[host] = max(peaks[host], size)
			}
		})
	})
	return func() []float64 { cancel(); watcher.Wait(); return peaks }
}

// watchDNS runs probeDNS from the daemon's first answer on. The probe is a process of its own, so
// that it never waits for the goroutines of the publisher or the workers.
func watchDNS() (stop func() []figure) {
	await("the service", func() bool { return resolve(0) == nil })
	probe := exec.Command(must(os.Executable()), "-inside", "dns")
	input, probed := must(probe.StdinPipe()), make(chan []figure)
	go func() { probed <- must(figuresOf(probe)) }()
	return func() []figure { check(input.Close()); return <-probed }
}

// probeDNS asks the publisher's daemon until the standard input ends.
func probeDNS() []figure {
	ctx, cancel := context.WithCancel(background)
	go func() { must(io.ReadAll(os.Stdin)); cancel() }()
	times, failed := sampleDNS(ctx, 0)
	return []figure{{"dns_max_ms", percentileMs(times, 100)}, {"dns_failed", failed}}
}
