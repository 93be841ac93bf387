package main

import (
	"encoding/binary"
	"log"
)

// The wire types of Protocol Buffers.
const (
	varintType  = 0
	fixed64Type = 1
	bytesType   = 2
	fixed32Type = 5
)

// field appends a string, bytes or a message.
func field[T string | []byte](message []byte, number uint64, content T) []byte {
	message = binary.AppendUvarint(message, number<<3|bytesType)
	return append(binary.AppendUvarint(message, uint64(len(content))), content...)
}

func trueField(message []byte, number uint64) []byte {
	return append(binary.AppendUvarint(message, number<<3|varintType), 1)
}

// each calls visit with every field that a path of field numbers leads to. An integer is passed in its encoding.
func each(message []byte, path []uint64, visit func(content []byte)) {
	for len(message) > 0 {
		tag, start := varint(message)
		end := start
		switch tag & 7 {
		case varintType:
			_, count := varint(message[start:])
			end += count
		case bytesType:
			length, count := varint(message[start:])
			start += count
			end = start + int(length)
		case fixed64Type:
			end += 8
		case fixed32Type:
			end += 4
		default:
			log.Fatalf("a response has a field of wire type %d", tag&7)
		}
		if tag>>3 == path[0] && len(path) == 1 {
			visit(message[start:end])
		} else if tag>>3 == path[0] {
			each(message[start:end], path[1:], visit)
		}
		message = message[end:]
	}
}

func varint(bytes []byte) (value uint64, count int) {
	if value, count = binary.Uvarint(bytes); count <= 0 {
		log.Fatal("a response has a malformed integer")
	}
	return value, count
}
