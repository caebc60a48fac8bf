//! The tests that `.ci/nightly-tests` runs: third-party systems, campaigns that need lucky timing, and every
//! workload against every lie.

use squall_cluster::Capability::{Clock, Disk};
use squall_testing::Test;

use crate::needs::{can, clusters, etcd, installed, named, python};
use crate::{examples, faults, lies, postgresql, systems, workloads};

pub fn tests() -> Vec<Test> {
    [
        lies::whole_table(),
        campaigns(),
        crate::planted::nightly(),
        crate::applications::shipped::nightly(),
        third_party_systems(),
    ]
    .into_iter()
    .flatten()
    .map(Test::nightly)
    .collect()
}

fn campaigns() -> Vec<Test> {
    vec![
        clusters("a_failure_is_found_again_and_made_smaller", faults::again_and_smaller).needs(can(Clock)),
        clusters("two_holders_of_an_unfenced_lock_are_found", workloads::two_holders_are_found).needs(etcd),
        clusters("only_endless_polling_is_a_finding", crate::progress::polling).needs(python),
        clusters("only_endless_computing_is_a_finding", crate::progress::computing).needs(python),
        clusters("many_power_losses_leave_the_same_in_both_providers", crate::power_loss::on_many_nodes)
            .needs(can(Disk))
            .needs(python),
        clusters("example_raftkv_without_fsync", examples::raftkv_without_fsync).needs(can(Disk)),
        clusters("example_etcd_without_fsync", examples::etcd_without_fsync).needs(can(Disk)).needs(etcd),
        clusters("example_power_loss", examples::power_loss).needs(can(Disk)).needs(etcd),
        clusters("example_kill_then_power", examples::kill_then_power).needs(can(Disk)),
        clusters("example_lease_on_the_wall_clock", examples::lease_on_the_wall_clock).needs(can(Clock)),
        clusters("example_lease_on_the_monotonic_clock", examples::lease_on_the_monotonic_clock)
            .needs(can(Clock)),
        clusters("example_etcd_lease", examples::etcd_lease).needs(can(Clock)).needs(etcd),
        clusters("example_etcd_lease_revoked", examples::etcd_lease_revoked).needs(etcd),
        clusters("example_etcd_watch_after_snapshot", examples::etcd_watch_after_snapshot).needs(etcd),
        clusters("example_etcd_stale_database", examples::etcd_stale_database)
            .needs(named(systems::CURRENT_ETCD[1])),
        clusters("example_etcd_lease_true_clock", examples::etcd_lease_true_clock).needs(etcd),
        clusters("example_etcd_disk_faults", examples::etcd_disk_faults).needs(can(Disk)).needs(etcd),
        clusters("example_etcd_flipped_bits", examples::etcd_flipped_bits).needs(can(Disk)).needs(etcd),
        clusters("examples_by_chance", examples::by_chance).needs(etcd),
    ]
}

