package squall;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** One execution of the binary, and its temporary files. */
final class Command implements AutoCloseable {
  interface Use {
    Result of(Command command) throws IOException, InterruptedException;
  }

  /** The exit codes for valid, invalid and unknown. */
  private static final Set<Integer> VERDICTS = Set.of(0, 1, 2);

  private final List<Path> files = new ArrayList<>();
  private Process process;
  private Path log;

  static Result with(Use use) {
    try (var command = new Command()) {
      return use.of(command);
    } catch (IOException | Info error) {
      throw new SquallException("squall gave no verdict: " + error.getMessage(), error);
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      throw new SquallException("squall was interrupted", error);
    }
  }

  Path write(List<Span> history) throws IOException {
    return Files.write(
        temporary(".jsonl"), history.stream().map(span -> Value.of(span).json()).toList());
  }

  Result verdict(List<String> arguments) throws IOException, InterruptedException {
    // A test's timeout could not interrupt the read of a pipe.
    Path output = temporary(".json");
    start(arguments, ProcessBuilder.Redirect.to(output.toFile()));
    process.getOutputStream().close();
    if (!VERDICTS.contains(process.waitFor())) {
      throw noVerdict();
    }
    return Result.of(Value.parse(Files.readString(output)))
        .require(process.exitValue() == 0, log());
  }

  Result serve(Path history, Model model) throws IOException, InterruptedException {
    start(
        List.of("check-model", history.toAbsolutePath().toString()), ProcessBuilder.Redirect.PIPE);
    Value verdict = Value.NULL;
    try (BufferedReader requests = process.inputReader(UTF_8);
        Writer answers = process.outputWriter(UTF_8)) {
      for (String line = requests.readLine(); line != null; line = requests.readLine()) {
        Value request = Value.parse(line);
        verdict = request.get("verdict", verdict);
        if (verdict.isNull()) {
          answers.write(Value.of(Protocol.ok(model.statesAfter(request))).json() + "\n");
          answers.flush();
        }
      }
    }
    if (process.waitFor() != 0 || verdict.isNull()) {
      throw noVerdict();
    }
    return Result.of(verdict).require(verdict.get("valid").matches(true), log());
  }

  private void start(List<String> arguments, ProcessBuilder.Redirect output) throws IOException {
    String binary = System.getenv().getOrDefault("SQUALL_BINARY", "");
    var words = new ArrayList<>(arguments);
    words.add(0, binary.isEmpty() ? "squall" : binary);
    log = temporary(".log");
    try {
      process =
          new ProcessBuilder(words).redirectOutput(output).redirectError(log.toFile()).start();
    } catch (IOException error) {
      throw new SquallException(
          error.getMessage() + "; put squall on the PATH or set SQUALL_BINARY", error);
    }
  }

  private SquallException noVerdict() throws IOException {
    return new SquallException(
        "squall gave no verdict (exit code " + process.exitValue() + "): " + log(), null);
  }

  private String log() throws IOException {
    return new String(Files.readAllBytes(log), UTF_8).strip();
  }

  private Path temporary(String suffix) throws IOException {
    Path file = Files.createTempFile("squall-", suffix);
    files.add(file);
    return file;
  }

  @Override
  public void close() throws IOException {
    if (process != null) {
      process.destroy();
    }
    for (Path file : files) {
      Files.deleteIfExists(file);
    }
  }
}
