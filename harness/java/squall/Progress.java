package squall;

import java.util.List;
import java.util.Map;

/** Whether a property that must become true is true yet. */
public final class Progress {
  public static final Progress DONE = new Progress(true);

  final Object answer;

  private Progress(Object answer) {
    this.answer = answer;
  }

  /** Says what is still wrong. */
  public static Progress notYet(String details) {
    return new Progress(shorten(details));
  }

  /** Says what is still wrong, and which operations of the history show it. */
  public static Progress notYet(String details, List<Op> ops) {
    return new Progress(Map.of("details", shorten(details), "operations", Op.indexes(ops)));
  }

  /** The length stays, because it shows a list that shrinks. */
  private static String shorten(String text) {
    return text.length() <= 1000
        ? text
        : Output.cut(text, 950) + " (" + text.length() + " characters)";
  }
}
