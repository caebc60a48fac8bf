package squall;

import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.sql.SQLException;
import java.sql.SQLRecoverableException;
import java.sql.SQLTransientException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** Tells the exceptions that are about the system under test from the bugs of a test. */
final class Errors {
  private static final List<Class<?>> OUTAGES =
      List.of(
          Fail.class,
          Info.class,
          IOException.class,
          SQLException.class,
          TimeoutException.class,
          InterruptedException.class,
          CancellationException.class);

  private static final List<Class<?>> OF_CONNECTIONS =
      List.of(
          EOFException.class,
          InterruptedIOException.class,
          SQLTransientException.class,
          SQLRecoverableException.class);

  /** Libraries throw these for bad replies and closed connections too. */
  private static final List<Class<?>> GENERIC =
      List.of(Exception.class, RuntimeException.class, IllegalStateException.class);

  private Errors() {}

  /** A function that {@code hasWorked} before calls its libraries correctly. */
  static boolean isBug(Throwable error, boolean hasWorked) {
    return isBug(error, hasWorked, false, Collections.newSetFromMap(new IdentityHashMap<>()));
  }

  private static boolean isBug(
      Throwable error, boolean trustsLibraries, boolean causedOutage, Set<Throwable> seen) {
    if (!seen.add(error)) {
      return false;
    }
    if (!(error instanceof Exception)) {
      return true;
    }
    for (Throwable suppressed : error.getSuppressed()) {
      if (isBug(suppressed, true, false, seen)) {
        return true;
      }
    }
    boolean isExplained = causedOutage || isOutage(error);
    if (error.getCause() != null) {
      return isBug(error.getCause(), trustsLibraries || !isBuiltIn(error), isExplained, seen);
    }
    if (isExplained || !isBuiltIn(error)) {
      return false;
    }
    return Origin.of(error).isOwn() || !(trustsLibraries || GENERIC.contains(error.getClass()));
  }

  /**
   * What to record of an exception that counts as an outage, but may be a check in the user's code.
   */
  static Map<String, Object> ownSource(Throwable error) {
    Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    Throwable root = error;
    while (!namesOutage(root) && root.getCause() != null && seen.add(root)) {
      root = root.getCause();
    }
    if (namesOutage(root)) {
      return Map.of();
    }
    Origin origin = Origin.of(root);
    return origin.isOwn()
        ? Map.of("raised_in", origin.place(), "raised", describe(root))
        : Map.of();
  }

  /** One line for the history. */
  static String describe(Throwable error) {
    boolean isOutcome = error instanceof Fail || error instanceof Info;
    String text = isOutcome ? String.valueOf(error.getMessage()) : error.toString();
    return Output.cut(text.strip().replaceAll("\\s+", " "), 300);
  }

  private static boolean isOutage(Throwable error) {
    return OUTAGES.stream().anyMatch(type -> type.isInstance(error));
  }

  /** A check of the user's may throw an exception that is about data too. */
  private static boolean namesOutage(Throwable error) {
    boolean mayBeAboutData =
        (error instanceof IOException || error instanceof SQLException)
            && !error.getClass().getName().startsWith("java.net.")
            && OF_CONNECTIONS.stream().noneMatch(type -> type.isInstance(error));
    return isOutage(error) && !(mayBeAboutData && Origin.isThrownByUser(error));
  }

  private static boolean isBuiltIn(Throwable error) {
    return Stream.of("java.", "kotlin.", "scala.").anyMatch(error.getClass().getName()::startsWith);
  }
}
