package squall;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * HTTP/1.1 for one request. Both clients of the JDK repeat some requests whose connection breaks,
 * which looks like a bug of the system.
 */
final class Http {
  private static final Pattern STATUS = Pattern.compile("HTTP/1\\.[01] (\\d{3})");

  private Http() {}

  static byte[] request(
      String host, String method, String path, Object body, Map<String, String> more) {
    if (path.chars().anyMatch(c -> c <= ' ' || c > '~')) {
      throw new Mistake("the path `" + path + "` must be URL-encoded");
    }
    var headers = new TreeMap<String, String>(String.CASE_INSENSITIVE_ORDER);
    byte[] payload = {};
    if (body instanceof byte[] bytes) {
      payload = bytes;
    } else if (body instanceof String text) {
      payload = text.getBytes(UTF_8);
    } else if (body != null) {
      payload = Value.of(body).json().getBytes(UTF_8);
      headers.put("Content-Type", "application/json");
    }
    headers.put("Host", host);
    headers.put("Connection", "close");
    headers.put("Content-Length", String.valueOf(payload.length));
    headers.putAll(more);
    var head = new StringJoiner("\r\n", "", "\r\n\r\n");
    head.add(method + (path.startsWith("/") ? " " : " /") + path + " HTTP/1.1");
    headers.forEach((name, value) -> head.add(name + ": " + value));
    var request = new ByteArrayOutputStream();
    request.writeBytes(head.toString().getBytes(UTF_8));
    request.writeBytes(payload);
    return request.toByteArray();
  }

  static Node.Response response(InputStream in, String method) throws IOException {
    while (true) {
      String first = line(in);
      Matcher found = STATUS.matcher(first);
      if (!found.lookingAt()) {
        throw new ProtocolException("not an HTTP response: " + first);
      }
      int status = Integer.parseInt(found.group(1));
      Map<String, String> headers = headers(in);
      if (status >= 200) {
        boolean isEmpty = method.equals("HEAD") || status == 204 || status == 304;
        return new Node.Response(status, headers, isEmpty ? new byte[0] : body(in, headers));
      }
    }
  }

  private static Map<String, String> headers(InputStream in) throws IOException {
    var headers = new TreeMap<String, String>(String.CASE_INSENSITIVE_ORDER);
    for (String line = line(in); !line.isEmpty(); line = line(in)) {
      String[] parts = line.split(":", 2);
      if (parts.length < 2) {
        throw new ProtocolException("not a header: " + line);
      }
      headers.merge(parts[0], parts[1].strip(), (earlier, later) -> earlier + ", " + later);
    }
    return headers;
  }

  private static byte[] body(InputStream in, Map<String, String> headers) throws IOException {
    if (!"chunked".equalsIgnoreCase(headers.get("Transfer-Encoding"))) {
      String length = headers.get("Content-Length");
      return length == null ? in.readAllBytes() : exactly(in, length, 10);
    }
    var body = new ByteArrayOutputStream();
    while (true) {
      byte[] chunk = exactly(in, line(in).split(";", 2)[0], 16);
      if (chunk.length == 0) {
        return body.toByteArray();
      }
      body.writeBytes(chunk);
      line(in);
    }
  }

  private static byte[] exactly(InputStream in, String digits, int radix) throws IOException {
    try {
      int length = Integer.parseInt(digits.strip(), radix);
      byte[] bytes = in.readNBytes(length);
      if (bytes.length < length) {
        throw new EOFException("the connection ended within the response's body");
      }
      return bytes;
    } catch (IllegalArgumentException error) {
      throw new ProtocolException("not a length: " + digits);
    }
  }

  private static String line(InputStream in) throws IOException {
    var line = new StringBuilder();
    for (int c = in.read(); c != '\n'; c = in.read()) {
      if (c < 0) {
        throw new EOFException("the connection ended without a whole response");
      }
      line.append((char) c);
    }
    return line.toString().strip();
  }
}
