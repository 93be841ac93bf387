package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"log"
	"math/rand"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	rustfs "rustfs/metadata/v1"
)

const (
	commitCount   = 10
	listedCount   = 100
	releasedCount = 1000
)

// center is the load of a storage system that keeps its metadata here. Of every 20 requests, 17 overwrite one external body under
// a condition, two do so for ten in a transaction, and one lists 100. One consumer empties the queue of released bodies.
type center struct {
	sync.Mutex
	// Since the last line of figures.
	latencies []time.Duration
	errors    int
	queueMax  uint64
}

// owner is a client with keys of its own, so that its conditions hold.
type owner struct {
	bucket
	prefix string
	random *rand.Rand
	// By the number of the key. 0: unknown.
	revisions []uint64
}

func (o *owner) key(number int) string { return fmt.Sprintf("%s%08d", o.prefix, number) }

func (o *owner) overwrite(number int) *rustfs.PutObjectRequest {
	// Random bytes are the worst case for the store's compression.
	bytes := make([]byte, 16+len(o.value))
	o.random.Read(bytes)
	object := &rustfs.ObjectToPut{Bucket: o.name, Key: o.key(number)}
	if revision := o.revisions[number]; revision != 0 {
		object.Conditions = &rustfs.Conditions{Revision: &rustfs.Conditions_IfRevision{IfRevision: revision}}
	}
	o.revisions[number] = 0
	body := &rustfs.ExternalBody{Description: bytes[16:], Size: 1 << 20, Etag: hex.EncodeToString(bytes[:16])}
	return &rustfs.PutObjectRequest{Object: object, Body: &rustfs.PutObjectRequest_External{External: body}}
}

func (o *owner) putOne(number int) error {
	response, err := o.client.PutObject(identified(), o.overwrite(number))
	o.revisions[number] = response.GetRevision()
	return err
}

func (o *owner) putTen(first int) error {
	operations := make([]*rustfs.Operation, commitCount)
	for place := range operations {
		operations[place] = &rustfs.Operation{Operation: &rustfs.Operation_Put{Put: o.overwrite((first + place) % len(o.revisions))}}
	}
	response, err := o.client.Commit(identified(), &rustfs.CommitRequest{Operations: operations})
	for place, result := range response.GetResults() {
		o.revisions[(first+place)%len(o.revisions)] = result.Revision
	}
	return err
}

func (o *owner) list(after int) error {
	request := &rustfs.ListObjectsRequest{Bucket: o.name, StartAfter: o.key(after), Limit: listedCount}
	stream, err := o.client.ListObjects(context.Background(), request)
	for err == nil {
		_, err = stream.Recv()
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func (o *owner) send(number int64) error {
	key := o.random.Intn(len(o.revisions))
	switch number % 20 {
	case 0, 10:
		return o.putTen(key)
	case 5:
		return o.list(key)
	default:
		return o.putOne(key)
	}
}

// note counts a failure, or else updates the figures.
func (c *center) note(err error, update func()) {
	c.Lock()
	defer c.Unlock()
	if err == nil {
		update()
	} else if c.errors++; c.errors == 1 {
		log.Print(err)
	}
}

func (c *center) work(o *owner, p *plan) {
	for {
		number := atomic.AddInt64(&p.next, 1) - 1
		begin := time.Now()
		if p.rate > 0 {
			// A stall also counts against the requests that it keeps from starting.
			begin = p.due(number)
			time.Sleep(time.Until(begin))
		}
		c.note(o.send(number), func() { c.latencies = append(c.latencies, time.Since(begin)) })
	}
}

func (c *center) consume(b bucket) {
	for {
		page, err := b.client.ListReleasedBodies(context.Background(), &rustfs.ListReleasedBodiesRequest{Bucket: b.name, Limit: releasedCount})
		var ids []uint64
		for _, body := range page.GetBodies() {
			ids = append(ids, body.Id)
		}
		if len(ids) > 0 {
			_, err = b.client.AcknowledgeReleasedBodies(identified(), &rustfs.AcknowledgeReleasedBodiesRequest{Bucket: b.name, Ids: ids})
		}
		c.note(err, func() {
			if page.QueueLength > c.queueMax {
				c.queueMax = page.QueueLength
			}
		})
		if len(ids) < releasedCount {
			time.Sleep(20 * time.Millisecond)
		}
	}
}

func (c *center) printFigures() {
	c.Lock()
	latencies, errors, queueMax := c.latencies, c.errors, c.queueMax
	c.latencies, c.errors, c.queueMax = nil, 0, 0
	c.Unlock()
	sort.Slice(latencies, func(a, b int) bool { return latencies[a] < latencies[b] })
	var p99 time.Duration
	if len(latencies) > 0 {
		p99 = latencies[len(latencies)*99/100]
	}
	fmt.Printf("requests=%d p99_us=%d errors=%d queue=%d\n", len(latencies), p99.Microseconds(), errors, queueMax)
}

// runCenter writes all keys, prints "filled", and then prints a line of figures for each period until the program is stopped.
func runCenter(pool []store, clients int, p *plan, period time.Duration) {
	if p.keys < int64(clients*commitCount) || period <= 0 {
		log.Fatalf("center needs %d keys for each client, and a positive number of seconds", commitCount)
	}
	owners := make([]*owner, clients)
	inParallel(clients, func(number int) {
		random := rand.New(rand.NewSource(int64(number + 1)))
		o := &owner{pool[number%len(pool)].(bucket), fmt.Sprintf("%s%d/", p.prefix, number), random, make([]uint64, int(p.keys)/clients)}
		for first := 0; first < len(o.revisions); first += commitCount {
			must(o.putTen(first))
		}
		owners[number] = o
	})
	fmt.Println("filled")
	var c center
	p.start = time.Now()
	go c.consume(pool[0].(bucket))
	for _, o := range owners {
		go c.work(o, p)
	}
	for range time.Tick(period) {
		c.printFigures()
	}
}
