package main

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"log"
)

const (
	stampBytes = 8
	// Far more than the window in which a store's compression looks for repetitions.
	poolBytes = 16 << 20
	// 2^64 divided by the golden ratio. It is odd, so multiplying by it scatters numbers without collisions.
	scatter = 0x9e3779b97f4a7c15
)

func key(number uint64) string {
	if !*isOrdered {
		number *= scatter
	}
	return "key-" + hex.EncodeToString(stamp(number))
}

func stamp(number uint64) []byte {
	return binary.BigEndian.AppendUint64(nil, number)
}

// bodies makes each body from its object's number and a slice of a random pool. The slices start at different, unaligned offsets,
// so a store that deduplicates blocks, as Garage does, finds no two alike.
type bodies struct {
	pool   []byte
	hashes []string
}

func newBodies() *bodies {
	b := &bodies{pool: make([]byte, poolBytes+*size)}
	if _, err := rand.Read(b.pool); err != nil {
		log.Fatal(err)
	}
	for index := uint64(0); index < *hashAhead && index < *keys; index++ {
		b.hashes = append(b.hashes, b.hash(*first+index))
	}
	return b
}

// rest returns the bytes that follow the stamp.
func (b *bodies) rest(number uint64) []byte {
	return b.pool[number*scatter%poolBytes:][:*size-stampBytes]
}

func (b *bodies) hash(number uint64) string {
	if index := number - *first; index < uint64(len(b.hashes)) {
		return b.hashes[index]
	}
	digest := sha256.New()
	digest.Write(stamp(number))
	digest.Write(b.rest(number))
	return hex.EncodeToString(digest.Sum(nil))
}
