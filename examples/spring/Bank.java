import java.util.List;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Import;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** The service's HTTP interface. */
@EnableAutoConfiguration
@Import(Accounts.class)
@RestController
public class Bank {
  private final Accounts accounts;
  private final boolean callsItself;

  Bank(Accounts accounts, @Value("${bug:none}") String bug) {
    this.accounts = accounts;
    callsItself = bug.equals("self-call");
  }

  @PostMapping("/transfers")
  void transfer(@RequestBody Accounts.Transfer transfer) {
    if (callsItself) {
      accounts.transferAll(List.of(transfer));
    } else {
      accounts.transfer(transfer);
    }
  }

  @GetMapping("/books")
  Accounts.Books books() {
    return accounts.books();
  }

  public static void main(String[] arguments) {
    SpringApplication.run(Bank.class, arguments);
  }
}
