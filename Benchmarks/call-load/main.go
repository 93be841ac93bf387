// call-load sends one kind of gRPC call to rustfs-metadata or to etcd, and prints one line of figures in the format of s3-load.
//
// It shares the cores with the servers, so it writes its own frames and messages, which costs a fraction of what a gRPC library does.
// Every status and every value is checked, and the first failure ends it.
package main

import (
	"flag"
	"fmt"
	"log"
	"math"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"
)

const usage = `call-load -server metadata|etcd -ports PORTS [OPTION…] KIND

put          writes the objects FIRST, FIRST+1, …, whose keys are scattered
transaction  writes ten of them at once
get          reads one of KEYS objects at random, linearizably
list         reads all KEYS objects under the prefix, with their values
watch        opens a watch with values for each client, and prints "watching". It prints a second line when each has seen CHANGES puts
             in order, and ends with its standard input. With -changes 0, each watches a prefix of its own that nobody writes to.
`

var (
	server         = flag.String("server", "metadata", "metadata or etcd")
	ports          = flag.String("ports", "", "ports on loopback, separated by commas; the clients are spread over them")
	clients        = flag.Int("clients", 64, "clients, each with one call at a time; up to 100 share a connection")
	seconds        = flag.Float64("seconds", math.Inf(1), "starts no call after this time")
	calls          = flag.Uint64("calls", math.MaxUint64, "ends after this many calls")
	first          = flag.Uint64("first", 0, "the number of the first object")
	keys           = flag.Uint64("keys", 1, "the number of objects for get and list")
	changes        = flag.Uint64("changes", 0, "the number of puts that each watch waits for")
	size           = flag.Int("size", 256, "the bytes in each value, at least 8")
	prefix         = flag.String("prefix", "key-", "what all keys start with")
	bucket         = flag.String("bucket", "bench", "where rustfs-metadata has the keys")
	protectionName = flag.String("protection", "best", "against retries of our writes: session, request-ids, none, or the best on offer")
	accessKey      = flag.String("access-key", "", "the access key, or the name of etcd's user (default: our root user, and none for etcd)")
	secretKey      = flag.String("secret-key", "", "its secret key or password")
	caFile         = flag.String("ca-file", "", "use TLS, and trust the authorities in this PEM file")
	patience       = flag.Duration("patience", 2*time.Minute, "fails if a server is silent for this long")
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func processorSeconds() float64 {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func isOneOf(text string, choices ...string) bool {
	for _, choice := range choices {
		if text == choice {
			return true
		}
	}
	return false
}

// connect opens the same number of connections to each port.
func connect(s *store) (connections []*connection) {
	for len(connections)*callsPerConnectionMax < *clients {
		for _, port := range strings.Split(*ports, ",") {
			c := dial("127.0.0.1:" + port)
			s.signIn(c)
			connections = append(connections, c)
		}
	}
	return connections
}

func runAll(connections []*connection) {
	var group sync.WaitGroup
	group.Add(len(connections))
	for _, c := range connections {
		go func(c *connection) {
			defer group.Done()
			c.run()
		}(c)
	}
	group.Wait()
}

func main() {
	log.SetFlags(0)
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	s, kind := stores[*server], flag.Arg(0)
	if s == nil || flag.NArg() != 1 || !isOneOf(kind, "put", "transaction", "get", "list", "watch") || *ports == "" ||
		!isOneOf(*protectionName, "best", "session", "request-ids", "none") || *clients < 1 || *keys < 1 || *size < stampBytes {
		flag.Usage()
		os.Exit(64)
	}
	// Idle threads of the scheduler spin, which would take time from the servers.
	runtime.GOMAXPROCS((runtime.NumCPU() + 3) / 4)
	fillPool()
	if kind == "watch" {
		runWatches(s, connect(s))
	} else {
		runCalls(s, kind, connect(s))
	}
}
