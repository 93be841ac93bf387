// object-load sends one kind of S3 request to servers on loopback and prints one line of figures, in the format of s3-load.
//
// Unlike s3-load, it gives each object its own body, and builds each request as it is sent, so its memory does not depend on the
// number of keys. SIGTERM ends a run early, with its figures. Failed requests are counted, and the first one is logged.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand"
	"os/signal"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	kind      = flag.String("kind", "", "create (the bucket), put, copy, get, head, delete, or list (the page that follows a key)")
	ports     = flag.String("ports", "", "ports, separated by commas; the clients are spread over them")
	clients   = flag.Int("clients", 1, "connections, each with one request at a time")
	bucket    = flag.String("bucket", "bench", "the bucket")
	first     = flag.Uint64("first", 0, "the number of the first object")
	keys      = flag.Uint64("keys", 1, "the number of objects")
	sources   = flag.Uint64("sources", 1, "copies are made from this many objects, whose numbers start at 0")
	isOrdered = flag.Bool("ordered", false, "keys sort by their numbers, instead of being scattered")
	isRandom  = flag.Bool("random", false, "picks objects at random, instead of each one once")
	requests  = flag.Uint64("requests", math.MaxUint64, "ends after this many requests")
	seconds   = flag.Float64("seconds", math.Inf(1), "ends after this time")
	rate      = flag.Float64("rate", 0, "the most requests per second of all clients together; 0 is unlimited")
	size      = flag.Int("size", 256, "the bytes in each body, at least 8")
	hashAhead = flag.Uint64("hash-ahead", 0, "how many bodies to hash before the clock starts")
	retries   = flag.Int("retries", 0, "how often to repeat a failed request, once a second, before the run ends")
	accessKey = flag.String("access-key", "rustfsadmin", "the access key")
	secretKey = flag.String("secret-key", "rustfsadmin", "the secret key")
)

// histogram counts latencies in buckets that are 1% apart.
type histogram [2500]atomic.Uint64

func (h *histogram) add(latency time.Duration) {
	h[int(100*math.Log1p(float64(latency.Microseconds())))].Add(1)
}

// microseconds returns the latency that has the given rank, counted from the fastest.
func (h *histogram) microseconds(rank float64) float64 {
	for index := range h {
		if rank -= float64(h[index].Load()); rank <= 0 {
			return math.Expm1((float64(index) + 0.5) / 100)
		}
	}
	return 0
}

// run is what all clients share.
type run struct {
	context.Context
	stop                          func()
	start                         time.Time
	next, done, errors, abandoned atomic.Uint64
	latencies                     histogram
}

// drive finishes every request that it starts, so a run that is ended early leaves no gap in the objects' numbers.
func (r *run) drive(c *client) {
	for r.Err() == nil && time.Since(r.start).Seconds() < *seconds {
		index := r.next.Add(1) - 1
		if index >= *requests || !*isRandom && index >= *keys {
			return
		}
		if *rate > 0 {
			time.Sleep(time.Until(r.start.Add(time.Duration(float64(index) / *rate * 1e9))))
		}
		if *isRandom {
			index = rand.Uint64() % *keys
		}
		begin := time.Now()
		for attempt := 0; ; attempt++ {
			err := c.send(*first + index)
			if err == nil {
				break
			}
			if r.errors.Add(1) == 1 {
				log.Printf("%s of %s at %s: %v", *kind, key(*first+index), c.host, err)
			}
			if attempt == *retries {
				r.abandoned.Add(1)
				r.stop()
				return
			}
			time.Sleep(time.Second)
		}
		r.latencies.add(time.Since(begin))
		r.done.Add(1)
	}
}

func processorSeconds() float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func main() {
	var r run
	r.Context, r.stop = signal.NotifyContext(context.Background(), syscall.SIGTERM)
	log.SetFlags(0)
	flag.Parse()
	if methods[*kind] == "" || *ports == "" || *clients < 1 || *keys < 1 || *sources < 1 || *size < stampBytes {
		log.Fatal("object-load needs a known -kind, -ports, at least one client, key and source, and a -size of at least 8; see -help")
	}
	rand.Seed(time.Now().UnixNano())
	// Idle threads of the scheduler spin, which would take time from the servers.
	runtime.GOMAXPROCS((runtime.NumCPU() + 3) / 4)
	var source *bodies
	if *kind == "put" {
		source = newBodies()
	}
	targets := strings.Split(*ports, ",")
	before := processorSeconds()
	r.start = time.Now()
	var group sync.WaitGroup
	for number := 0; number < *clients; number++ {
		group.Add(1)
		go func(port string) {
			defer group.Done()
			r.drive(&client{host: "127.0.0.1:" + port, bodies: source, piece: make([]byte, 256<<10)})
		}(targets[number%len(targets)])
	}
	group.Wait()
	done := float64(r.done.Load())
	fmt.Printf("requests=%.0f requests_per_second=%.2f p50_us=%.0f p99_us=%.0f max_us=%.0f errors=%d abandoned=%d cpu_seconds=%.3f\n",
		done, done/time.Since(r.start).Seconds(), r.latencies.microseconds(done*0.5), r.latencies.microseconds(done*0.99),
		r.latencies.microseconds(done), r.errors.Load(), r.abandoned.Load(), processorSeconds()-before)
}
