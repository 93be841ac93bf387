package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"flag"
	"log"
	"os"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

var (
	accessKey = flag.String("access-key", "", "the access key, or the name of etcd's user (default: our root user, and none for etcd)")
	secretKey = flag.String("secret-key", "", "its secret key or password")
	caFile    = flag.String("ca-file", "", "use TLS, and trust the authorities in this PEM file")
)

// clientTLS returns nil for plain connections.
func clientTLS() *tls.Config {
	if *caFile == "" {
		return nil
	}
	text, err := os.ReadFile(*caFile)
	must(err)
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(text) {
		log.Fatalf("%s contains no certificate", *caFile)
	}
	return &tls.Config{RootCAs: authorities}
}

type basicCredentials string

func (b basicCredentials) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": string(b)}, nil
}

func (basicCredentials) RequireTransportSecurity() bool { return false }

// dialOptions returns the options for a connection to rustfs-metadata.
func dialOptions() []grpc.DialOption {
	keys, transport := "rustfsadmin:rustfsadmin", grpc.WithInsecure()
	if *accessKey != "" {
		keys = *accessKey + ":" + *secretKey
	}
	if config := clientTLS(); config != nil {
		transport = grpc.WithTransportCredentials(credentials.NewTLS(config))
	}
	caller := basicCredentials("Basic " + base64.StdEncoding.EncodeToString([]byte(keys)))
	return []grpc.DialOption{transport, grpc.WithBlock(), grpc.WithPerRPCCredentials(caller), grpc.WithUnaryInterceptor(protect)}
}

func randomText() string {
	var bytes [16]byte
	_, err := rand.Read(bytes[:])
	must(err)
	return hex.EncodeToString(bytes[:])
}
