package main

import (
	"fmt"
	"log"
	"math/rand"
	"sort"
	"sync/atomic"
	"time"
)

const putsPerTransaction = 10

// load is what all clients share.
type load struct {
	*store
	kind    string
	protect protection
	start   time.Time
	started atomic.Uint64
}

// client has one call open at a time.
type client struct {
	*load
	call
	connection *connection
	number     int
	method     method
	// How many of the method's checked fields the responses must have, and how many they had so far.
	expected, seen uint64
	// The object that a get asks for.
	wanted    uint64
	sentAt    time.Duration
	latencies []time.Duration
	// Reused to build requests.
	keyBytes, valueBytes, putBytes, operationBytes []byte
}

func (c *client) appendPut(message []byte, number uint64) []byte {
	c.keyBytes, c.valueBytes = appendKey(c.keyBytes[:0], *first+number), appendValue(c.valueBytes[:0], *first+number)
	return field(c.keyToPut(message, c.keyBytes), 2, c.valueBytes)
}

// send starts the next call, unless the load is over.
func (c *client) send() {
	number := c.started.Add(1) - 1
	if c.sentAt = time.Since(c.start); number >= *calls || c.sentAt.Seconds() >= *seconds {
		return
	}
	request := c.request[:prefixBytes]
	switch c.kind {
	case "put":
		c.method, c.expected, c.request = c.put, 1, c.appendPut(request, number)
	case "transaction":
		for place := uint64(0); place < putsPerTransaction; place++ {
			c.putBytes = c.appendPut(c.putBytes[:0], number*putsPerTransaction+place)
			c.operationBytes = field(c.operationBytes[:0], 2, c.putBytes)
			request = field(request, c.operationField, c.operationBytes)
		}
		c.method, c.expected, c.request = c.transaction, putsPerTransaction, request
	case "get":
		c.wanted = *first + rand.Uint64()%*keys
		c.keyBytes = appendKey(c.keyBytes[:0], c.wanted)
		c.method, c.expected, c.request = c.get, 1, c.key(request, c.keyBytes)
	case "list":
		c.method, c.expected, c.request = c.list, *keys, c.listRequest(request, *prefix)
	}
	c.path, c.seen, c.headers = c.method.path, 0, c.protect(c.headers[:0], c.number, uint64(len(c.latencies)+1))
	c.connection.start(&c.call)
}

func (c *client) receive(message []byte) {
	each(message, c.method.checked, func(content []byte) {
		c.seen++
		if c.kind == "list" {
			checkValue(content)
		} else if c.kind == "get" && checkValue(content) != c.wanted {
			log.Fatalf("%s returned the value of another key for %s", c.connection.address, c.keyBytes)
		}
	})
}

func (c *client) finish() {
	if c.seen != c.expected {
		log.Fatalf("%s answered %s with %d results instead of %d", c.connection.address, c.path, c.seen, c.expected)
	}
	c.latencies = append(c.latencies, time.Since(c.start)-c.sentAt)
	c.send()
}

func runCalls(s *store, kind string, connections []*connection) {
	l, sessions := &load{store: s, kind: kind, protect: unprotected}, 0
	if kind == "put" || kind == "transaction" {
		var isSession bool
		if l.protect, isSession = chooseProtection(connections[0]); isSession {
			sessions = 1
		}
	}
	all := make([]*client, *clients)
	before := processorSeconds()
	l.start = time.Now()
	for number := range all {
		c := &client{load: l, connection: connections[number%len(connections)], number: number}
		c.call = call{request: make([]byte, prefixBytes), onMessage: c.receive, onEnd: c.finish}
		all[number] = c
		c.send()
	}
	runAll(connections)
	elapsed, spent := time.Since(l.start).Seconds(), processorSeconds()-before
	var latencies []time.Duration
	for _, c := range all {
		latencies = append(latencies, c.latencies...)
	}
	sort.Slice(latencies, func(a, b int) bool { return latencies[a] < latencies[b] })
	count := len(latencies)
	if count == 0 {
		log.Fatal("the time was over before the first call")
	}
	fmt.Printf("all_requests=%d seconds=%.4f requests_per_second=%.1f p50_us=%d p99_us=%d errors=0 sessions=%d generator_cpu_seconds=%.4f\n",
		count, elapsed, float64(count)/elapsed, latencies[count/2].Microseconds(), latencies[count*99/100].Microseconds(), sessions, spent)
}
