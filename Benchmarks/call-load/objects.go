package main

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"log"
	"math/rand"
)

const (
	stampBytes = 8
	// Far more than the window in which a store's compression looks for repetitions.
	poolBytes = 4 << 20
	// As in object-load. It is odd, so multiplying by it scatters numbers without collisions.
	scatter = 0x9e3779b97f4a7c15
)

// The same in every run, so that one run can check what another has written.
var pool []byte

func fillPool() {
	pool = make([]byte, poolBytes+*size)
	rand.New(rand.NewSource(1)).Read(pool)
}

func appendKey(key []byte, number uint64) []byte {
	var position [8]byte
	var digits [16]byte
	binary.BigEndian.PutUint64(position[:], number*scatter)
	hex.Encode(digits[:], position[:])
	return append(append(key, *prefix...), digits[:]...)
}

// appendValue appends the object's number, and then random bytes that follow from it.
func appendValue(value []byte, number uint64) []byte {
	return append(binary.BigEndian.AppendUint64(value, number), afterStamp(number)...)
}

func afterStamp(number uint64) []byte { return pool[number*scatter%poolBytes:][:*size-stampBytes] }

// checkValue returns the number of the object, or ends the program if no object has this value.
func checkValue(value []byte) uint64 {
	if len(value) != *size || !bytes.Equal(value[stampBytes:], afterStamp(binary.BigEndian.Uint64(value))) {
		log.Fatalf("the store returned a wrong value of %d bytes: %.16x", len(value), value)
	}
	return binary.BigEndian.Uint64(value)
}
