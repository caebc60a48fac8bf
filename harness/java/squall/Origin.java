package squall;

import java.security.CodeSource;
import java.util.regex.Pattern;

/** The line that an exception is due to, and whether it is the user's or a library's. */
record Origin(StackTraceElement frame, boolean isOwn) {
  /** Code that throws on behalf of its caller. */
  private static final Pattern ON_BEHALF =
      Pattern.compile(
          "(java|javax|jdk|sun|com\\.sun|kotlin|scala)\\..*|.*\\.(Assert|Preconditions|Validate|Verify)");

  private static volatile String workloadLocation = "";

  /** Classes in the same jar as this one are the user's, as are all that lie in no jar. */
  static void setWorkload(Class<?> type) {
    workloadLocation = location(type);
  }

  static Origin of(Throwable error) {
    for (StackTraceElement frame : error.getStackTrace()) {
      if (!ON_BEHALF.matcher(frame.getClassName()).matches()) {
        return new Origin(frame, isOwnClass(frame.getClassName()));
      }
    }
    // The JVM omits the stack of an exception that compiled code throws often, so it may be
    // anyone's.
    return new Origin(null, error.getStackTrace().length == 0);
  }

  /** Whether the user's code has created the exception, and no code that it has called. */
  static boolean isThrownByUser(Throwable error) {
    Origin origin = of(error);
    return origin.isOwn
        && origin.frame != null
        && origin.frame.equals(error.getStackTrace()[0])
        && !origin.frame.getClassName().startsWith("squall.");
  }

  String place() {
    return frame == null ? "an unknown line" : frame.getFileName() + ":" + frame.getLineNumber();
  }

  static boolean isOwnClass(String name) {
    try {
      Class<?> type = Class.forName(name, false, Thread.currentThread().getContextClassLoader());
      String location = location(type);
      // A method reference has no frame, so its exception seems to come from this package.
      return name.startsWith("squall.")
          || !location.contains(".jar")
          || location.equals(workloadLocation);
    } catch (ClassNotFoundException | LinkageError unknown) {
      return true;
    }
  }

  private static String location(Class<?> type) {
    CodeSource source = type.getProtectionDomain().getCodeSource();
    return source == null ? "" : String.valueOf(source.getLocation());
  }
}
