package squall;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** A node, as one process of the run sees it. */
public final class Node {
  /** The answer to an HTTP request. The names of its headers ignore case. */
  public record Response(int status, Map<String, String> headers, byte[] body) {
    public String text() {
      return new String(body, UTF_8);
    }

    public Value json() {
      return Value.parse(text());
    }
  }

  private static final int TIMEOUT_MS = 2000;

  private final Value about;

  Node(Value about) {
    this.about = about;
  }

  public String name() {
    return about.get("name").asString();
  }

  /** Empty if the description has no roles. */
  public String role() {
    return about.get("role", "").asString();
  }

  public String host() {
    return about.get("address").asString();
  }

  /** The port that it connects to: by default the one named "client". */
  public int port() {
    return about.get("port", about.get("ports", Map.of()).get("client", 0)).asInt();
  }

  public int port(String name) {
    return about.get("ports").get(name).asInt();
  }

  /** The host and the port, for a URL. */
  public String address() {
    return (host().contains(":") ? "[" + host() + "]" : host()) + ":" + port();
  }

  /** The address to connect from, if the driver can; it may be empty. */
  public String bind() {
    return about.get("bind", "").asString();
  }

  /** The same node with another of its ports. */
  public Node withPort(String name) {
    return with("port", port(name));
  }

  /**
   * The same node with another limit for connecting and for each read. The default is 2 s, and zero
   * is none.
   */
  public Node withTimeout(Duration timeout) {
    return with("timeout_ms", timeout.toMillis());
  }

  Node with(String field, Object value) {
    var changed = new HashMap<String, Object>(about.asMap());
    changed.put(field, value);
    return new Node(Value.of(changed));
  }

  /** Connects. It throws {@link Fail} if the first connection of an operation fails. */
  public Socket socket() throws IOException {
    Call call = Call.connecting();
    int timeoutMs = about.get("timeout_ms", TIMEOUT_MS).asInt();
    var socket = new Socket();
    try {
      String from = bind().isEmpty() ? call.bind : bind();
      if (!from.isEmpty()) {
        socket.bind(new InetSocketAddress(from, 0));
      }
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(timeoutMs);
      socket.connect(new InetSocketAddress(host(), port()), timeoutMs);
    } catch (IOException error) {
      socket.close();
      String text = "no connection to " + name() + ": " + error.getMessage();
      throw call.mayHaveSent() ? new Info(text) : Fail.refusal(text);
    }
    call.connected = true;
    call.sockets.add(socket);
    return socket;
  }

  public Response http(String method, String path) throws IOException {
    return http(method, path, null);
  }

  public Response http(String method, String path, Object body) throws IOException {
    return http(method, path, body, Map.of());
  }

  /**
   * Sends one request on a new connection, and follows no redirect. A status from 500 on throws
   * {@link Info}. A body other than a string or bytes is sent as JSON.
   */
  public Response http(String method, String path, Object body, Map<String, String> headers)
      throws IOException {
    byte[] request = Http.request(address(), method, path, body, headers);
    try (Socket socket = socket()) {
      socket.getOutputStream().write(request);
      Response response = Http.response(new BufferedInputStream(socket.getInputStream()), method);
      if (response.status() >= 500) {
        throw new Info(response.status() + " " + response.text());
      }
      return response;
    }
  }

  @Override
  public String toString() {
    return name();
  }
}