fn third_party_systems() -> Vec<Test> {
    vec![
        clusters("redis_loses_what_it_acknowledged", systems::redis_loses_what_it_acknowledged)
            .needs_program("redis-server", "redis-server")
            .needs_program("redis-sentinel", "redis-sentinel")
            .needs(python),
        clusters(
            "redis_cluster_loses_writes_in_a_failover",
            systems::redis_cluster_loses_writes_in_a_failover,
        )
        .needs_program("redis-server", "redis-server")
        .needs(python),
        clusters("etcd_applies_what_it_refused", systems::etcd_applies_what_it_refused)
            .needs(etcd)
            .needs(python),
        clusters("valkey_loses_what_is_not_flushed", systems::valkey_loses_what_is_not_flushed)
            .needs(can(Disk))
            .needs_program("valkey-server", "valkey-server")
            .needs(python),
        clusters("mariadb_has_the_levels_of_hermitage", systems::mariadb_has_the_levels_of_hermitage)
            .needs_program("mariadbd", "mariadb-server")
            .needs(python),
        clusters("postgresql_has_the_levels_of_hermitage", systems::postgresql_has_the_levels_of_hermitage)
            .needs(postgresql::missing),
        clusters("postgresql_has_phantoms", systems::postgresql_has_phantoms).needs(postgresql::missing),
        clusters("galera_loses_updates", systems::galera_loses_updates)
            .needs_program("mariadbd", "mariadb-server")
            .needs_program("/usr/lib/galera/libgalera_smm.so", "galera-4")
            .needs_program("rsync", "rsync")
            .needs(python),
        clusters("rabbitmq_keeps_what_is_in_quorum_queues", systems::rabbitmq_keeps_what_is_in_quorum_queues)
            .needs_program("/usr/lib/rabbitmq/bin/rabbitmq-server", "rabbitmq-server")
            .needs(python),
        clusters("kafka_keeps_what_all_replicas_have", systems::kafka_keeps_what_all_replicas_have)
            .needs_program("java", "default-jre-headless")
            .needs(installed(systems::KAFKA, "kafka"))
            .needs(python),
        clusters("cassandra_orders_plain_writes_by_clocks", systems::cassandra_orders_plain_writes_by_clocks)
            .needs(can(Clock))
            .needs_program("java", "default-jre-headless")
            .needs(installed(systems::CASSANDRA, "cassandra"))
            .needs(python),
        clusters("mongodb_keeps_what_a_majority_has", systems::mongodb_keeps_what_a_majority_has)
            .needs(installed("mongod", "mongodb"))
            .needs(installed(systems::MONGODB_DRIVER, "mongodb")),
        clusters("hazelcast_wants_its_cp_members", systems::hazelcast_wants_its_cp_members)
            .needs_program("java", "default-jre-headless")
            .needs(installed(systems::HAZELCAST[0], "hazelcast"))
            .needs(installed(systems::HAZELCAST[1], "hazelcast")),
        clusters("artemis_wants_its_session_to_end_first", systems::artemis_wants_its_session_to_end_first)
            .needs_program("java", "default-jre-headless")
            .needs(installed(systems::ARTEMIS, "artemis")),
        clusters("eureka_agrees_in_the_end", systems::eureka_agrees_in_the_end)
            .needs_program("java", "default-jre-headless")
            .needs(installed(systems::EUREKA, "eureka"))
            .needs(python),
        clusters("pulsar_keeps_what_its_bookies_flushed", systems::pulsar_keeps_what_its_bookies_flushed)
            .needs(can(Disk))
            .needs_program("java", "default-jre-headless")
            .needs(installed(systems::PULSAR, "pulsar")),
        clusters(
            "kafka_hides_aborted_messages_if_asked_to",
            systems::kafka_hides_aborted_messages_if_asked_to,
        )
        .needs(installed(systems::KAFKA_LOG, "kafka-log")),
        clusters("hdfs_keeps_the_blocks_that_it_flushed", systems::hdfs_keeps_the_blocks_that_it_flushed)
            .needs(can(Disk))
            .needs(installed(systems::HDFS, "hdfs")),
        clusters("hbase_keeps_the_puts_that_it_flushed", systems::hbase_keeps_the_puts_that_it_flushed)
            .needs(can(Disk))
            .needs(installed(systems::HBASE, "hbase")),
        clusters("current_versions_of_etcd_are_judged", systems::current_versions_of_etcd_are_judged)
            .needs(named(systems::CURRENT_ETCD[0]))
            .needs(named(systems::CURRENT_ETCD[1]))
            .needs(python),
        clusters("filers_of_seaweedfs_lag", systems::filers_of_seaweedfs_lag)
            .needs(installed("weed", "seaweedfs"))
            .needs_program("curl", "curl")
            .needs(python),
        clusters("consul_reads_as_it_promises", systems::consul_reads_as_it_promises)
            .needs(installed("consul", "consul"))
            .needs(python),
        clusters("postgresql_keeps_to_its_levels", systems::postgresql_keeps_to_its_levels)
            .needs(postgresql::missing)
            .needs_program("unshare", "util-linux")
            .needs(python),
        clusters("replicas_of_etcd_3_5_0_diverge", systems::replicas_of_etcd_3_5_0_diverge)
            .needs(named(systems::ETCD_3_5_0))
            .needs(etcd),
        clusters("nats_loses_what_it_acknowledged", systems::nats_loses_what_it_acknowledged)
            .needs(can(Disk))
            .needs_program("nats-server", "nats-server")
            .needs(python),
        Test::new(
            "nats_stays_unhealthy_after_a_kill_at_its_start",
            systems::nats_stays_unhealthy_after_a_kill_at_its_start,
        )
        .needs(named(systems::NATS_2_10))
        .needs(python),
        clusters("nats_keeps_what_it_flushed", systems::nats_keeps_what_it_flushed)
            .needs(can(Disk))
            .needs(named(systems::NATS_2_10))
            .needs(python),
        clusters("old_patroni_steals_the_lock", systems::old_patroni_steals_the_lock)
            .needs(etcd)
            .needs(postgresql::missing)
            .needs(installed(systems::PATRONI, "patroni")),
        clusters("patroni_loses_what_no_standby_has", systems::patroni_loses_what_no_standby_has)
            .needs(etcd)
            .needs(postgresql::missing)
            .needs(installed(systems::PATRONI, "patroni"))
            .needs(python),
        clusters("zookeeper_reads_want_a_sync", systems::zookeeper_reads_want_a_sync)
            .needs_program("/usr/share/java/zookeeper.jar", "zookeeper")
            .needs_program("java", "zookeeper")
            .needs(python),
        clusters("zookeeper_wants_its_first_snapshot", systems::zookeeper_wants_its_first_snapshot)
            .needs(can(Disk))
            .needs_program("/usr/share/java/zookeeper.jar", "zookeeper")
            .needs_program("java", "zookeeper")
            .needs(python),
        clusters(
            "zookeeper_cannot_start_after_a_kill_in_its_catch_up",
            systems::zookeeper_cannot_start_after_a_kill_in_its_catch_up,
        )
        .needs_program("/usr/share/java/zookeeper.jar", "zookeeper")
        .needs_program("java", "zookeeper")
        .needs(python),
    ]
}
