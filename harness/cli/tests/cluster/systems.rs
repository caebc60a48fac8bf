//! The campaigns of third-party systems find what they expect. These tests run nightly.

use crate::described::{self, as_expected, example};
use crate::machine::untouched;
use crate::postgresql;
use crate::support::{Done, finish, run, squall};

fn campaign(name: &str, file: &str) -> Done {
    untouched(|| described::campaign(name, file))
}

pub fn redis_loses_what_it_acknowledged() {
    as_expected(&campaign("redis-sentinel", "campaign.yaml"));
}

/// Write skew at repeatable read, lost updates at read committed, nothing at serializable, old news on standbys.
pub fn postgresql_keeps_to_its_levels() {
    for file in ["read-committed.yaml", "repeatable-read.yaml", "serializable.yaml", "standbys.yaml"] {
        as_expected(&postgresql::campaign("postgresql", file));
    }
}

/// Phantoms at read committed and write skew on predicates at repeatable read.
pub fn postgresql_has_phantoms() {
    for file in ["phantoms.yaml", "predicate-skew.yaml"] {
        as_expected(&postgresql::campaign("postgresql", file));
    }
}

/// The cells of each row of the table of isolation levels.
fn levels(done: &Done) -> Vec<String> {
    as_expected(done);
    let rows = done.stderr.lines().skip_while(|line| !line.contains("G2-item  G2")).skip(1);
    let cells =
        |row: &str| row.split("  ").skip(1).flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ");
    rows.take_while(|line| !line.contains("not tried")).map(cells).collect()
}

pub fn postgresql_has_the_levels_of_hermitage() {
    let expected = ["✓ ✓ ✓ ✓ ✓ — — — — —", "✓ ✓ ✓ ✓ ✓ ✓ ✓ ✓ — —", "✓ ✓ ✓ ✓ ✓ ✓ ✓ ✓ ✓ ✓"];
    assert_eq!(levels(&postgresql::campaign("postgresql", "isolation.yaml")), expected);
}

/// Hermitage has the rows of MySQL, without `innodb_snapshot_isolation`.
pub fn mariadb_has_the_levels_of_hermitage() {
    let expected = [
        "✓ — — — — — — — — —",
        "✓ ✓ ✓ ✓ ✓ — — — — —",
        "✓ ✓ ✓ ✓ ✓ R/O — R/O — —",
        "✓ ✓ ✓ ✓ ✓ ✓ ✓ ✓ — —",
        "✓ ✓ ✓ ✓ ✓ ✓ ✓ ✓ ✓ ✓",
    ];
    assert_eq!(levels(&campaign("mariadb", "isolation.yaml")), expected);
    as_expected(&campaign("mariadb", "repeatable-read.yaml"));
    as_expected(&campaign("mariadb", "serializable.yaml"));
}

/// Plain reads are not linearizable; reads after a sync are, and so are writes.
pub fn zookeeper_reads_want_a_sync() {
    as_expected(&campaign("zookeeper", "plain-reads.yaml"));
    as_expected(&campaign("zookeeper", "sync-reads.yaml"));
}

/// What is not flushed is lost: changes, if one says so, and the first snapshot in any case.
pub fn zookeeper_wants_its_first_snapshot() {
    for file in ["unflushed.yaml", "first-snapshot.yaml", "flushed.yaml"] {
        as_expected(&campaign("zookeeper", file));
    }
}

pub fn zookeeper_cannot_start_after_a_kill_in_its_catch_up() {
    as_expected(&campaign("zookeeper", "old-epoch.yaml"));
}

/// Names an executable of etcd 3.5.0: `examples/etcd-divergence` says how to get it.
pub const ETCD_3_5_0: &str = "SQUALL_ETCD_3_5_0";

/// A node that is killed between two steps leaves an entry out, and differs from the others for good.
pub fn replicas_of_etcd_3_5_0_diverge() {
    let binary = std::env::var(ETCD_3_5_0).expect("the test needs it");
    let dir = tempfile::tempdir().expect("a folder");
    let text = std::fs::read_to_string(example("etcd-divergence", "campaign.yaml")).expect("the example");
    assert!(text.contains("./etcd-3.5.0"), "{text}");
    let path = dir.path().join("campaign.yaml");
    std::fs::write(&path, text.replace("./etcd-3.5.0", &binary)).expect("own folder");
    let store = dir.path().join("store");
    let done = finish(squall().arg("run").arg(path).arg("--store").arg(&store).args(["--format", "json"]));
    as_expected(&done);
    assert!(done.json.to_string().contains("diverged-replicas"), "{}", done.json);
    // The same storm, for about as long as that took, on a version that has it right.
    let sound = finish(&mut run(
        &store,
        &[&example("etcd-divergence", "sound.yaml").to_string_lossy(), "--time-limit", "20s"],
    ));
    as_expected(&sound);
}

