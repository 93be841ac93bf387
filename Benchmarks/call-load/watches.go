package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"sync"
)

// runWatches opens one watch for each client. They stay open until standard input ends, so that closing them is not measured.
func runWatches(s *store, connections []*connection) {
	var opened, complete sync.WaitGroup
	opened.Add(*clients)
	complete.Add(*clients)
	for number := 0; number < *clients; number++ {
		c, watched, isOpen, seen := connections[number%len(connections)], *prefix, false, uint64(0)
		if *changes == 0 {
			watched = fmt.Sprintf("other-%d/", number)
		}
		c.start(&call{
			path: s.watch.path, request: s.watchRequest(make([]byte, prefixBytes), watched), keepsSending: s.watchKeepsSending,
			onEnd: func() { log.Fatalf("%s ended a watch", c.address) },
			onMessage: func(message []byte) {
				if !isOpen {
					isOpen = true
					opened.Done()
					if *changes == 0 {
						c.patience = 0
					}
				}
				each(message, s.watch.checked, func(value []byte) {
					if written := checkValue(value); seen == *changes || written != *first+seen {
						log.Fatalf("after %d of %d changes, a watch of %s got object %d", seen, *changes, watched, written)
					}
					if seen++; seen == *changes {
						complete.Done()
					}
				})
			},
		})
	}
	go runAll(connections)
	go func() {
		opened.Wait()
		fmt.Println("watching")
		before := processorSeconds()
		complete.Wait()
		fmt.Printf("generator_cpu_seconds=%.4f\n", processorSeconds()-before)
	}()
	_, err := io.Copy(io.Discard, os.Stdin)
	must(err)
}
