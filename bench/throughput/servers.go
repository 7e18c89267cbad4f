package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"grapevine.example/grapevine"
)

const serverVariable = "THROUGHPUT_SERVER" // Names the program of this run.

// Each run is a process with a network of its own, so it has one cluster and fixed ports.
var (
	servers []int               // The process id of each host. Host 0 publishes or writes.
	daemons []*grapevine.Client // A client of each host, if the servers are Grapevine's.

	overlayKey    string
	stopped       sync.Map    // The ids of the processes that may end.
	expectsErrors atomic.Bool // The row has stopped a daemon on purpose.
)

func folderOf(host int) string { return fmt.Sprintf("%s/h%d", must(os.Getwd()), host) }
func natsURL(host int) string  { return fmt.Sprint("nats://127.0.0.1:", 4222+host) }

func serve(host int, arguments string) {
	output := must(os.Create(folderOf(host) + ".log"))
	command := exec.Command(os.Getenv(serverVariable), strings.Fields(arguments)...)
	command.Env, command.Stderr = []string{"PATH=" + os.Getenv("PATH")}, output
	check(command.Start())
	if host == len(servers) {
		servers = append(servers, 0)
	}
	servers[host] = command.Process.Pid
	go func() {
		err := command.Wait()
		if _, mayEnd := stopped.Load(command.Process.Pid); mayEnd {
			return
		}
		log.Fatalf("%serror: %s has ended: %v", must(os.ReadFile(output.Name())), command.Path, err)
	}()
}

func newClient(host int) *grapevine.Client {
	return must(grapevine.New(grapevine.Options{State: folderOf(host), Overlay: "bench",
		OnError: func(err error) {
			if !expectsErrors.Load() {
				log.Print(err)
			}
		}}))
}

// startDaemons starts all at once, and returns when clients can find them.
func startDaemons(hosts ...int) {
	for _, host := range hosts {
		serve(host, fmt.Sprintf(`agent --config empty.toml --services services --overlay bench
			--key %s --name h%d --state h%[2]d --bind %s:9471 --dns-bind %[3]s:8600
			--advertise %s:9471 --seed %s:9471 --http-bind 127.0.0.1:0 %s`, overlayKey, host,
			addressOf(host), advertisedAddressOf(host), advertisedAddressOf(0), *agentFlags))
	}
	for _, host := range hosts {
		await("a daemon", func() bool {
			_, err := os.Stat(folderOf(host) + "/run.json")
			return err == nil
		})
	}
}

// stopDaemons stops all at once, and returns when their processes have ended.
func stopDaemons(hosts ...int) {
	expectsErrors.Store(true)
	for _, host := range hosts {
		stopped.Store(servers[host], true)
		check(syscall.Kill(servers[host], syscall.SIGTERM))
	}
	for _, host := range hosts {
		await("the end of a daemon", func() bool { return syscall.Kill(servers[host], 0) != nil })
	}
}

func startGrapevine(count int) {
	key := must(exec.Command(os.Getenv(serverVariable), "keys", "generate").Output())
	check(os.WriteFile("empty.toml", nil, 0o600))
	overlayKey = string(key)
	for host := range count {
		startDaemons(host)
		daemons = append(daemons, newClient(host))
	}
	for _, daemon := range daemons {
		await("the members", func() bool { return len(must(daemon.Members(background))) == count })
	}
}

// metric sums over the labels and the given daemons.
func metric(name string, of ...*grapevine.Client) (sum float64) {
	pattern := regexp.MustCompile(`(?m)^grapevine_` + name + `\b.* (\S+)$`)
	for _, daemon := range of {
		text := must(grapevine.Request[string](background, daemon, "GET", "/metrics", nil))
		lines := pattern.FindAllStringSubmatch(text, -1)
		if lines == nil {
			log.Fatalf("error: the daemon has no metric %s: set GRAPEVINE_BINARY to a program of this checkout", name)
		}
		for _, line := range lines {
			sum += must(strconv.ParseFloat(line[1], 64))
		}
	}
	return sum
}

func makeCertificate(hostCount int) {
	names := "subjectAltName=IP:127.0.0.1"
	for host := range hostCount {
		names += ",IP:" + advertisedAddressOf(host)
	}
	check(exec.Command("openssl", strings.Fields(`req -x509 -nodes -subj /CN=bench -newkey ec
		-pkeyopt ec_paramgen_curve:P-256 -keyout key.pem -out cert.pem -addext `+names)...).Run())
}

const natsConfig = `server_name: h%d
listen: "127.0.0.1:%d"
http: "%s:8222"
cluster {
	name: bench
	listen: "%[3]s:6222"
	advertise: "%s:6222"
	routes: ["nats://%s:6222"]
	tls {cert_file: "cert.pem", key_file: "key.pem", ca_file: "cert.pem"}
}
`

// startNATS makes a full mesh with a server on each host.
func startNATS(count int) { startNATSWith(count, func(int) string { return "" }) }

func startNATSWith(count int, moreConfig func(host int) string) {
	const routesPerPeer = 4 // A pool of three, and one for the system account.
	makeCertificate(count)
	for host := range count {
		path := fmt.Sprintf("h%d.conf", host)
		config := fmt.Appendf(nil, natsConfig, host, 4222+host, addressOf(host),
			advertisedAddressOf(host), advertisedAddressOf(0))
		check(os.WriteFile(path, append(config, moreConfig(host)...), 0o600))
		serve(host, "-c "+path)
		await("a server", func() bool { return hasRoutes(host, 0) })
	}
	for host := range count {
		await("the routes", func() bool { return hasRoutes(host, routesPerPeer*(count-1)) })
	}
}

func hasRoutes(host, count int) bool {
	answer, err := http.Get("http://" + addressOf(host) + ":8222/varz")
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	var status struct{ Routes int }
	check(json.NewDecoder(answer.Body).Decode(&status))
	return status.Routes >= count
}

func startEtcd(count int) {
	makeCertificate(count)
	var peers []string
	for host := range count {
		peers = append(peers, fmt.Sprintf("h%d=https://%s:2380", host, addressOf(host)))
	}
	for host := range count {
		serve(host, fmt.Sprintf(`--name h%d --data-dir h%[1]d --initial-cluster %s
			--peer-cert-file cert.pem --peer-key-file key.pem --peer-trusted-ca-file cert.pem
			--listen-peer-urls https://%s:2380 --initial-advertise-peer-urls https://%[3]s:2380
			--listen-client-urls http://%[3]s:2379 --advertise-client-urls http://%[3]s:2379`,
			host, strings.Join(peers, ","), addressOf(host)))
	}
}
