package main

import (
	"bufio"
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

const (
	emptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
)

var methods = map[string]string{"create": "PUT", "put": "PUT", "copy": "PUT", "get": "GET", "head": "HEAD", "list": "GET", "delete": "DELETE"}

// headRequest tells the parser that a response has no body.
var headRequest = &http.Request{Method: "HEAD"}

// client writes to its socket directly, because http.Client would add two goroutines and a copy of each body.
type client struct {
	host        string
	bodies      *bodies
	connection  net.Conn
	reader      *bufio.Reader
	head, piece []byte
	signedAt    time.Time
	date, scope string
	signer      hash.Hash
}

// sign builds the head of a request with Signature Version 4. Only a copy has a source.
func (c *client) sign(path, query, source, payloadHash string, length int) {
	if time.Since(c.signedAt) > time.Minute {
		c.signedAt = time.Now()
		c.date = c.signedAt.UTC().Format("20060102T150405Z")
		c.scope = c.date[:8] + "/us-east-1/s3/aws4_request"
		c.signer = hmac.New(sha256.New, []byte("AWS4"+*secretKey))
		for _, part := range strings.Split(c.scope, "/") {
			c.signer.Write([]byte(part))
			c.signer = hmac.New(sha256.New, c.signer.Sum(nil))
		}
	}
	method, signedHeaders := methods[*kind], "host;x-amz-content-sha256;x-amz-date"
	var signedSource, sentSource string
	if source != "" {
		signedHeaders = "host;x-amz-content-sha256;x-amz-copy-source;x-amz-date"
		signedSource, sentSource = "x-amz-copy-source:"+source+"\n", "x-amz-copy-source: "+source+"\r\n"
	}
	digest := sha256.Sum256(fmt.Appendf(c.head[:0], "%s\n%s\n%s\nhost:%s\nx-amz-content-sha256:%s\n%sx-amz-date:%s\n\n%s\n%s",
		method, path, query, c.host, payloadHash, signedSource, c.date, signedHeaders, payloadHash))
	c.signer.Reset()
	fmt.Fprintf(c.signer, "AWS4-HMAC-SHA256\n%s\n%s\n%x", c.date, c.scope, digest[:])
	if query != "" {
		path += "?" + query
	}
	c.head = fmt.Appendf(c.head[:0], "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\nx-amz-content-sha256: %s\r\n%sx-amz-date: %s\r\n"+
		"Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x\r\n\r\n",
		method, path, c.host, length, payloadHash, sentSource, c.date, *accessKey, c.scope, signedHeaders, c.signer.Sum(nil))
}

func (c *client) request(number uint64) net.Buffers {
	path := "/" + *bucket
	switch *kind {
	case "put":
		c.sign(path+"/"+key(number), "", "", c.bodies.hash(number), *size)
		return net.Buffers{c.head, stamp(number), c.bodies.rest(number)}
	case "copy":
		c.sign(path+"/"+key(number), "", path+"/"+key(number%*sources), emptyHash, 0)
	case "create":
		c.sign(path, "", "", emptyHash, 0)
	case "list":
		c.sign(path, "list-type=2&start-after="+key(number), "", emptyHash, 0)
	default:
		c.sign(path+"/"+key(number), "", "", emptyHash, 0)
	}
	return net.Buffers{c.head}
}

// send makes the request for one object, and checks the response.
func (c *client) send(number uint64) (err error) {
	if c.connection == nil {
		if c.connection, err = net.Dial("tcp", c.host); err != nil {
			return err
		}
		c.reader = bufio.NewReader(c.connection)
	}
	var response *http.Response
	defer func() {
		if err != nil || response.Close {
			c.connection.Close()
			c.connection = nil
		}
	}()
	c.connection.SetDeadline(time.Now().Add(time.Minute))
	request := c.request(number)
	if _, err = request.WriteTo(c.connection); err != nil {
		return err
	}
	var asked *http.Request
	if *kind == "head" {
		asked = headRequest
	}
	if response, err = http.ReadResponse(c.reader, asked); err != nil {
		return err
	}
	if response.StatusCode/100 != 2 {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 400))
		return fmt.Errorf("%s %q", response.Status, text)
	}
	if *kind == "copy" {
		// A copy can fail after its status has been sent.
		text, err := io.ReadAll(response.Body)
		if err == nil && !bytes.Contains(text, []byte("<CopyObjectResult")) {
			err = fmt.Errorf("%s %.400q", response.Status, text)
		}
		return err
	}
	if *kind == "get" {
		if _, err = io.ReadFull(response.Body, c.piece[:stampBytes]); err != nil {
			return err
		}
		if response.ContentLength != int64(*size) || !bytes.Equal(c.piece[:stampBytes], stamp(number)) {
			return fmt.Errorf("wrong body: %d bytes that start with %x", response.ContentLength, c.piece[:stampBytes])
		}
	}
	for err == nil {
		_, err = response.Body.Read(c.piece)
	}
	if err == io.EOF {
		return nil
	}
	return err
}
