import org.junit.jupiter.api.Test;
import squall.Runner;

class CampaignTest {
  @Test
  void campaignPasses() {
    Runner.run("campaign.yaml");
  }
}
