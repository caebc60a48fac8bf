package squall;

/** How an operation ended. */
public enum Outcome {
  /** It took effect. */
  OK,
  /** It certainly had no effect. */
  FAIL,
  /** It may take effect at any time, or never. */
  INFO
}
