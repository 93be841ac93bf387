package main

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync/atomic"

	rustfs "rustfs/metadata/v1"
)

const (
	fillBatchCount = 250
	// As in object-load, which reads these objects and checks that each body starts with its number.
	scatter = 0x9e3779b97f4a7c15
)

// fill writes the objects that object-load would write for the same numbers, but in large transactions, which is much faster.
func (b bucket) fill(first, count uint64, isOrdered bool, clients int) {
	next, end, size := first, first+count, len(b.value)
	inParallel(clients, func(int) {
		for {
			start := atomic.AddUint64(&next, fillBatchCount) - fillBatchCount
			if start >= end {
				return
			}
			bodies := make([]byte, fillBatchCount*size)
			_, err := rand.Read(bodies)
			must(err)
			var operations []*rustfs.Operation
			for number := start; number < start+fillBatchCount && number < end; number++ {
				position := number
				if !isOrdered {
					position *= scatter
				}
				body := bodies[len(operations)*size:][:size]
				binary.BigEndian.PutUint64(body, number)
				put := b.request(fmt.Sprintf("key-%016x", position))
				put.Body = &rustfs.PutObjectRequest_Data{Data: body}
				operations = append(operations, &rustfs.Operation{Operation: &rustfs.Operation_Put{Put: put}})
			}
			_, err = b.client.Commit(context.Background(), &rustfs.CommitRequest{Operations: operations})
			must(err)
		}
	})
}
