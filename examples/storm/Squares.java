import java.util.Map;
import org.apache.storm.Config;
import org.apache.storm.StormSubmitter;
import org.apache.storm.spout.SpoutOutputCollector;
import org.apache.storm.task.OutputCollector;
import org.apache.storm.task.TopologyContext;
import org.apache.storm.topology.OutputFieldsDeclarer;
import org.apache.storm.topology.TopologyBuilder;
import org.apache.storm.topology.base.BaseRichBolt;
import org.apache.storm.topology.base.BaseRichSpout;
import org.apache.storm.tuple.Fields;
import org.apache.storm.tuple.Tuple;
import org.apache.storm.tuple.Values;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.ListDirection;

/** Submits a topology that takes numbers from a list in Redis, and stores their squares there. */
public class Squares {
  /** Keeps each number in a list of its own until Storm reports that it was fully processed. */
  static class Numbers extends BaseRichSpout {
    private transient SpoutOutputCollector out;
    private transient Jedis redis;
    private String pending;

    public void open(Map<String, Object> config, TopologyContext context, SpoutOutputCollector out) {
      this.out = out;
      redis = new Jedis("redis", 6379);
      pending = "pending-" + context.getThisTaskIndex();
      redis.lrange(pending, 0, -1).forEach(this::emit);
    }

    private void emit(String number) {
      out.emit(new Values(Long.parseLong(number)), number);
    }

    public void nextTuple() {
      String number = redis.lmove("numbers", pending, ListDirection.LEFT, ListDirection.RIGHT);
      if (number != null) emit(number);
    }

    public void ack(Object number) {
      redis.lrem(pending, 0, (String) number);
    }

    public void fail(Object number) {
      redis.incr("replayed");
      emit((String) number);
    }

    public void declareOutputFields(OutputFieldsDeclarer fields) {
      fields.declare(new Fields("number"));
    }
  }

  static class Square extends BaseRichBolt {
    private transient OutputCollector out;
    private boolean anchored;

    public void prepare(Map<String, Object> config, TopologyContext context, OutputCollector out) {
      this.out = out;
      anchored = (Boolean) config.get("anchored");
    }

    public void execute(Tuple in) {
      long number = in.getLong(0);
      Values square = new Values(number, number * number);
      if (anchored) out.emit(in, square);
      else out.emit(square);
      out.ack(in);
    }

    public void declareOutputFields(OutputFieldsDeclarer fields) {
      fields.declare(new Fields("number", "square"));
    }
  }

  static class Store extends BaseRichBolt {
    private transient OutputCollector out;
    private transient Jedis redis;

    public void prepare(Map<String, Object> config, TopologyContext context, OutputCollector out) {
      this.out = out;
      redis = new Jedis("redis", 6379);
    }

    public void execute(Tuple in) {
      redis.hset("squares", in.getLong(0).toString(), in.getLong(1).toString());
      out.ack(in);
    }

    public void declareOutputFields(OutputFieldsDeclarer fields) {}
  }

  public static void main(String[] arguments) throws Exception {
    // Each of the two workers runs one task of each component, and tuples cross between them.
    TopologyBuilder topology = new TopologyBuilder();
    topology.setSpout("numbers", new Numbers(), 2);
    topology.setBolt("square", new Square(), 2).localOrShuffleGrouping("numbers");
    topology.setBolt("store", new Store(), 2).fieldsGrouping("square", new Fields("number"));
    Config config = new Config();
    config.setNumWorkers(2);
    config.setMessageTimeoutSecs(5);
    config.put("anchored", Boolean.parseBoolean(arguments[0]));
    StormSubmitter.submitTopology("squares", config, topology.createTopology());
  }
}
