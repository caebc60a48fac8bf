package squall;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Map;

/** Standard output, which only messages to squall may use. */
final class Output {
  private static OutputStream stream;

  private Output() {}

  /** From now on, what the program prints goes to standard error. */
  static synchronized void take() {
    if (stream != null) {
      throw new Mistake("a program has only one workload");
    }
    stream = new FileOutputStream(FileDescriptor.out);
    System.setOut(System.err);
  }

  static void send(Map<String, ?> message) {
    write((Value.of(message).json() + "\n").getBytes(UTF_8));
  }

  private static synchronized void write(byte[] line) {
    if (stream == null) {
      throw new Mistake("assertions work only in a workload");
    }
    try {
      stream.write(line);
    } catch (IOException squallHasEnded) {
      Runtime.getRuntime().halt(0);
    }
  }

  /** Ends the run as a bug of the test. */
  static void sendError(Throwable error) {
    var trace = new StringWriter();
    error.printStackTrace(new PrintWriter(trace));
    String text = cut(trace.toString(), 10_000);
    if (error instanceof AssertionError) {
      text += "To report a bug of the system, use Squall.always instead of assert.";
    } else if (error.getClass() == RuntimeException.class
        || error instanceof IllegalStateException) {
      text += "To report the outcome of an operation, throw squall.Fail or squall.Info.";
    }
    send(Map.of("type", "error", "error", text));
  }

  /**
   * Reports an exception that no request waits for. Drivers' threads end so, which is no bug of the
   * test.
   */
  static void sendStray(Throwable error) {
    error.printStackTrace();
    Map<String, Object> source = Errors.ownSource(error);
    if (Errors.isBug(error, true)) {
      sendError(error);
    } else if (!source.isEmpty()) {
      send(Map.of("type", "info", "meta", source));
    }
  }

  /** At most so many characters. squall looks for a part of a secret before the mark. */
  static String cut(String text, int length) {
    return text.length() <= length ? text : text.substring(0, length - 1) + "\u2026";
  }
}
