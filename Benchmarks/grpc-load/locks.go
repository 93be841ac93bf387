package main

import (
	"context"
	"log"
	"runtime"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3/concurrency"

	rustfs "rustfs/metadata/v1"
)

// contender competes for one lock, with a lease of its own.
type contender interface {
	// Returns a revision that ascends from holder to holder.
	lock() int64
	unlock()
}

// Longer than any run.
const lockTimeToLive = time.Hour

// etcdContender is etcd's own recipe.
type etcdContender struct{ mutex *concurrency.Mutex }

func (e etcd) contend(prefix string) contender {
	session, err := concurrency.NewSession(e.client, concurrency.WithTTL(int(lockTimeToLive.Seconds())))
	must(err)
	return etcdContender{concurrency.NewMutex(session, prefix)}
}

func (c etcdContender) lock() int64 {
	must(c.mutex.Lock(context.Background()))
	return c.mutex.Header().Revision
}

func (c etcdContender) unlock() { must(c.mutex.Unlock(context.Background())) }

// queueContender is the recipe of our clients: one watch keeps a copy of the queue, and the lowest revision holds the lock.
type queueContender struct {
	bucket
	prefix, key string
	lease       int64
	changes     rustfs.Metadata_WatchClient
	queue       map[string]uint64
}

// The queue must be empty, so there is nothing to list.
func (b bucket) contend(prefix string) contender {
	own := prefix + randomText()[:16]
	request := &rustfs.WatchRequest{Buckets: []string{b.name}, Prefixes: []string{prefix}, ContenderPrefix: own}
	changes, err := b.client.Watch(context.Background(), request)
	must(err)
	_, err = changes.Recv()
	must(err)
	return &queueContender{bucket: b, prefix: own, lease: b.grant(lockTimeToLive), changes: changes, queue: map[string]uint64{}}
}

func (c *queueContender) lock() int64 {
	c.key = c.prefix + randomText()[:16]
	object := &rustfs.ObjectToPut{Bucket: c.name, Key: c.key, Lease: uint64(c.lease), Conditions: &rustfs.Conditions{IfAbsent: true}}
	put, err := c.client.PutObject(identified(), &rustfs.PutObjectRequest{Object: object, Body: &rustfs.PutObjectRequest_Data{}})
	must(err)
	for !c.isFirst() {
		page, err := c.changes.Recv()
		must(err)
		for _, change := range page.Changes {
			if change.Kind == rustfs.Change_OBJECT_CREATED {
				c.queue[change.Key] = change.Revision
			} else {
				delete(c.queue, change.Key)
			}
		}
	}
	return int64(put.Revision)
}

func (c *queueContender) isFirst() bool {
	own, isQueued := c.queue[c.key]
	for _, revision := range c.queue {
		if revision < own {
			return false
		}
	}
	return isQueued
}

func (c *queueContender) unlock() {
	exists := &rustfs.Conditions{IfMatch: []string{"*"}}
	_, err := c.client.DeleteObject(identified(), &rustfs.DeleteObjectRequest{Bucket: c.name, Key: c.key, Conditions: exists})
	must(err)
}

// handOver has the contenders take and release the lock, and measures from each release until another one holds it.
func handOver(contenders []contender, p *plan) result {
	var holders int32
	// The lock that is measured protects these.
	var r result
	var lastHolder int
	var lastToken int64
	released := time.Now()
	inParallel(len(contenders), func(number int) {
		for time.Now().Before(p.end) {
			token := contenders[number].lock()
			if atomic.AddInt32(&holders, 1) != 1 || token <= lastToken {
				log.Fatalf("the lock was taken out of turn: token %d after %d", token, lastToken)
			}
			now := time.Now()
			r.answers++
			if number != lastHolder && now.After(p.measureFrom) && now.Before(p.end) {
				r.latencies = append(r.latencies, now.Sub(released).Microseconds())
				r.lastAt = now
			}
			// A second holder gets time to show itself, above all while warming up.
			if now.Before(p.measureFrom) {
				time.Sleep(2 * time.Millisecond)
			}
			runtime.Gosched()
			lastHolder, lastToken, released = number, token, time.Now()
			atomic.AddInt32(&holders, -1)
			contenders[number].unlock()
		}
	})
	return r
}
