// grpc-load sends one kind of request to etcd or to rustfs-metadata and prints one line of figures, in the words of s3-load.
// It uses real client libraries, for loads such as locks and leases. call-load measures the rates of simple calls.
//
// script/bench builds it, without modules: on Debian's golang-etcd-server-dev, and on what protoc makes of Protos.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

type result struct {
	latencies []int64 // Microseconds.
	answers   int
	errors    int
	lastAt    time.Time
}

// plan is what all clients share.
type plan struct {
	prefix string
	keys   int64
	// Requests a second of all clients; 0: as many as are answered.
	rate        float64
	start       time.Time
	measureFrom time.Time
	end         time.Time
	next        int64
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// inParallel calls work with each number below count, and waits for all calls.
func inParallel(count int, work func(number int)) {
	var group sync.WaitGroup
	group.Add(count)
	for number := 0; number < count; number++ {
		go func(number int) {
			defer group.Done()
			work(number)
		}(number)
	}
	group.Wait()
}

func processorSeconds() float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// due is when the request of a number is to begin.
func (p *plan) due(number int64) time.Time {
	return p.start.Add(time.Duration(float64(number) / p.rate * float64(time.Second)))
}

// run sends a request, waits for its answer, sends the next one.
func (p *plan) run(member store) result {
	var r result
	for p.rate > 0 || time.Now().Before(p.end) {
		number := atomic.AddInt64(&p.next, 1) - 1
		if number >= p.keys {
			return r
		}
		if p.rate > 0 {
			time.Sleep(time.Until(p.due(number)))
		}
		begin := time.Now()
		err := member.put(fmt.Sprintf("%s%d", p.prefix, number))
		now := time.Now()
		r.answers++
		if err != nil {
			if r.errors == 0 {
				log.Print(err)
			}
			r.errors++
		}
		if !now.Before(p.measureFrom) {
			r.latencies = append(r.latencies, now.Sub(begin).Microseconds())
			r.lastAt = now
		}
	}
	return r
}

func main() {
	server := flag.String("server", "", "`etcd` or metadata")
	endpoints := flag.String("endpoints", "", "`addresses` of the members, separated by commas")
	clients := flag.Int("clients", 64, "clients, each with one request at a time, spread over the members")
	connections := flag.Int("connections", 1, "connections to each member, which its clients share")
	seconds := flag.Float64("seconds", 5, "measured seconds, after those of warming up")
	warmUp := flag.Float64("warm-up", 1, "seconds of warming up")
	prefix := flag.String("prefix", "key-", "keys are PREFIX0, PREFIX1, …")
	keys := flag.Int64("keys", 10000, "distinct keys; a load ends after the last one")
	size := flag.Int("size", 256, "bytes of each value")
	name := flag.String("bucket", "bench", "where rustfs-metadata has the keys")
	rate := flag.Float64("rate", 0, "requests a second, all keys; 0: as many as are answered")
	watchers := flag.Int("watchers", 0, "put at a rate: watch the bucket so many times, and measure until a watcher has a put")
	leases := flag.Int("leases", 0, "keep so many leases alive meanwhile: a multiple of 100 times the batch")
	batch := flag.Int("batch", 1, "leases that are renewed together")
	first := flag.Uint64("first", 0, "fill: the number of the first object")
	isOrdered := flag.Bool("ordered", false, "fill: keys sort by their numbers, instead of being scattered")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "grpc-load --server etcd|metadata --endpoints ADDRESSES [OPTION…] put|changes|lock|expire|fill|center")
		fmt.Fprintln(os.Stderr, "changes reads what the change feed of the bucket has of KEYS puts.")
		fmt.Fprintln(os.Stderr, "lock hands one lock around the clients. expire lets KEYS leases end, at a rate or all at once.")
		fmt.Fprintln(os.Stderr, "fill writes KEYS of object-load's objects to rustfs-metadata, and prints nothing.")
		fmt.Fprintln(os.Stderr, "center overwrites and lists KEYS external bodies until it is stopped, and prints a line every SECONDS.")
		flag.PrintDefaults()
	}
	flag.Parse()
	kind := flag.Arg(0)
	kinds := map[string]bool{"put": true, "changes": true, "lock": true, "expire": true}
	kinds["fill"] = *server == "metadata" && *size >= 8
	kinds["center"] = *server == "metadata"
	if flag.NArg() != 1 || !kinds[kind] || *endpoints == "" || *batch < 1 || *leases%(holderCount**batch) != 0 ||
		*server != "etcd" && *server != "metadata" || *watchers > 0 && (kind != "put" || *rate <= 0) ||
		*keys < 1 || *clients < 1 || *connections < 1 {
		flag.Usage()
		os.Exit(64)
	}

	addresses := strings.Split(*endpoints, ",")
	value := strings.Repeat("b", *size)
	var pool []store
	for number := 0; number < len(addresses)**connections; number++ {
		address := addresses[number%len(addresses)]
		if *server == "etcd" {
			pool = append(pool, openEtcd(address, value))
		} else {
			pool = append(pool, openBucket(address, *name, value))
		}
	}
	if kind == "fill" {
		pool[0].(bucket).fill(*first, uint64(*keys), *isOrdered, *clients)
		return
	}
	if kind == "changes" {
		readChanges(pool[0], *keys)
		return
	}

	p := &plan{prefix: *prefix, keys: *keys, rate: *rate}
	if kind == "center" {
		runCenter(pool, *clients, p, time.Duration(*seconds*float64(time.Second)))
		return
	}
	var seen [][]sighting
	var ended *sync.WaitGroup
	if *watchers > 0 {
		// The last put ends them, and no clock.
		p.keys = int64(*rate * (*warmUp + *seconds))
		seen, ended = watchAll(pool, *watchers, false, p)
	}
	if *leases > 0 {
		defer holdLeases(pool, *leases, *batch)()
	}
	var contenders []contender
	for kind == "lock" && len(contenders) < *clients {
		contenders = append(contenders, pool[len(contenders)%len(pool)].contend(*prefix))
	}
	startProcessor := processorSeconds()
	p.start = time.Now()
	p.measureFrom = p.start.Add(time.Duration(*warmUp * float64(time.Second)))
	p.end = p.measureFrom.Add(time.Duration(*seconds * float64(time.Second)))
	results := make([]result, *clients)
	switch kind {
	case "lock":
		results[0] = handOver(contenders, p)
	case "expire":
		results[0] = expire(pool, *clients, p)
	default:
		inParallel(*clients, func(number int) { results[number] = p.run(pool[number%len(pool)]) })
	}
	if seen != nil {
		for _, r := range results {
			if r.errors > 0 {
				log.Fatal("watchers wait for puts that failed")
			}
		}
		ended.Wait()
		results = nil
		for _, each := range seen {
			results = append(results, delays(each, p))
		}
	}
	spent, lasted := processorSeconds()-startProcessor, time.Since(p.start).Seconds()
	report(p, results, spent, lasted)
}

