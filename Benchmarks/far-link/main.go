// far-link relays each port that it is given from 127.0.0.2 to 127.0.0.1, and delays both directions. It prints a line once it
// listens, and ends when its standard input closes.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"runtime"
	"sync"
	"time"
)

// One direction of a connection holds at most 256 MiB, which is far more than the nodes keep in flight.
const chunkBytes, chunksMax = 256 << 10, 1024

var (
	roundTrip = flag.Duration("round-trip", 0, "the delay of both directions together")
	chunks    = sync.Pool{New: func() any { return &chunk{bytes: make([]byte, chunkBytes)} }}
)

type chunk struct {
	bytes []byte
	count int
	due   time.Time
}

func relay(from, to net.Conn) {
	queue := make(chan *chunk, chunksMax)
	go func() {
		defer to.Close()
		for each := range queue {
			time.Sleep(time.Until(each.due))
			// If this fails, the other direction closes the source.
			to.Write(each.bytes[:each.count])
			chunks.Put(each)
		}
	}()
	defer close(queue)
	for err := error(nil); err == nil; {
		each := chunks.Get().(*chunk)
		each.count, err = from.Read(each.bytes)
		each.due = time.Now().Add(*roundTrip / 2)
		queue <- each
	}
}

func serve(listener net.Listener, port string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		go func() {
			// TCP's handshake takes a round trip too.
			time.Sleep(*roundTrip)
			server, err := net.Dial("tcp", "127.0.0.1:"+port)
			if err != nil {
				client.Close()
				return
			}
			go relay(client, server)
			relay(server, client)
		}()
	}
}

func main() {
	flag.Parse()
	// Idle threads of the scheduler spin, which would take time from the servers.
	runtime.GOMAXPROCS(1)
	for _, port := range flag.Args() {
		listener, err := net.Listen("tcp", "127.0.0.2:"+port)
		if err != nil {
			log.Fatal(err)
		}
		go serve(listener, port)
	}
	fmt.Println("ready")
	io.Copy(io.Discard, os.Stdin)
}
