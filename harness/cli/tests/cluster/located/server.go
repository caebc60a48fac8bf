// Appends each request to a file that it never flushes, and answers with the file.
package main

import (
	"net"
	"os"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func store(file *os.File, data []byte) {
	must(file.Write(data)) // inner
}

func serve(file *os.File, peer net.Conn) {
	defer peer.Close()
	request := make([]byte, 99)
	if n, _ := peer.Read(request); n >= 3 {
		store(file, request[3:n]) // outer
		_, _ = peer.Write(append([]byte("ok"), must(os.ReadFile("numbers"))...))
	}
}

func main() {
	file := must(os.OpenFile("numbers", os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644))
	for listener := must(net.Listen("tcp", ":7000")); ; {
		go serve(file, must(listener.Accept()))
	}
}