/// Its default is to sync every two minutes: what it acknowledged is gone when the power is.
pub fn nats_loses_what_it_acknowledged() {
    as_expected(&campaign("nats-jetstream", "campaign.yaml"));
}

/// Names an executable of NATS 2.10 or newer, which can flush each message: `examples/nats-jetstream` says how.
pub const NATS_2_10: &str = "SQUALL_NATS_2_10";

/// The same loss of power, where messages are on disk before they are acknowledged.
pub fn nats_keeps_what_it_flushed() {
    with_newer_nats("flushed.yaml", "sync_interval: always");
}

pub fn nats_stays_unhealthy_after_a_kill_at_its_start() {
    with_newer_nats("stray-file.yaml", "");
}

fn with_newer_nats(file: &str, flush: &str) {
    let binary = std::env::var(NATS_2_10).expect("the test needs it");
    let target = example("nats-jetstream", "target.yaml");
    let options = serde_json::json!({ "binary": binary, "flush": flush });
    let target = format!("{{{}: {options}}}", target.display());
    let store = tempfile::tempdir().expect("a folder");
    let campaign = example("nats-jetstream", file);
    as_expected(&finish(&mut run(store.path(), &[&campaign.to_string_lossy(), "--target", &target])));
}

/// Where `examples/patroni` says that Patroni belongs.
pub const PATRONI: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/patroni/venv/bin/patroni");

/// A primary that is cut off commits what its successor never sees, unless a commit waits for a standby.
pub fn patroni_loses_what_no_standby_has() {
    as_expected(&postgresql::campaign("patroni", "asynchronous.yaml"));
    as_expected(&postgresql::campaign("patroni", "synchronous.yaml"));
}

/// Before Patroni 3.0.3, a primary that wakes from a pause takes the lock back from its successor.
pub fn old_patroni_steals_the_lock() {
    as_expected(&postgresql::campaign("patroni", "stolen-lock.yaml"));
}

/// A master that is cut off acknowledges what its successor never sees; without successors nothing is lost.
pub fn redis_cluster_loses_writes_in_a_failover() {
    as_expected(&campaign("redis-cluster", "lost-writes.yaml"));
    as_expected(&campaign("redis-cluster", "sound.yaml"));
}

/// Without any failure: what one member refuses, the others do.
pub fn etcd_applies_what_it_refused() {
    as_expected(&campaign("etcd-transaction", "split.yaml"));
    as_expected(&campaign("etcd-transaction", "sound.yaml"));
}

/// A second's worth of changes is not on disk yet, unless each is before it is acknowledged; and whoever loses power
/// twice forgets the other nodes.
pub fn valkey_loses_what_is_not_flushed() {
    for file in ["everysec.yaml", "always.yaml", "forgotten.yaml"] {
        as_expected(&campaign("valkey", file));
    }
}

/// Without any fault, unless transactions keep to their snapshots when they write.
pub fn galera_loses_updates() {
    as_expected(&campaign("galera", "lost-updates.yaml"));
    as_expected(&campaign("galera", "sound.yaml"));
}

/// What was confirmed survives a partition in a quorum queue, and not in a mirrored one.
pub fn rabbitmq_keeps_what_is_in_quorum_queues() {
    as_expected(&campaign("rabbitmq", "mirrored-queues.yaml"));
    as_expected(&campaign("rabbitmq", "quorum-queues.yaml"));
    as_expected(&campaign("rabbitmq", "acknowledged.yaml"));
}

/// The libraries of Kafka, where `examples/kafka` says that they belong.
pub const KAFKA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/kafka/lib/kafka_2.13-4.4.0.jar");

/// What only the leader has acknowledged is gone with it; what all replicas have is not.
pub fn kafka_keeps_what_all_replicas_have() {
    as_expected(&campaign("kafka", "lost-messages.yaml"));
    as_expected(&campaign("kafka", "sound.yaml"));
}

/// The client of Kafka's logs, compiled beside its libraries as `examples/kafka-log` says.
pub const KAFKA_LOG: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/kafka-log/lib/Client.class");

pub fn kafka_hides_aborted_messages_if_asked_to() {
    for file in ["leader-only.yaml", "aborted-reads.yaml", "sound.yaml"] {
        as_expected(&campaign("kafka-log", file));
    }
}

/// The client of HDFS, compiled beside its libraries as `examples/hdfs` says.
pub const HDFS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/hdfs/lib/Client.class");

pub fn hdfs_keeps_the_blocks_that_it_flushed() {
    as_expected(&campaign("hdfs", "unflushed.yaml"));
    as_expected(&campaign("hdfs", "sound.yaml"));
}

/// The client of HBase, compiled beside its libraries as `examples/hbase` says.
pub const HBASE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/hbase/lib/Client.class");

