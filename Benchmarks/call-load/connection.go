package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"log"
	"net"
	"os"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	// RFC 9113 gives these to a peer that has announced nothing else.
	defaultWindowBytes = 65535
	frameBytesMax      = 16384
	headerTableBytes   = 4096
	// So large that it never holds a server back.
	windowBytes = 1 << 30
	// A flag and a length precede each gRPC message.
	prefixBytes = 5
	// rustfs-metadata refuses more than 100.
	callsPerConnectionMax = 100
)

// call is a gRPC call with one request. Once it has ended, it can be changed and started again.
type call struct {
	path    string
	headers []hpack.HeaderField
	// With room for the prefix, which start fills in.
	request []byte
	// etcd's watch is a stream in both directions.
	keepsSending bool
	// The bytes are valid only until this returns.
	onMessage func(message []byte)
	// Only called if the status is OK. Any other ends the program.
	onEnd func()

	id              uint32
	unsent, partial []byte
	window          int
	status, reason  string
}

// connection is just enough of an HTTP/2 client for gRPC. It belongs to one goroutine, and writes only when it has nothing left to read,
// so calls share their system calls.
type connection struct {
	address string
	socket  net.Conn
	framer  *http2.Framer
	encoder *hpack.Encoder
	decoder *hpack.Decoder
	// Sent with every call.
	headers []hpack.HeaderField
	// How long the server may be silent. 0 is forever.
	patience time.Duration

	output, block bytes.Buffer
	calls         map[uint32]*call
	// Those whose request is not completely sent.
	sending []*call
	// The call whose headers are being decoded, and whether they end it.
	decoding                           *call
	isLast                             bool
	nextID                             uint32
	window, callWindow, unacknowledged int
}

func dial(address string) *connection {
	socket, scheme := dialQuietly(address), "http"
	if *caFile != "" {
		text, err := os.ReadFile(*caFile)
		must(err)
		config := &tls.Config{RootCAs: x509.NewCertPool(), NextProtos: []string{"h2"}}
		if !config.RootCAs.AppendCertsFromPEM(text) {
			log.Fatalf("%s contains no certificate", *caFile)
		}
		config.ServerName, _, _ = net.SplitHostPort(address)
		socket, scheme = tls.Client(socket, config), "https"
	}
	c := &connection{
		address: address, socket: socket, patience: *patience, calls: map[uint32]*call{}, nextID: 1,
		window: defaultWindowBytes, callWindow: defaultWindowBytes,
		headers: []hpack.HeaderField{
			{Name: ":method", Value: "POST"}, {Name: ":scheme", Value: scheme}, {Name: ":authority", Value: address},
			{Name: "content-type", Value: "application/grpc"}, {Name: "te", Value: "trailers"},
		},
	}
	c.framer = http2.NewFramer(&c.output, bufio.NewReaderSize(c, 256<<10))
	c.framer.SetReuseFrames()
	c.encoder = hpack.NewEncoder(&c.block)
	c.decoder = hpack.NewDecoder(headerTableBytes, c.receiveHeader)
	c.output.WriteString(http2.ClientPreface)
	must(c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: windowBytes}))
	must(c.framer.WriteWindowUpdate(0, windowBytes))
	return c
}

// Read first sends whatever has been queued.
func (c *connection) Read(buffer []byte) (int, error) {
	var deadline time.Time
	if c.patience > 0 {
		deadline = time.Now().Add(c.patience)
	}
	must(c.socket.SetDeadline(deadline))
	if _, err := c.output.WriteTo(c.socket); err != nil {
		return 0, err
	}
	return c.socket.Read(buffer)
}

func (c *connection) start(k *call) {
	k.id, k.unsent, k.window, k.status = c.nextID, k.request, c.callWindow, ""
	c.nextID += 2
	c.calls[k.id] = k
	binary.BigEndian.PutUint32(k.request[1:], uint32(len(k.request)-prefixBytes))
	c.block.Reset()
	for _, fields := range [][]hpack.HeaderField{{{Name: ":path", Value: k.path}}, c.headers, k.headers} {
		for _, field := range fields {
			must(c.encoder.WriteField(field))
		}
	}
	must(c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: k.id, BlockFragment: c.block.Bytes(), EndHeaders: true}))
	c.sending = append(c.sending, k)
	c.sendRequests()
}

// sendRequests queues as much as the server's windows allow.
func (c *connection) sendRequests() {
	blocked := c.sending[:0]
	for _, k := range c.sending {
		for count := 0; len(k.unsent) > 0 && c.window > 0 && k.window > 0; k.unsent = k.unsent[count:] {
			count = least(least(len(k.unsent), frameBytesMax), least(c.window, k.window))
			must(c.framer.WriteData(k.id, count == len(k.unsent) && !k.keepsSending, k.unsent[:count]))
			c.window -= count
			k.window -= count
		}
		if len(k.unsent) > 0 {
			blocked = append(blocked, k)
		}
	}
	c.sending = blocked
}

