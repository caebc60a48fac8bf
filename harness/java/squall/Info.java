package squall;

/** The operation may or may not have taken effect. */
public final class Info extends RuntimeException {
  private static final long serialVersionUID = 1;

  public Info(String message) {
    super(message);
  }
}
