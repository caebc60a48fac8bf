// The application of store/front.c in Go. Arguments: the database's host, and a file to copy at the start.
package main

import (
	"bufio"
	"io"
	"log"
	"net"
	"os"
	"time"
)

type conversation struct {
	database net.Conn
	replies  *bufio.Reader
}

func (c *conversation) hangUp() {
	if c.database != nil {
		c.database.Close()
		c.database = nil
	}
}

func (c *conversation) forward(line string) string {
	answer := `{"type":"fail","error":"no database","closed":true}` + "\n"
	for attempt := 0; attempt < 2; attempt++ {
		if c.database == nil {
			link, err := net.DialTimeout("tcp4", net.JoinHostPort(os.Args[1], "7000"), 2*time.Second)
			if err != nil {
				continue
			}
			c.database, c.replies = link, bufio.NewReader(link)
		}
		answer = `{"type":"info"}` + "\n"
		c.database.SetDeadline(time.Now().Add(2 * time.Second))
		io.WriteString(c.database, line)
		if reply, err := c.replies.ReadString('\n'); err == nil {
			return reply
		}
		c.hangUp()
	}
	return answer
}

func converse(client net.Conn) {
	var c conversation
	defer client.Close()
	defer c.hangUp()
	for requests := bufio.NewReader(client); ; {
		line, err := requests.ReadString('\n')
		if err != nil {
			return
		}
		io.WriteString(client, c.forward(line))
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	must(io.Copy(must(os.Create("copy")), must(os.Open(os.Args[2]))))
	for door := must(net.Listen("tcp4", ":7000")); ; {
		go converse(must(door.Accept()))
	}
}
