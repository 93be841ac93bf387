package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"go.etcd.io/etcd/clientv3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	// Of Protos, by protoc.
	rustfs "rustfs/metadata/v1"
)

// store is a connection to one member, which clients share.
type store interface {
	put(key string) error
	// Tells of each change as it comes, until tell returns false.
	watch(fromOldest bool, begun func(), tell func(key string, isDeleted bool) bool) error
	contend(prefix string) contender
	grant(timeToLive time.Duration) int64
	revoke(lease int64)
	// Puts a key that ends with the lease.
	attach(key string, lease int64)
	// Opens a stream of keep-alives.
	renewer() func(leases []int64)
}

type etcd struct {
	client *clientv3.Client
	value  string
}

func openEtcd(address, value string) store {
	// A client of one endpoint holds one connection.
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{address}, DialTimeout: 5 * time.Second, TLS: clientTLS(), Username: *accessKey, Password: *secretKey,
	})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := client.Get(context.Background(), "health"); err != nil {
		log.Fatal(err)
	}
	return etcd{client, value}
}

func (e etcd) put(key string) error {
	_, err := e.client.Put(context.Background(), key, e.value)
	return err
}

func (e etcd) watch(fromOldest bool, begun func(), tell func(string, bool) bool) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	options := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithCreatedNotify()}
	if fromOldest {
		options = append(options, clientv3.WithRev(1))
	}
	for page := range e.client.Watch(ctx, "", options...) {
		if page.Err() != nil {
			return page.Err()
		}
		if page.Created {
			begun()
		}
		for _, event := range page.Events {
			if !tell(string(event.Kv.Key), event.Type == clientv3.EventTypeDelete) {
				return nil
			}
		}
	}
	return fmt.Errorf("the watch has ended")
}

// bucket is one of rustfs-metadata's.
type bucket struct {
	client rustfs.MetadataClient
	name   string
	value  []byte
}

func openBucket(address, name, value string) bucket {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	connection, err := grpc.DialContext(ctx, address, dialOptions()...)
	if err != nil {
		log.Fatal(err)
	}
	return bucket{rustfs.NewMetadataClient(connection), name, []byte(value)}
}

func (b bucket) request(key string) *rustfs.PutObjectRequest {
	return &rustfs.PutObjectRequest{
		Object: &rustfs.ObjectToPut{Bucket: b.name, Key: key}, Body: &rustfs.PutObjectRequest_Data{Data: b.value},
	}
}

func (b bucket) put(key string) error {
	_, err := b.client.PutObject(identified(), b.request(key))
	return err
}

func (b bucket) watch(fromOldest bool, begun func(), tell func(string, bool) bool) error {
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(context.Background(), metadata.MD{}))
	defer cancel()
	stream, err := b.client.Watch(ctx, &rustfs.WatchRequest{Buckets: []string{b.name}, FromOldest: fromOldest})
	if err != nil {
		return err
	}
	for first := true; ; first = false {
		page, err := stream.Recv()
		if err != nil {
			return err
		}
		if first {
			begun()
		}
		for _, change := range page.Changes {
			if !tell(change.Key, change.Kind == rustfs.Change_OBJECT_DELETED) {
				return nil
			}
		}
	}
}
