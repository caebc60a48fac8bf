// The server of server.c in Go, with the variants go-sound, go-race-write and go-race-plain.
package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"log"
	"net"
	"os"
	"sync"
)

const keys = 1024

var (
	variant       string
	file, scratch *os.File
	lock          sync.Mutex
	// saved is guarded by lock. latest may not be saved yet.
	saved, latest [keys]int64
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

//go:noinline
func plus(a, b int64) int64 { return a + b }

func add(key int, amount int64) {
	if variant == "go-sound" {
		lock.Lock()
		defer lock.Unlock()
	}
	writes := variant != "go-race-plain"
	seen := latest[key]
	if writes {
		must(scratch.WriteAt([]byte{1}, 0))
	}
	latest[key] = plus(seen, amount)
}

func save(key int) int64 {
	lock.Lock()
	defer lock.Unlock()
	if value := latest[key]; value != saved[key] {
		saved[key] = value
		must(file.WriteAt(binary.LittleEndian.AppendUint64(nil, uint64(value)), int64(8*key)))
		check(file.Sync())
	}
	return saved[key]
}

func serve(connection net.Conn) {
	defer connection.Close()
	for lines := bufio.NewScanner(connection); lines.Scan(); {
		var key int
		var amount int64
		if _, err := fmt.Sscan(lines.Text(), &key, &amount); err != nil {
			return
		}
		if amount != 0 {
			add(key, amount)
		}
		fmt.Fprintln(connection, save(key))
	}
}

func main() {
	variant = os.Args[2]
	scratch = must(os.Create("scratch"))
	file = must(os.OpenFile("state", os.O_RDWR|os.O_CREATE, 0o644))
	check(file.Truncate(8 * keys))
	check(file.Sync())
	check(must(os.Open(".")).Sync())
	check(binary.Read(file, binary.LittleEndian, &saved))
	latest = saved
	listener := must(net.Listen("tcp", os.Args[1]+":7000"))
	for {
		if connection, err := listener.Accept(); err == nil {
			go serve(connection)
		}
	}
}
