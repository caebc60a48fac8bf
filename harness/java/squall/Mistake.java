package squall;

/**
 * A wrong use of this package. It is an error so that {@code catch (Exception e)} does not hide it.
 */
final class Mistake extends Error {
  private static final long serialVersionUID = 1;

  Mistake(String message) {
    super(message);
  }
}
