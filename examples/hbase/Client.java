// A client of HBase with its Java library. A set is a row, and an element is a column of it.
//
// The library finds the region server through ZooKeeper, and cannot choose the address that it connects from. It may send
// a put again, which a set does not mind. Every error is `info`.
//
// Client QUORUM speaks squall's protocol; Client QUORUM create creates the table.

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.*;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.*;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.util.Bytes;

public class Client {
    static final ObjectMapper JSON = new ObjectMapper();
    static final TableName SETS = TableName.valueOf("sets");
    static final byte[] FAMILY = Bytes.toBytes("e");

    /** The library repeats the request until the master has finished its start. */
    static void createTable(Configuration settings) throws IOException {
        settings.setInt("hbase.client.retries.number", 100);
        settings.setInt("hbase.client.pause", 10);
        try (Connection connection = ConnectionFactory.createConnection(settings); Admin admin = connection.getAdmin()) {
            admin.createTable(
                TableDescriptorBuilder.newBuilder(SETS).setColumnFamily(ColumnFamilyDescriptorBuilder.of(FAMILY)).build());
        }
    }

    static void invoke(Connection connection, JsonNode ask, ObjectNode answer) throws IOException {
        byte[] row = Bytes.toBytes(ask.get("key").asLong());
        try (Table table = connection.getTable(SETS)) {
            if (ask.get("f").asText().equals("add")) {
                table.put(new Put(row).addColumn(FAMILY, Bytes.toBytes(ask.get("value").asLong()), new byte[0]));
                return;
            }
            Result result = table.get(new Get(row));
            ArrayNode found = answer.putArray("value");
            if (result.isEmpty()) return;
            for (byte[] column : result.getFamilyMap(FAMILY).keySet()) found.add(Bytes.toLong(column));
        }
    }

    static void answer(Connection connection, JsonNode ask) {
        ObjectNode answer = JSON.createObjectNode().put("type", "ok");
        answer.put("process", ask.get("process").asLong()).put("id", ask.get("id").asLong());
        try {
            if (ask.get("type").asText().equals("invoke")) invoke(connection, ask, answer);
        } catch (IOException | RuntimeException e) {
            answer.put("type", "info").put("error", e.toString()).remove("value");
        }
        System.out.println(answer);
    }

    public static void main(String[] args) throws Exception {
        Configuration settings = HBaseConfiguration.create();
        settings.set("hbase.zookeeper.quorum", args[0]);
        if (args.length > 1) {
            createTable(settings);
            return;
        }
        settings.setInt("hbase.client.retries.number", 2);
        settings.setInt("hbase.client.operation.timeout", 5000);
        Connection connection = ConnectionFactory.createConnection(settings);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        in.readLine();
        System.out.println("{\"type\":\"hello\",\"protocol\":1,\"client\":\"hbase\",\"supports\":[\"set.add\",\"set.read\"]}");
        ExecutorService threads = Executors.newCachedThreadPool();
        for (String line; (line = in.readLine()) != null; ) {
            JsonNode ask = JSON.readTree(line);
            if (ask.has("id")) threads.execute(() -> answer(connection, ask));
        }
        Runtime.getRuntime().halt(0);
    }
}
