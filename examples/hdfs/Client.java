// A client of HDFS with its Java library. A set is a folder, and an element is a file that holds its own name.
//
// An element is added when its file is closed. It is missing if its file is, or if every DataNode has reported its blocks
// and none has that of the file. Every error is `info`. The library cannot choose the address that it connects from.

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.util.*;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.*;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.*;
import org.apache.hadoop.hdfs.DistributedFileSystem;

public class Client {
    static final ObjectMapper JSON = new ObjectMapper();
    static DistributedFileSystem fs;
    static int datanodes;

    /** Until then the NameNode knows no place for blocks that exist. */
    static void awaitReports() throws Exception {
        for (int tries = 0; tries < 50; tries++, Thread.sleep(100)) {
            if (Arrays.stream(fs.getDataNodeStats()).filter(node -> node.getLastBlockReportTime() > 0).count() == datanodes) return;
        }
        throw new IOException("not every DataNode has reported its blocks");
    }

    static void read(Path set, ArrayNode found) throws Exception {
        awaitReports();
        if (!fs.exists(set)) return;
        for (var files = fs.listLocatedStatus(set); files.hasNext(); ) {
            LocatedFileStatus file = files.next();
            if (file.getLen() == 0) continue;            // it was never closed
            BlockLocation block = file.getBlockLocations()[0];
            if (block.isCorrupt() || block.getHosts().length == 0) continue;
            try (var in = fs.open(file.getPath())) {
                found.add(Long.parseLong(new String(in.readAllBytes())));
            }
        }
    }

    static void answer(JsonNode ask) {
        ObjectNode answer = JSON.createObjectNode().put("type", "ok");
        answer.put("process", ask.get("process").asLong()).put("id", ask.get("id").asLong());
        Path set = new Path("/sets/" + ask.path("key").asText());
        try {
            if (ask.path("f").asText().equals("read")) {
                read(set, answer.putArray("value"));
            } else if (ask.path("f").asText().equals("add")) {
                String element = ask.get("value").asText();
                try (var out = fs.create(new Path(set, element), false)) {
                    out.writeBytes(element);
                }
            }
        } catch (Exception e) {
            answer.put("type", "info").put("error", e.toString()).remove("value");
        }
        System.out.println(answer);
    }

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        JsonNode all = JSON.readTree(in.readLine()).get("nodes");
        datanodes = Collections.frequency(all.findValuesAsText("role"), "datanode");
        Configuration settings = new Configuration();
        settings.setInt("ipc.client.connect.max.retries", 0);
        settings.setInt("dfs.client.max.block.acquire.failures", 0);
        String namenode = "hdfs://" + all.at("/0/address").asText() + ":" + all.at("/0/ports/client");
        fs = (DistributedFileSystem) FileSystem.get(URI.create(namenode), settings);
        System.out.println("{\"type\":\"hello\",\"protocol\":1,\"client\":\"hdfs\",\"supports\":[\"set.add\",\"set.read\"]}");
        ExecutorService threads = Executors.newCachedThreadPool();
        for (String line; (line = in.readLine()) != null; ) {
            JsonNode ask = JSON.readTree(line);
            if (ask.has("id")) threads.execute(() -> answer(ask));
        }
        Runtime.getRuntime().halt(0);
    }
}
