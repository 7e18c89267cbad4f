// Measures the highest rates of Grapevine beside NATS and etcd. README.md has the method.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

var (
	rowPattern         = flag.String("rows", "", "only the rows that match this regular expression")
	systemPattern      = flag.String("systems", "", "the same for grapevine, nats and etcd")
	isListing          = flag.Bool("list", false, "print the chosen rows, and measure nothing")
	runCount           = flag.Int("runs", 3, "the runs of each row; flood and million have one")
	loadTime           = flag.Duration("time", 2*time.Second, "the length of the load in each run")
	floodTime          = flag.Duration("flood", time.Minute, "the length of the flood")
	backlogMax         = flag.Int64("backlog", 20_000, "the most unfinished jobs")
	waitingCount       = flag.Int64("waiting", 1_000_000, "the jobs of the row million")
	memoryTime         = flag.Duration("memory", 0, "only run jobs for this long, and print memory")
	pullMax            = flag.Int("pull", 500, "the jobs in the buffer of a JetStream worker")
	windowMax          = flag.Int("window", 20_000, "JetStream's unacknowledged publishes")
	isConsumerInMemory = flag.Bool("memory-consumer", false, "JetStream's consumer has no files")
	agentFlags         = flag.String("agent", "", "further flags of 'grapevine agent'")
	inside             = flag.String("inside", "", "(internal) the run that this process makes")
	isUnbounded        = flag.Bool("unbounded", false, "(internal) the publisher has no lead")
	background         = context.Background()
)

// A row measures Grapevine and at most one peer. Its first figure is the one to compare.
type row struct {
	name    string
	peer    string
	measure func(system string) []figure
}

var rows = []row{
	{"events/3/128", "nats", bulkEvents(3, 128)},
	{"events/10/128", "nats", bulkEvents(10, 128)},
	{"events/1/128", "nats", bulkEvents(1, 128)},
	{"events/3/4k", "nats", bulkEvents(3, 4<<10)},
	{"events/3/256k", "nats", bulkEvents(3, 256<<10)},
	{"single/3/128", "nats", measureSingleEvents},
	{"line/1gbit/128", "nats", line{rate: "1gbit"}.under(bulkEvents(3, 128))},
	{"line/1gbit/4k", "nats", line{rate: "1gbit"}.under(bulkEvents(3, 4<<10))},
	{"line/40ms/128", "nats", line{roundTrip: 40 * time.Millisecond}.under(bulkEvents(3, 128))},
	{"line/40ms/4k", "nats", line{roundTrip: 40 * time.Millisecond}.under(bulkEvents(3, 4<<10))},
	{"away", "", measureAbsence},
	{"restart", "", measureRestart},
	{"events/python", "nats", scriptEvents("python3", "publish.py")},
	{"events/node", "nats", scriptEvents("node", "publish.mjs")},
	{"flood", "", measureFlood},
	{"burst", "", measureBurst},
	{"many", "nats", measureManyPublishers},
	{"jobs/flushed/batch", "nats", jobs(flushed, inBatches)},
	{"jobs/flushed/single", "nats", jobs(flushed, singly)},
	{"jobs/flushed/1slot", "nats", jobs(flushed, toOneSlot)},
	{"jobs/defaults/batch", "nats", jobs(defaults, inBatches)},
	{"jobs/defaults/single", "nats", jobs(defaults, singly)},
	{"jobs/unflushed/batch", "nats", jobs(unflushed, inBatches)},
	{"jobs/unflushed/single", "nats", jobs(unflushed, singly)},
	{memoryRow, "", measureJobMemory},
	{"million", "", measureMillion},
	{"keys/put/1", "etcd", keyWrites(1)},
	{"keys/put/64", "etcd", keyWrites(64)},
	{"keys/get/1", "etcd", keyReads(1)},
	{"keys/get/64", "etcd", keyReads(64)},
}

// systems returns those that the command line has chosen for this row.
func (r row) systems() []string {
	return slices.DeleteFunc([]string{"grapevine", r.peer}, func(system string) bool {
		return system == "" || (r.name == memoryRow) != (*memoryTime > 0) ||
			!must(regexp.MatchString(*rowPattern, r.name)) ||
			!must(regexp.MatchString(*systemPattern, system))
	})
}

func main() {
	log.SetFlags(0)
	flag.Parse()
	if *inside != "" {
		check(json.NewEncoder(os.Stdout).Encode(runInside()))
		return // The servers end with the namespace.
	}
	if flag.NArg() > 0 {
		log.Fatalf("error: %q is no option: choose rows with -rows", flag.Arg(0))
	}
	if min(*runCount, *pullMax, *windowMax) < 1 || min(*loadTime, *floodTime) <= 0 ||
		*backlogMax < 1 {
		log.Fatal("error: -runs, -time, -flood, -backlog, -pull and -window must be above 0")
	}
	if *waitingCount < 10 || *waitingCount%10 != 0 {
		log.Fatal("error: -waiting must be 10 or a multiple of it")
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return len(r.systems()) == 0 })
	if len(rows) == 0 {
		log.Fatal("error: no row matches -rows and -systems: -list alone prints all rows")
	}
	if *isListing {
		for _, r := range rows {
			fmt.Println(r.name, r.systems())
		}
		return
	}
	printVersions()
	warnWithoutDisk()
	ctx, stop := signal.NotifyContext(background, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	var failed []string
	for _, r := range rows {
		if ctx.Err() == nil && !runRow(ctx, r) {
			failed = append(failed, r.name)
		}
	}
	if len(failed) > 0 {
		log.Fatal("error: these rows failed: ", strings.Join(failed, ", "))
	}
}