pub fn hbase_keeps_the_puts_that_it_flushed() {
    as_expected(&campaign("hbase", "unflushed.yaml"));
    as_expected(&campaign("hbase", "sound.yaml"));
}

/// Name executables of etcd 3.6 and 3.7, which `.ci/etcd` builds.
pub const CURRENT_ETCD: [&str; 2] = ["SQUALL_ETCD_3_6", "SQUALL_ETCD_3_7"];

/// Both are linearizable under faults; only the older one applies transactions that it refused.
pub fn current_versions_of_etcd_are_judged() {
    for (variable, valid) in CURRENT_ETCD.into_iter().zip([false, true]) {
        let options = serde_json::json!({ "binary": std::env::var(variable).expect("the test needs it") });
        let store = tempfile::tempdir().expect("a folder");
        let mut built_in = run(store.path(), &["--target", &format!("{{etcd: {options}}}"), "--nodes", "3"]);
        as_expected(&finish(built_in.args([
            "--faults",
            "kill",
            "--time-limit",
            "8s",
            "--rate",
            "200",
            "--seed",
            "3",
        ])));
        let target = format!("{{{}: {options}}}", example("etcd-transaction", "target.yaml").display());
        let done =
            finish(run(store.path(), &["--target", &target]).arg(example("etcd-transaction", "split.yaml")));
        assert_eq!(
            done.json["runs"][0]["checks"]["linearizable"]["valid"], valid,
            "{}\n{}",
            done.json, done.stderr
        );
    }
}

/// The libraries of Cassandra, where `examples/cassandra` says that they belong.
pub const CASSANDRA: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/cassandra/lib/cassandra-all-5.0.9.jar");

/// Plain writes are ordered by clocks, conditional ones by Paxos.
pub fn cassandra_orders_plain_writes_by_clocks() {
    as_expected(&campaign("cassandra", "plain-writes.yaml"));
    as_expected(&campaign("cassandra", "conditional-writes.yaml"));
}

/// Where `examples/mongodb` says that its driver belongs.
pub const MONGODB_DRIVER: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/mongodb/venv/bin/python");

/// What only the primary has acknowledged is gone with it; what a majority has is not.
pub fn mongodb_keeps_what_a_majority_has() {
    as_expected(&campaign("mongodb", "lost-writes.yaml"));
    as_expected(&campaign("mongodb", "sound.yaml"));
}

/// The libraries of Hazelcast, where `examples/hazelcast` says that they belong.
pub const HAZELCAST: [&str; 2] = [
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/hazelcast/lib/hazelcast-5.4.0.jar"),
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/hazelcast/venv/bin/python"),
];

/// Without members of the CP subsystem, both sides of a partition go on by themselves.
pub fn hazelcast_wants_its_cp_members() {
    as_expected(&campaign("hazelcast", "unsafe-mode.yaml"));
    as_expected(&campaign("hazelcast", "sound.yaml"));
}

/// The client of Artemis, compiled beside its libraries as `examples/artemis` says.
pub const ARTEMIS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/artemis/lib/Client.class");

/// A broker that gives up its backup before it gives up itself confirms what the backup never sees.
pub fn artemis_wants_its_session_to_end_first() {
    for file in ["split-brain.yaml", "short-ttl.yaml", "sound.yaml"] {
        as_expected(&campaign("artemis", file));
    }
}

/// A server that is cut off answers stale reads, and no consistent ones.
pub fn consul_reads_as_it_promises() {
    as_expected(&campaign("consul", "stale-reads.yaml"));
    as_expected(&campaign("consul", "consistent-reads.yaml"));
}

/// Filers with stores of their own serve old files; a single one does not.
pub fn filers_of_seaweedfs_lag() {
    as_expected(&campaign("seaweedfs", "three-filers.yaml"));
    as_expected(&campaign("seaweedfs", "one-filer.yaml"));
}

/// The server of Eureka, compiled beside its libraries as `examples/eureka` says.
pub const EUREKA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/eureka/lib/Server.class");

/// Servers differ while one of them is cut off, and agree afterwards if instances send heartbeats.
pub fn eureka_agrees_in_the_end() {
    for file in ["stale-reads.yaml", "no-heartbeats.yaml", "sound.yaml"] {
        as_expected(&campaign("eureka", file));
    }
}

/// The client of Pulsar, compiled beside its libraries as `examples/pulsar` says.
pub const PULSAR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/pulsar/lib/Client.class");

/// Messages survive a power failure if bookies flush their journals, and if those are old enough to start again.
pub fn pulsar_keeps_what_its_bookies_flushed() {
    for file in ["unflushed.yaml", "first-start.yaml", "sound.yaml"] {
        as_expected(&campaign("pulsar", file));
    }
}
