package main

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"log"
	"strconv"

	"golang.org/x/net/http2/hpack"
)

// method is a gRPC method, and the path of field numbers to what is checked in its responses.
type method struct {
	path    string
	checked []uint64
}

// store is all that differs between the two servers. The functions append to a message.
type store struct {
	put, get, transaction, list, watch method
	// The field of a transaction that has its operations. In both stores, field 2 of an operation is a put.
	operationField uint64
	// Names a key in a get.
	key func(message, key []byte) []byte
	// Names a key in a put. In both stores, the value follows as field 2.
	keyToPut                  func(message, key []byte) []byte
	listRequest, watchRequest func(message []byte, prefix string) []byte
	watchKeepsSending         bool
	signIn                    func(c *connection)
}

var stores = map[string]*store{"metadata": &metadata, "etcd": &etcd}

const (
	service            = "/rustfs.metadata.v1.Metadata/"
	sessionTicketField = 14
)

// See Protos/rustfs/metadata/v1/metadata.proto.
var metadata = store{
	put:            method{service + "PutObject", []uint64{5}},
	get:            method{service + "GetObject", []uint64{2}},
	transaction:    method{service + "Commit", []uint64{1, 1}},
	list:           method{service + "ListObjects", []uint64{1, 7, 1}},
	watch:          method{service + "Watch", []uint64{1, 12, 1}},
	operationField: 1,
	key:            keyInBucket,
	keyToPut: func(message, key []byte) []byte {
		var object [128]byte
		return field(message, 1, keyInBucket(object[:0], key))
	},
	listRequest: func(message []byte, prefix string) []byte {
		return trueField(keyInBucket(message, []byte(prefix)), 8)
	},
	watchRequest: func(message []byte, prefix string) []byte {
		return trueField(field(field(message, 3, *bucket), 4, prefix), 7)
	},
	signIn: func(c *connection) {
		keys := "rustfsadmin:rustfsadmin"
		if *accessKey != "" {
			keys = *accessKey + ":" + *secretKey
		}
		c.headers = append(c.headers, hpack.HeaderField{Name: "authorization", Value: "Basic " + base64.StdEncoding.EncodeToString([]byte(keys))})
	},
}

func keyInBucket(message, key []byte) []byte { return field(field(message, 1, *bucket), 2, key) }

// See etcd's rpc.proto and kv.proto.
var etcd = store{
	put:               method{"/etcdserverpb.KV/Put", []uint64{1, 3}},
	get:               method{"/etcdserverpb.KV/Range", []uint64{2, 5}},
	transaction:       method{"/etcdserverpb.KV/Txn", []uint64{3, 2}},
	list:              method{"/etcdserverpb.KV/Range", []uint64{2, 5}},
	watch:             method{"/etcdserverpb.Watch/Watch", []uint64{11, 2, 5}},
	operationField:    2,
	key:               bareKey,
	keyToPut:          bareKey,
	listRequest:       keyRange,
	watchRequest:      func(message []byte, prefix string) []byte { return field(message, 1, keyRange(nil, prefix)) },
	watchKeepsSending: true,
	signIn: func(c *connection) {
		if *accessKey != "" {
			response := c.ask("/etcdserverpb.Auth/Authenticate", field(field(nil, 1, *accessKey), 2, *secretKey))
			each(response, []uint64{2}, func(token []byte) {
				c.headers = append(c.headers, hpack.HeaderField{Name: "token", Value: string(token)})
			})
		}
	},
}

func bareKey(message, key []byte) []byte { return field(message, 1, key) }

func keyRange(message []byte, prefix string) []byte {
	return field(field(message, 1, prefix), 2, prefix+"\xff")
}

// protection appends the headers that make it safe to retry a client's write. Each client counts its writes from 1.
type protection func(headers []hpack.HeaderField, client int, sequence uint64) []hpack.HeaderField

func unprotected(headers []hpack.HeaderField, _ int, _ uint64) []hpack.HeaderField { return headers }

// chooseProtection does what our clients do: it uses a session if the cluster offers one, and request ids otherwise.
func chooseProtection(c *connection) (protect protection, isSession bool) {
	if *server == "etcd" || *protectionName == "none" {
		return unprotected, false
	}
	var ticket uint64
	if *protectionName != "request-ids" {
		each(c.ask(service+"GetFeatures", nil), []uint64{sessionTicketField}, func(encoded []byte) { ticket, _ = varint(encoded) })
	}
	if ticket == 0 && *protectionName == "session" {
		log.Fatalf("%s offers no sessions: use -protection request-ids", c.address)
	}
	// "Sensitive" keeps a value that never repeats out of HPACK's table.
	if ticket == 0 {
		return func(headers []hpack.HeaderField, _ int, _ uint64) []hpack.HeaderField {
			return append(headers, hpack.HeaderField{Name: "x-rustfs-request-id", Value: randomText(), Sensitive: true})
		}, false
	}
	session := hpack.HeaderField{Name: "x-rustfs-session", Value: fmt.Sprintf("%s.%d", randomText(), ticket)}
	return func(headers []hpack.HeaderField, client int, sequence uint64) []hpack.HeaderField {
		value := strconv.Itoa(client) + "." + strconv.FormatUint(sequence, 10)
		return append(headers, session, hpack.HeaderField{Name: "x-rustfs-call", Value: value, Sensitive: true})
	}, true
}

func randomText() string {
	var bytes [16]byte
	_, err := rand.Read(bytes[:])
	must(err)
	return hex.EncodeToString(bytes[:])
}
