package squall;

/** The operation certainly had no effect. */
public final class Fail extends RuntimeException {
  private static final long serialVersionUID = 1;

  final boolean closed;

  /** Whether it only says that one connection could not be made. */
  boolean isRefusal;

  public Fail(String message) {
    this(message, false);
  }

  /** With {@code closed}, the connection is unusable, and squall opens another. */
  public Fail(String message, boolean closed) {
    super(message);
    this.closed = closed;
  }

  static Fail refusal(String message) {
    var fail = new Fail(message, true);
    fail.isRefusal = true;
    return fail;
  }
}
