package squall;

import java.util.AbstractList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/** The operations of a run, in the order in which they began. */
public final class History extends AbstractList<Op> {
  private final List<Op> ops;
  private final Set<String> names;

  History(List<Op> ops, Set<String> names) {
    this.ops = List.copyOf(ops);
    this.names = names;
  }

  /**
   * The operations named {@code f}; with outcomes, only those that ended so. A misspelt name is a
   * bug of the test.
   */
  public History of(String f, Outcome... outcomes) {
    if (!names.contains(f)) {
      throw new Mistake(
          "no operation is named `" + f + "`; there are: " + String.join(", ", names));
    }
    List<Outcome> wanted = List.of(outcomes.length == 0 ? Outcome.values() : outcomes);
    return where(op -> op.f().equals(f) && wanted.contains(op.outcome()));
  }

  public History where(Predicate<Op> keep) {
    return new History(ops.stream().filter(keep).toList(), names);
  }

  @Override
  public Op get(int index) {
    return ops.get(index);
  }

  @Override
  public int size() {
    return ops.size();
  }
}