// ask makes one call and returns its response.
func (c *connection) ask(path string, request []byte) (response []byte) {
	c.start(&call{
		path: path, request: append(make([]byte, prefixBytes), request...), onEnd: func() {},
		onMessage: func(message []byte) { response = append(response, message...) },
	})
	c.run()
	return response
}

// run returns when no call is open.
func (c *connection) run() {
	for len(c.calls) > 0 {
		frame, err := c.framer.ReadFrame()
		if err != nil {
			log.Fatalf("%s: %v, with %d calls open", c.address, err, len(c.calls))
		}
		k := c.calls[frame.Header().StreamID]
		switch frame := frame.(type) {
		case *http2.HeadersFrame:
			c.decoding, c.isLast = k, frame.StreamEnded()
			c.receiveHeaderBlock(frame.HeaderBlockFragment(), frame.HeadersEnded())
		case *http2.ContinuationFrame:
			c.receiveHeaderBlock(frame.HeaderBlockFragment(), frame.HeadersEnded())
		case *http2.DataFrame:
			c.receiveData(k, frame)
		case *http2.WindowUpdateFrame:
			if frame.StreamID == 0 {
				c.window += int(frame.Increment)
			} else if k != nil {
				k.window += int(frame.Increment)
			}
			c.sendRequests()
		case *http2.SettingsFrame:
			c.receiveSettings(frame)
		case *http2.PingFrame:
			if !frame.IsAck() {
				must(c.framer.WritePing(true, frame.Data))
			}
		case *http2.RSTStreamFrame:
			if k != nil {
				log.Fatalf("%s reset %s: %v", c.address, k.path, frame.ErrCode)
			}
		case *http2.GoAwayFrame:
			log.Fatalf("%s closes the connection: %v %q", c.address, frame.ErrCode, frame.DebugData())
		}
	}
}

func (c *connection) receiveSettings(frame *http2.SettingsFrame) {
	if frame.IsAck() {
		return
	}
	if size, found := frame.Value(http2.SettingHeaderTableSize); found {
		c.encoder.SetMaxDynamicTableSizeLimit(size)
	}
	if size, found := frame.Value(http2.SettingInitialWindowSize); found {
		for _, k := range c.calls {
			k.window += int(size) - c.callWindow
		}
		c.callWindow = int(size)
	}
	must(c.framer.WriteSettingsAck())
	c.sendRequests()
}

func (c *connection) receiveHeader(field hpack.HeaderField) {
	switch field.Name {
	case "grpc-status":
		c.decoding.status = field.Value
	case "grpc-message":
		c.decoding.reason = field.Value
	}
}

func (c *connection) receiveHeaderBlock(fragment []byte, isComplete bool) {
	k := c.decoding
	if k == nil {
		log.Fatalf("%s sent headers for a call that is not open", c.address)
	}
	_, err := c.decoder.Write(fragment)
	must(err)
	if !isComplete {
		return
	}
	must(c.decoder.Close())
	if !c.isLast {
		return
	}
	if k.status != "0" {
		log.Fatalf("%s answered %s with status %q: %s", c.address, k.path, k.status, k.reason)
	}
	if len(k.partial) > 0 || len(k.unsent) > 0 {
		log.Fatalf("%s ended %s in the middle of a message", c.address, k.path)
	}
	delete(c.calls, k.id)
	k.onEnd()
}

func (c *connection) receiveData(k *call, frame *http2.DataFrame) {
	if k == nil || frame.StreamEnded() {
		log.Fatalf("%s sent data outside a call, or ended one without a status", c.address)
	}
	if c.unacknowledged += int(frame.Length); c.unacknowledged > windowBytes/2 {
		must(c.framer.WriteWindowUpdate(0, uint32(c.unacknowledged)))
		c.unacknowledged = 0
	}
	k.partial = append(k.partial, frame.Data()...)
	for len(k.partial) >= prefixBytes {
		end := prefixBytes + int(binary.BigEndian.Uint32(k.partial[1:]))
		if end > cap(k.partial) {
			// etcd sends a whole listing as one message.
			k.partial = append(make([]byte, 0, end+frameBytesMax), k.partial...)
		}
		if end > len(k.partial) {
			break
		}
		k.onMessage(k.partial[prefixBytes:end])
		k.partial = append(k.partial[:0], k.partial[end:]...)
	}
}

func least(a, b int) int {
	if a < b {
		return a
	}
	return b
}
