import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.net.Socket;
import squall.*;

/**
 * A client of NAME. Build it with {@code javac -d target/classes Client.java}.
 *
 * <p>Never retry. Throw Fail only if the operation certainly had no effect; an exception of the
 * network or a driver counts as info.
 */
public class Client implements Closeable {
  private final Socket socket;
  private final InputStream replies;

  Client(Node node) throws IOException {
    socket = node.socket();
    replies = new BufferedInputStream(socket.getInputStream());
  }

  /** Stands in for your driver. */
  String request(String command, Value key, Value... values) throws IOException {
    String line = command + " r" + key;
    for (Value value : values) {
      line += " " + (value.isNull() ? "none" : value);
    }
    socket.getOutputStream().write((line + "\n").getBytes(UTF_8));
    var reply = new StringBuilder();
    for (int c = replies.read(); c != '\n'; c = replies.read()) {
      if (c < 0) {
        throw new EOFException("the server hung up");
      }
      reply.append((char) c);
    }
    return reply.toString();
  }

  Object read(Op op) throws IOException {
    String reply = request("get", op.key());
    return reply.equals("none") ? null : Value.parse(reply);
  }

  Object write(Op op) throws IOException {
    request("set", op.key(), op.value());
    return null;
  }

  Object cas(Op op) throws IOException {
    String reply = request("cas", op.key(), op.value().get(0), op.value().get(1));
    return reply.equals("mismatch") ? reply : null;
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }

  public static void main(String[] arguments) {
    var workload = Workload.connect(Client::new);
    workload.handle("read", Client::read);
    workload.handle("write", Client::write);
    workload.handle("cas", Client::cas);
    workload.serve();
  }
}
