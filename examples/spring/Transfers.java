import static squall.Squall.always;

import java.io.IOException;
import squall.*;

/** The workload: transfers between ten accounts, and an audit of the books. */
public class Transfers {
  record Transfer(long id, int from, int to, int amount) {}

  static Transfer draw(Draw draw) {
    return new Transfer(draw.unique(), draw.nextInt(10), draw.nextInt(10), draw.nextInt(1, 100));
  }

  static Object transfer(Node node, Op op) throws IOException {
    var response = node.http("POST", "/transfers", op.value());
    if (response.status() != 200) {
      throw new Fail(response.text());
    }
    return null;
  }

  static void audit(Node node, History history) throws IOException {
    Value books = node.http("GET", "/books").json();
    long total = books.get("total").asLong();
    always("the books balance", total == 0, "the entries add up to " + total);
    var stored = books.get("transfers").asList();
    for (Op op : history.of("transfer", Outcome.OK)) {
      always("no transfer is lost", stored.contains(op.value().get("id")), op, op);
    }
  }

  public static void main(String[] arguments) {
    var bank = Workload.create();
    bank.operation("transfer", Transfers::transfer).value(Transfers::draw);
    bank.finalCheck("audit", Transfers::audit);
    bank.serve();
  }
}