func programOf(system string) string {
	programs := map[string]string{"grapevine": os.Getenv("GRAPEVINE_BINARY"),
		"nats": "nats-server", "etcd": "etcd"}
	return must(filepath.Abs(must(exec.LookPath(programs[system]))))
}

func printVersions() {
	fmt.Printf("# %d cores, load %.2f, rmem_max %.0f\n", runtime.NumCPU(),
		numberIn("/proc/loadavg", `(\S+)`), numberIn("/proc/sys/net/core/rmem_max", `(\d+)`))
	var systems []string
	for _, r := range rows {
		systems = append(systems, r.systems()...)
	}
	slices.Sort(systems)
	for _, system := range slices.Compact(systems) {
		text := string(must(exec.Command(programOf(system), "--version").Output()))
		fmt.Printf("# %s: %s\n", system, strings.Split(text, "\n")[0])
	}
}

// warnWithoutDisk does not refuse, because tests run the smallest sizes wherever TMPDIR is.
func warnWithoutDisk() {
	var system unix.Statfs_t
	check(unix.Statfs(os.TempDir(), &system))
	if kind := uint32(system.Type); kind == unix.TMPFS_MAGIC || kind == unix.RAMFS_MAGIC {
		fmt.Printf("# warning: %s is in memory, so the figures of jobs/, million and keys/put "+
			"mean nothing: set TMPDIR to a folder on a disk\n", os.TempDir())
	}
}

// The publishers of these rows also run without their lead, which can be faster or lose events.
var rowsWithLead = regexp.MustCompile(`^(events|line)/`)

// runRow lets the systems take turns, so that a change of the machine's speed affects both.
// The row shows each system's best rate without a loss.
func runRow(ctx context.Context, r row) (hasPassed bool) {
	results, unbounded, count := map[string]runs{}, map[string]runs{}, *runCount
	if r.name == "flood" || r.name == "million" || r.name == memoryRow {
		count = 1
	}
	for round := range count {
		for _, system := range r.systems() {
			figures, err := runApart(ctx, r.name, system)
			if err != nil {
				fmt.Printf("%-21s %-9s failed: %v\n", r.name, system, err)
				return false
			}
			results[system] = append(results[system], figures)
			if !rowsWithLead.MatchString(r.name) || len(unbounded[system]) < round {
				continue
			}
			// A publisher that its server disconnects fails the run, which is a loss too.
			figures, err = runApart(ctx, r.name, system, "-unbounded")
			if err == nil && !(runs{figures}).hasFault() {
				unbounded[system] = append(unbounded[system], figures)
			}
		}
	}
	hasPassed = !results["grapevine"].hasFault()
	for system, all := range unbounded {
		if len(all) == count && all.summary(0) > results[system].summary(0) {
			for index := range all {
				all[index] = append(all[index], figure{"unbounded", 1})
			}
			results[system] = all
		}
	}
	printRow(r, results)
	return hasPassed
}

// runApart gives a run its own network, processes and folder. In a user namespace, servers cannot
// exceed the kernel's limits of buffers, as under their systemd units.
func runApart(ctx context.Context, name, system string, flags ...string) ([]figure, error) {
	folder := must(os.MkdirTemp("", "throughput"))
	defer os.RemoveAll(folder)
	timeout := 2*time.Minute + *floodTime + *loadTime + *memoryTime
	if name == "million" {
		timeout += time.Duration(*waitingCount) * time.Millisecond // Nothing special in this value.
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	command := exec.CommandContext(ctx, "unshare", "--map-root-user", "--net", "--pid",
		"--kill-child", "--mount-proc", must(os.Executable()), "-inside", name+" "+system)
	command.Args = slices.Concat(command.Args, flags, os.Args[1:])
	command.Dir, command.Env = folder, append(os.Environ(), serverVariable+"="+programOf(system))
	return figuresOf(command)
}

func figuresOf(command *exec.Cmd) (figures []figure, err error) {
	command.Stderr = os.Stderr
	text, err := command.Output()
	if err == nil {
		err = json.Unmarshal(text, &figures)
	}
	return figures, err
}

func runInside() []figure {
	name, system, _ := strings.Cut(*inside, " ")
	switch name {
	case "probe":
		return probeServices()
	case "dns":
		return probeDNS()
	}
	check(exec.Command("ip", "link", "set", "lo", "up").Run())
	return rows[slices.IndexFunc(rows, func(r row) bool { return r.name == name })].measure(system)
}

func await(what string, isDone func() bool) {
	const timeout = time.Minute
	for begun := time.Now(); !isDone(); time.Sleep(20 * time.Millisecond) {
		if time.Since(begun) > timeout {
			log.Fatalf("error: waited %v for %s", timeout, what)
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal("error: ", err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
