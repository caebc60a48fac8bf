package squall;

/** The verdict is invalid or unknown, or not what the campaign expects. */
public final class VerdictError extends AssertionError {
  private static final long serialVersionUID = 1;

  private final transient Result result;

  VerdictError(String message, Result result) {
    super(message);
    this.result = result;
  }

  public Result result() {
    return result;
  }
}
