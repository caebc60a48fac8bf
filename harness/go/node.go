package squall

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const timeout = 2 * time.Second

// hello is squall's first message. It is set before any process begins.
var hello request

// A Node is a node as one process of the run sees it.
type Node struct {
	Name, Role string
	Host       string `json:"address"`
	Port       int
	Ports      map[string]int
	// Bind is the address to connect from, if the driver can; it is optional.
	Bind string
}

// Options returns the options of the target. They are known once Main runs.
func Options() map[string]Value { return hello.Options }

// Nodes returns the nodes of a role, or all for "". They are known once Main runs.
func Nodes(role string) []*Node {
	var found []*Node
	var roles []string
	for _, node := range hello.Nodes {
		node := node
		if role == "" || node.Role == role {
			node.Port = node.Ports["client"]
			found = append(found, &node)
		}
		if !contains(roles, node.Role) {
			roles = append(roles, node.Role)
		}
	}
	if role != "" && found == nil {
		panic(fmt.Sprintf("no role is named `%s`; there are: %s", role, strings.Join(roles, ", ")))
	}
	return found
}

// Addr returns host:port.
func (n *Node) Addr() string {
	return net.JoinHostPort(n.Host, strconv.Itoa(n.Port))
}

// Dial connects. If the first connection of an operation fails, the error is a [FailError].
func (n *Node) Dial(ctx context.Context) (net.Conn, error) {
	dialer := net.Dialer{Timeout: timeout}
	running, bind := callOf(ctx), n.Bind
	if bind == "" {
		bind = running.bind
	}
	if bind != "" {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(bind)}
	}
	connected := &running.connected
	running.pending.Add(1)
	defer running.pending.Add(-1)
	if !running.mayConnect() {
		return nil, Fail(fmt.Errorf("no connection to %s: the operation has failed already", n.Name))
	}
	conn, err := dialer.DialContext(ctx, "tcp", n.Addr())
	if err == nil {
		connected.Store(true)
		running.mutex.Lock()
		defer running.mutex.Unlock()
		running.conns = append(running.conns, conn)
		return conn, nil
	}
	err = fmt.Errorf("no connection to %s: %w", n.Name, err)
	if connected.Load() {
		return nil, err
	}
	return nil, &FailError{Err: refusal{err}, Closed: true}
}

// A Response is the answer to [Node.HTTP].
type Response struct {
	Status int
	Body   []byte
}

// JSON decodes the body into what target points to.
func (r Response) JSON(target any) error { return json.Unmarshal(r.Body, target) }

// HTTP sends one request on a new connection, and follows no redirect. A status from 500 on is an error. A body other
// than a string or bytes is sent as JSON. Unless the context has a deadline, it waits for two seconds.
func (n *Node) HTTP(ctx context.Context, method, path string, body any, header http.Header) (Response, error) {
	request := n.request(method, path, body, header)
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	conn, err := n.Dial(ctx)
	if err != nil {
		return Response{}, err
	}
	defer conn.Close()
	dial := func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	reply, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request.WithContext(ctx))
	if err != nil {
		return Response{}, err
	}
	defer reply.Body.Close()
	response := Response{Status: reply.StatusCode}
	if response.Body, err = io.ReadAll(reply.Body); err == nil && response.Status >= 500 {
		err = Info(fmt.Errorf("%d %s", response.Status, response.Body))
	}
	return response, err
}

func (n *Node) request(method, path string, body any, header http.Header) *http.Request {
	var payload []byte
	all := http.Header{}
	switch body := body.(type) {
	case nil:
	case string:
		payload = []byte(body)
	case []byte:
		payload = body
	default:
		payload, _ = ValueOf(body).MarshalJSON()
		all.Set("Content-Type", "application/json")
	}
	for name, values := range header {
		all[http.CanonicalHeaderKey(name)] = values
	}
	url := "http://" + n.Addr() + "/" + strings.TrimPrefix(path, "/")
	request, err := http.NewRequest(method, url, bytes.NewReader(payload))
	if err != nil {
		panic(err)
	}
	request.Header, request.Host = all, all.Get("Host")
	return request
}
