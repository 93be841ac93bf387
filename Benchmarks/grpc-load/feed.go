package main

import (
	"fmt"
	"log"
	"strconv"
	"strings"
	"sync"
	"time"
)

var launch = time.Now()

// sighting is when a watcher had the change of a number. There are millions, so it has no pointer for the collector to follow.
type sighting struct {
	number int64
	// Since the launch.
	at time.Duration
}

// watchAll returns when every watcher is told of what happens from now on. They end after the last put, or deletion, of the plan.
func watchAll(pool []store, count int, deletions bool, p *plan) (seen [][]sighting, ended *sync.WaitGroup) {
	seen, ended = make([][]sighting, count), new(sync.WaitGroup)
	var begun sync.WaitGroup
	begun.Add(count)
	ended.Add(count)
	for number := range seen {
		go func(number int) {
			defer ended.Done()
			mine := make([]sighting, 0, p.keys)
			err := pool[number%len(pool)].watch(false, begun.Done, func(key string, isDeleted bool) bool {
				if isDeleted != deletions {
					return true
				}
				put, err := strconv.ParseInt(strings.TrimPrefix(key, p.prefix), 10, 64)
				if err != nil {
					log.Fatalf("a change of another's key: %s", key)
				}
				mine = append(mine, sighting{put, time.Since(launch)})
				return int64(len(mine)) < p.keys
			})
			if err != nil {
				log.Fatal(err)
			}
			seen[number] = mine
		}(number)
	}
	begun.Wait()
	return seen, ended
}

// delays counts from when a put was due, so that one that began late counts as a late one.
func delays(seen []sighting, p *plan) result {
	r := result{answers: len(seen)}
	for _, one := range seen {
		due := p.due(one.number)
		if !due.Before(p.measureFrom) {
			r.latencies = append(r.latencies, launch.Add(one.at).Sub(due).Microseconds())
			r.lastAt = launch.Add(one.at)
		}
	}
	return r
}

// readChanges reads changes of the past as fast as they come.
func readChanges(b store, count int64) {
	begin, seen := time.Now(), int64(0)
	err := b.watch(true, func() {}, func(string, bool) bool {
		seen++
		return seen < count
	})
	if err != nil {
		log.Fatal(err)
	}
	elapsed := time.Since(begin).Seconds()
	fmt.Printf("requests=%d seconds=%.3f requests_per_second=%.0f errors=0\n", seen, elapsed, float64(seen)/elapsed)
}
