import java.util.List;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

/** Double-entry books: each transfer has a debit and a credit, so all entries add up to 0. */
@Service
public class Accounts {
  public record Transfer(long id, int from, int to, int amount) {}

  public record Books(long total, List<Long> transfers) {}

  private final JdbcTemplate db;

  Accounts(JdbcTemplate db) {
    this.db = db;
  }

  @Transactional
  public void transfer(Transfer it) {
    db.update("INSERT INTO entries VALUES (?, ?, ?)", it.id(), it.from(), -it.amount());
    db.update("INSERT INTO entries VALUES (?, ?, ?)", it.id(), it.to(), it.amount());
  }

  /** The bug: a call on {@code this} bypasses Spring's proxy, so it begins no transaction. */
  public void transferAll(List<Transfer> transfers) {
    transfers.forEach(this::transfer);
  }

  public Books books() {
    return new Books(
        db.queryForObject("SELECT coalesce(sum(amount), 0) FROM entries", Long.class),
        db.queryForList("SELECT DISTINCT transfer FROM entries", Long.class));
  }
}
