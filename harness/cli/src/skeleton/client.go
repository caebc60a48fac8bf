// A client of NAME: JSON lines in, JSON lines out. Build it with `go build client.go`, and try it with
// `squall check-client -- ./client`.
//
// Never retry. Answer `fail` only if the operation certainly had no effect, otherwise `info`.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

type request struct {
	Type, Host, Bind, F string
	Process, ID, Port   int
	Key, Value          json.RawMessage
}

type answer map[string]any

var output sync.Mutex

func say(a answer) {
	output.Lock()
	defer output.Unlock()
	json.NewEncoder(os.Stdout).Encode(a)
}

// invoke performs one operation. Replace it with calls of your driver.
func invoke(conn net.Conn, replies *bufio.Reader, r request) answer {
	command := map[string]string{"read": "get", "write": "set", "cas": "cas"}[r.F]
	arguments := strings.NewReplacer("[", "", "]", "", ",", " ", "null", "none").Replace(string(r.Value))
	reply := ""
	_, err := fmt.Fprintf(conn, "%s r%s %s\n", command, r.Key, arguments)
	if err == nil {
		reply, err = replies.ReadString('\n')
	}
	switch reply = strings.TrimSpace(reply); {
	case err != nil:
		return answer{"type": "info", "error": err.Error()}
	case r.F == "read" && reply == "none":
		return answer{"type": "ok", "value": nil}
	case r.F == "read":
		return answer{"type": "ok", "value": json.Number(reply)}
	case reply == "mismatch":
		return answer{"type": "ok", "value": reply}
	}
	return answer{"type": "ok"}
}

// serve answers the requests of one process, which has one connection.
func serve(requests <-chan request) {
	var conn net.Conn
	var replies *bufio.Reader
	for r := range requests {
		a := answer{"type": "ok"}
		switch r.Type {
		case "open":
			dialer := net.Dialer{Timeout: 2 * time.Second, LocalAddr: &net.TCPAddr{IP: net.ParseIP(r.Bind)}}
			var err error
			if conn, err = dialer.Dial("tcp", net.JoinHostPort(r.Host, strconv.Itoa(r.Port))); err != nil {
				a = answer{"type": "fail", "error": err.Error()}
			} else {
				defer conn.Close()
				replies = bufio.NewReader(conn)
			}
		case "invoke":
			a = invoke(conn, replies, r)
		}
		a["process"], a["id"] = r.Process, r.ID
		say(a)
	}
}

func main() {
	processes := map[int]chan request{}
	input := json.NewDecoder(os.Stdin)
	for r := (request{}); input.Decode(&r) == nil; r = (request{}) {
		switch r.Type {
		case "hello":
			say(answer{"type": "hello", "protocol": 1, "client": "NAME", "supports": []string{"read", "write", "cas"}})
		case "open":
			processes[r.Process] = make(chan request, 1)
			go serve(processes[r.Process])
			fallthrough
		case "setup", "invoke":
			processes[r.Process] <- r
		case "close":
			if requests, known := processes[r.Process]; known {
				close(requests)
				delete(processes, r.Process)
			}
		}
	}
}
