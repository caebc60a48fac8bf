package squall;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs squall from a test. Each method throws {@link VerdictError} unless the verdict is valid or
 * as the campaign expects, and {@link SquallException} if there is none. The binary is on the PATH
 * or in SQUALL_BINARY.
 */
public final class Runner {
  private Runner() {}

  /** {@code squall run}, with flags such as "--seed=1". The campaign may be null. */
  public static Result run(String campaign, String... flags) {
    return Command.with(command -> command.verdict(arguments("run", null, flags, campaign)));
  }

  /** {@code squall check}, with a model of {@code squall list models} or null. */
  public static Result check(Path history, String model, String... flags) {
    return Command.with(command -> command.verdict(arguments("check", model, flags, history)));
  }

  public static Result check(List<Span> history, String model, String... flags) {
    return Command.with(
        command -> command.verdict(arguments("check", model, flags, command.write(history))));
  }

  /** Checks that a history is linearizable for a model of your own. */
  public static Result checkModel(Path history, Model model) {
    return Command.with(command -> command.serve(history, model));
  }

  public static Result checkModel(List<Span> history, Model model) {
    return Command.with(command -> command.serve(command.write(history), model));
  }

  private static List<String> arguments(String command, String model, String[] flags, Object file) {
    var arguments = new ArrayList<>(List.of(command, "--format=json"));
    arguments.addAll(List.of(flags));
    if (model != null) {
      arguments.add("--model=" + model);
    }
    if (file != null) {
      arguments.addAll(List.of("--", file.toString()));
    }
    return arguments;
  }
}
