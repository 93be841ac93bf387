package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/etcdserverpb"

	rustfs "rustfs/metadata/v1"
)

const (
	liveTimeToLive = 10 * time.Second
	// Each has one stream for its share of the live leases.
	holderCount = 100
	// The least that etcd grants.
	shortTimeToLive = 2 * time.Second
)

func (e etcd) grant(timeToLive time.Duration) int64 {
	answer, err := e.client.Grant(context.Background(), int64(timeToLive.Seconds()))
	must(err)
	return int64(answer.ID)
}

func (e etcd) revoke(lease int64) {
	_, err := e.client.Revoke(context.Background(), clientv3.LeaseID(lease))
	must(err)
}

func (e etcd) attach(key string, lease int64) {
	_, err := e.client.Put(context.Background(), key, e.value, clientv3.WithLease(clientv3.LeaseID(lease)))
	must(err)
}

// etcd takes one lease in a message, so a batch is sent without waiting for the answers.
func (e etcd) renewer() func([]int64) {
	stream, err := etcdserverpb.NewLeaseClient(e.client.ActiveConnection()).LeaseKeepAlive(context.Background())
	must(err)
	return func(leases []int64) {
		for _, lease := range leases {
			must(stream.Send(&etcdserverpb.LeaseKeepAliveRequest{ID: lease}))
		}
		for range leases {
			_, err := stream.Recv()
			must(err)
		}
	}
}

func (b bucket) grant(timeToLive time.Duration) int64 {
	answer, err := b.client.GrantLease(context.Background(), &rustfs.GrantLeaseRequest{TtlMs: uint64(timeToLive.Milliseconds())})
	must(err)
	return int64(answer.Lease)
}

func (b bucket) revoke(lease int64) {
	_, err := b.client.RevokeLease(context.Background(), &rustfs.RevokeLeaseRequest{Lease: uint64(lease)})
	must(err)
}

func (b bucket) attach(key string, lease int64) {
	request := b.request(key)
	request.Object.Lease = uint64(lease)
	_, err := b.client.PutObject(identified(), request)
	must(err)
}

func (b bucket) renewer() func([]int64) {
	stream, err := b.client.KeepAlive(context.Background())
	must(err)
	return func(leases []int64) {
		request := &rustfs.KeepAliveRequest{}
		for _, lease := range leases {
			request.Leases = append(request.Leases, uint64(lease))
		}
		must(stream.Send(request))
		_, err := stream.Recv()
		must(err)
	}
}

// holdLeases grants leases and renews each three times in its time to live, evenly spread, so many at a time.
// The function that it returns revokes them, and fails if one has ended.
func holdLeases(pool []store, count, batch int) func() {
	leases, renewers := make([][]int64, holderCount), make([]func([]int64), holderCount)
	inParallel(holderCount, func(holder int) {
		member := pool[holder%len(pool)]
		for len(leases[holder]) < count/holderCount {
			leases[holder] = append(leases[holder], member.grant(liveTimeToLive))
		}
		renewers[holder] = member.renewer()
		renewers[holder](leases[holder])
	})
	stop, stopped := make(chan struct{}), make(chan struct{})
	pause := liveTimeToLive / 3 / time.Duration(count/holderCount/batch)
	go func() {
		defer close(stopped)
		inParallel(holderCount, func(holder int) {
			own := leases[holder]
			due := time.Now().Add(pause * time.Duration(holder) / holderCount)
			for next := 0; ; next, due = (next+batch)%len(own), due.Add(pause) {
				select {
				case <-time.After(time.Until(due)):
					renewers[holder](own[next : next+batch])
				case <-stop:
					renewers[holder](own)
					for _, lease := range own {
						pool[holder%len(pool)].revoke(lease)
					}
					return
				}
			}
		})
	}()
	return func() {
		close(stop)
		<-stopped
	}
}

// expire gives each key a lease that is never renewed, and measures from its end until a watcher sees the deletion. A lease
// counts from when it was asked for. With a rate, the leases end one by one. Otherwise they all end when the plan does.
func expire(pool []store, clients int, p *plan) result {
	ends := make([]time.Duration, p.keys)
	seen, ended := watchAll(pool, 1, true, p)
	inParallel(clients, func(client int) {
		member := pool[client%len(pool)]
		for number := int64(client); number < p.keys; number += int64(clients) {
			timeToLive := time.Until(p.end).Truncate(time.Millisecond)
			if p.rate > 0 {
				time.Sleep(time.Until(p.due(number)))
				timeToLive = shortTimeToLive
			} else if timeToLive < time.Second {
				log.Fatalf("the time was over after about %d leases: raise -seconds", number)
			}
			ends[number] = time.Since(launch) + timeToLive
			member.attach(fmt.Sprintf("%s%d", p.prefix, number), member.grant(timeToLive))
		}
	})
	ended.Wait()
	r := result{answers: len(seen[0]), lastAt: time.Now()}
	for _, one := range seen[0] {
		if one.at < ends[one.number] {
			log.Fatalf("a lease ended %v early", ends[one.number]-one.at)
		}
		r.latencies = append(r.latencies, (one.at - ends[one.number]).Microseconds())
	}
	return r
}
