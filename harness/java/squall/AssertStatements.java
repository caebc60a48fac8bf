package squall;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/** Java skips {@code assert} by default, and can turn it on only for classes that have not yet run. */
final class AssertStatements {
  private AssertStatements() {}

  /** Refuses the callers if they skip one, and turns them on for the rest of their packages. */
  static void require() {
    List<Class<?>> callers =
        StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
            .walk(frames -> frames.<Class<?>>map(frame -> frame.getDeclaringClass()).toList());
    List<Class<?>> foreign =
        callers.stream().filter(type -> !type.getPackageName().equals("squall")).toList();
    List<Class<?>> own = foreign.stream().filter(type -> isBeside(type, foreign.getFirst())).toList();
    for (Class<?> caller : own) {
      for (Class<?> type : caller.getNestMembers()) {
        if (hasAssert(type) && !type.desiredAssertionStatus()) {
          throw new Mistake(
              type.getName() + " uses `assert`, which Java skips; add `-ea` to the client's command");
        }
      }
    }
    for (Class<?> caller : own) {
      String name = caller.getPackageName();
      caller.getClassLoader().setPackageAssertionStatus(name.isEmpty() ? null : name, true);
    }
  }

  private static boolean isBeside(Class<?> type, Class<?> other) {
    return type.getClassLoader() != null
        && Objects.equals(
            type.getProtectionDomain().getCodeSource(), other.getProtectionDomain().getCodeSource());
  }

  private static boolean hasAssert(Class<?> type) {
    return Arrays.stream(type.getDeclaredFields())
        .anyMatch(field -> field.getName().equals("$assertionsDisabled"));
  }
}
