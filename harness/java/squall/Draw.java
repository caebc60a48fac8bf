package squall;

import java.util.Random;
import java.util.SplittableRandom;

/** The random numbers of one operation, which follow from the run's seed. */
public final class Draw extends Random {
  private static final long serialVersionUID = 1;
  private static final long WORKERS_MAX = 10_000;

  private final int worker;
  private final long index;

  Draw(Value request) {
    // Random begins with similar numbers for similar seeds.
    super(new SplittableRandom(request.get("seed").asLong()).nextLong());
    worker = request.get("worker").asInt();
    index = request.get("index").asLong();
  }

  /** The worker, from 0. */
  public int worker() {
    return worker;
  }

  /** How many operations the worker had before. */
  public long index() {
    return index;
  }

  /** A number that no other operation of the run has. */
  public long unique() {
    return (index + 1) * WORKERS_MAX + worker;
  }
}
