package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	rustfs "rustfs/metadata/v1"
)

const ticketLifetime = time.Minute

type isIdentified struct{}

// identified returns the context for a write that is protected against retries, as those of our clients are.
func identified() context.Context {
	return context.WithValue(context.Background(), isIdentified{}, true)
}

// session is shared by all connections.
var session struct {
	sync.Mutex
	// Empty if the cluster offers no sessions.
	name      string
	renewAt   time.Time
	freeSlots []int
	slotCount int
	sequence  uint64
}

// takeSlot returns a slot that no other call has, and the headers for a call in it.
func takeSlot(connection *grpc.ClientConn) (slot int, headers []string) {
	session.Lock()
	defer session.Unlock()
	if time.Now().After(session.renewAt) {
		features, err := rustfs.NewMetadataClient(connection).GetFeatures(context.Background(), &rustfs.GetFeaturesRequest{})
		must(err)
		session.name, session.renewAt = "", time.Now().Add(ticketLifetime)
		if features.SessionTicket != 0 {
			session.name = fmt.Sprintf("%s.%d", randomText(), features.SessionTicket)
		}
	}
	if last := len(session.freeSlots) - 1; last >= 0 {
		slot, session.freeSlots = session.freeSlots[last], session.freeSlots[:last]
	} else {
		slot = session.slotCount
		session.slotCount++
	}
	if session.name == "" {
		return slot, []string{"x-rustfs-request-id", randomText()}
	}
	session.sequence++
	return slot, []string{"x-rustfs-session", session.name, "x-rustfs-call", fmt.Sprintf("%d.%d", slot, session.sequence)}
}

func protect(
	ctx context.Context, method string, request, response interface{}, connection *grpc.ClientConn, invoke grpc.UnaryInvoker,
	options ...grpc.CallOption,
) error {
	if ctx.Value(isIdentified{}) != nil {
		slot, headers := takeSlot(connection)
		defer func() {
			session.Lock()
			defer session.Unlock()
			session.freeSlots = append(session.freeSlots, slot)
		}()
		ctx = metadata.AppendToOutgoingContext(ctx, headers...)
	}
	return invoke(ctx, method, request, response, connection, options...)
}