func report(p *plan, results []result, processor, lasted float64) {
	var all result
	for _, r := range results {
		all.latencies = append(all.latencies, r.latencies...)
		all.answers += r.answers
		all.errors += r.errors
		if r.lastAt.After(all.lastAt) {
			all.lastAt = r.lastAt
		}
	}
	sort.Slice(all.latencies, func(a, b int) bool { return all.latencies[a] < all.latencies[b] })
	count := len(all.latencies)
	percentile := func(fraction float64) int64 {
		if count == 0 {
			return 0
		}
		place := int(float64(count) * fraction)
		if place >= count {
			place = count - 1
		}
		return all.latencies[place]
	}
	elapsed, rate := 0.0, 0.0
	if count > 0 {
		elapsed = all.lastAt.Sub(p.measureFrom).Seconds()
		rate = float64(count) / elapsed
	}
	fmt.Printf("requests=%d all_requests=%d seconds=%.3f requests_per_second=%.0f ", count, all.answers, elapsed, rate)
	fmt.Printf("p50_us=%d p99_us=%d max_us=%d errors=%d ", percentile(0.5), percentile(0.99), percentile(1), all.errors)
	fmt.Printf("generator_cpu_seconds=%.3f generator_load=%.3f\n", processor, processor/lasted)
}
