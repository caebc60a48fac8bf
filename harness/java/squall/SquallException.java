package squall;

/** squall refused its input or could not finish, so there is no verdict. */
public final class SquallException extends RuntimeException {
  private static final long serialVersionUID = 1;

  SquallException(String message, Throwable cause) {
    super(message, cause);
  }
}
