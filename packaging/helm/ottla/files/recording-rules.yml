# Recording rules for Prometheus. They store Ottla's metrics under the names that the dashboards and alerts for
# kafka_exporter and the JMX exporter read. Name this file under `rule_files`, and give each cluster a scrape job.
# docs/guides/monitoring.md says which series are missing, and which differ.
#
# The interval must not be shorter than that of the scrapes: irate() of a repeated sample is 0. It must not be longer
# than 30s either, because a dashboard takes rates over one minute.
groups:
  # kafka_exporter reports a whole cluster as one instance, so these series have the job's name as `instance`. They keep
  # the labels by which Strimzi's and Confluent's dashboards select a cluster. `and on (job) ottla_ready` leaves out the
  # series of a real kafka_exporter in the same Prometheus.
  - name: ottla-as-kafka-exporter
    interval: 30s
    rules:
      - record: kafka_brokers
        expr: |-
          label_replace(
            sum by (job, env, namespace, strimzi_io_cluster) (ottla_ready),
            "instance", "$1", "job", "(.*)")

      # Strimzi's dashboard finds its clusters by this series.
      - record: kafka_broker_info
        expr: ottla_ready == 1

      # Each replica reports its offsets, and those of the leader are the highest.
      - record: kafka_topic_partition_current_offset
        expr: |-
          label_replace(
            max by (job, env, namespace, strimzi_io_cluster, topic, partition) (ottla_partition_high_watermark),
            "instance", "$1", "job", "(.*)")

      - record: kafka_topic_partition_oldest_offset
        expr: |-
          label_replace(
            max by (job, env, namespace, strimzi_io_cluster, topic, partition) (ottla_partition_log_start_offset),
            "instance", "$1", "job", "(.*)")

      # The count would be too low if a node serves no metrics of its partitions.
      - record: kafka_topic_partitions
        expr: |-
          count without (partition) (kafka_topic_partition_current_offset and on (job) ottla_ready)
          unless on (job) (ottla_partitions > 0 unless on (job, instance) ottla_partition_high_watermark)

      # For a moment after a group has moved, the last scrapes of two nodes have its lag.
      - record: kafka_consumergroup_lag_sum
        expr: |-
          label_replace(
            max by (job, env, namespace, strimzi_io_cluster, consumergroup, topic) (
              label_replace(ottla_group_lag_records{topic!=""}, "consumergroup", "$1", "group", "(.*)")),
            "instance", "$1", "job", "(.*)")

      # The dashboards add up the partitions of this series, so one series for the topic gives the same charts.
      - record: kafka_consumergroup_lag
        expr: kafka_consumergroup_lag_sum and on (job) ottla_ready

      # Ottla has no metric of committed offsets, but the dashboards find their groups and clusters by them.
      - record: kafka_consumergroup_current_offset_sum
        expr: |-
          clamp_min(
            (sum without (partition) (kafka_topic_partition_current_offset) and kafka_topic_partitions)
            - ignoring (consumergroup) group_right () kafka_consumergroup_lag_sum, 0)
          and on (job) ottla_ready

      - record: kafka_consumergroup_current_offset
        expr: kafka_consumergroup_current_offset_sum and on (job) ottla_ready

      # A series of the JMX exporter. It stands here because it needs the rules above.
      - record: kafka_controller_kafkacontroller_globalpartitioncount
        expr: (ottla_quorum_is_leader == 1) * on (job) group_left () sum by (job) (kafka_topic_partitions)

  # These series keep all labels of their node. Where two rules have the same expression, the first has Strimzi's name
  # and the second has Confluent's.
  - name: ottla-as-jmx-exporter
    interval: 30s
    rules:
      # Kafka's number for the state RUNNING is 3.
      - record: kafka_server_kafkaserver_brokerstate
        expr: 3 * (ottla_ready == 1)
      - record: kafka_server_kafkaserver_linux_disk_read_bytes
        expr: sum without (field) (ottla_process_io_total{field="read_bytes"})
      - record: kafka_server_kafkaserver_linux_disk_write_bytes
        expr: sum without (field) (ottla_process_io_total{field="write_bytes"})

      - record: kafka_controller_kafkacontroller_activecontrollercount
        expr: ottla_quorum_is_leader
      - record: kafka_controller_kafkacontroller_fencedbrokercount
        expr: ottla_fenced_brokers
      - record: kafka_controller_kafkacontroller_globaltopiccount
        expr: ottla_topics
      - record: kafka_controller_kafkacontroller_offlinepartitionscount
        expr: ottla_leaderless_partitions
      - record: kafka_controller_controllerstats_uncleanleaderelections_total
        expr: ottla_unclean_leader_elections_total
      - record: kafka_controller_controllerstats_uncleanleaderelectionspersec
        expr: ottla_unclean_leader_elections_total
      - record: kafka_server_raftmetrics_current_epoch
        expr: ottla_quorum_epoch

      - record: kafka_server_replicamanager_leadercount
        expr: ottla_led_partitions
      - record: kafka_server_replicamanager_partitioncount
        expr: ottla_partitions
      - record: kafka_server_replicamanager_offlinereplicacount
        expr: ottla_offline_partitions
      - record: kafka_server_replicamanager_underreplicatedpartitions
        expr: ottla_under_replicated_partitions
      - record: kafka_server_replicamanager_underminisrpartitioncount
        expr: ottla_under_min_isr_partitions
      # Kafka has a 0 or a 1 for each partition, which the dashboards add up.
      - record: kafka_cluster_partition_underminisr
        expr: ottla_under_min_isr_partitions
      - record: kafka_server_replicafetchermanager_maxlag
        expr: max without (topic, partition) (ottla_partition_lag_records)
        labels:
          clientid: Replica

      - record: kafka_server_brokertopicmetrics_bytesout_total
        expr: ottla_topic_consumed_bytes_total
      - record: kafka_server_brokertopicmetrics_bytesoutpersec
        expr: ottla_topic_consumed_bytes_total
      - record: kafka_server_brokertopicmetrics_messagesin_total
        expr: ottla_topic_records_in_total
      - record: kafka_server_brokertopicmetrics_messagesinpersec
        expr: ottla_topic_records_in_total
      - record: kafka_server_brokertopicmetrics_bytesin_total
        expr: ottla_topic_bytes_in_total
      - record: kafka_server_brokertopicmetrics_bytesinpersec
        expr: ottla_topic_bytes_in_total
      # Kafka counts a request once for each of its partitions, and a request has one batch for each.
      - record: kafka_server_brokertopicmetrics_totalproducerequests_total
        expr: ottla_topic_batches_in_total
      - record: kafka_server_brokertopicmetrics_totalproducerequestspersec
        expr: ottla_topic_batches_in_total

      - record: kafka_log_log_size
        expr: ottla_partition_log_size_bytes
      - record: kafka_log_log_logstartoffset
        expr: ottla_partition_log_start_offset
      - record: kafka_log_log_logendoffset
        expr: ottla_partition_log_end_offset
      - record: kafka_log_logmanager_offlinelogdirectorycount
        expr: sum without (dir) (ottla_log_dir_failed)

      - record: kafka_server_socket_server_metrics_connection_count
        expr: sum without (loop) (ottla_loop_connections)
      - record: kafka_server_socketservermetrics_connection_count
        expr: sum without (loop) (ottla_loop_connections)
      # The common event loops, whose names are numbers, do the work of Kafka's network threads.
      - record: kafka_network_socketserver_networkprocessoravgidle_percent
        expr: clamp_min(1 - avg without (loop) (rate(ottla_loop_busy_seconds_total{loop=~"\\d+"}[2m])), 0)
      - record: kafka_network_socketserver_networkprocessoravgidlepercent
        expr: clamp_min(1 - avg without (loop) (rate(ottla_loop_busy_seconds_total{loop=~"\\d+"}[2m])), 0)

      # Without `> 0`, each node would store over a hundred series for APIs that nobody uses.
      - record: kafka_network_requestmetrics_requestspersec
        expr: sum without (api) (label_replace(ottla_requests_total > 0, "request", "$1", "api", "(.*)"))
      - record: kafka_network_requestmetrics_errorspersec
        expr: sum without (api) (label_replace(ottla_errors_total, "request", "$1", "api", "(.*)"))
      # `>= 0` drops the NaN of a time without requests.
      - record: kafka_network_requestmetrics_totaltimems
        expr: |-
          1000 * histogram_quantile(0.5, sum without (api) (label_replace(
            rate(ottla_request_seconds_bucket{api=~"Produce|Fetch|Metadata"}[2m]), "request", "$1", "api", "(.*)")))
          >= 0
        labels:
          quantile: "0.50"
      - record: kafka_network_requestmetrics_totaltimems
        expr: |-
          1000 * histogram_quantile(0.95, sum without (api) (label_replace(
            rate(ottla_request_seconds_bucket{api=~"Produce|Fetch|Metadata"}[2m]), "request", "$1", "api", "(.*)")))
          >= 0
        labels:
          quantile: "0.95"
      - record: kafka_network_requestmetrics_totaltimems
        expr: |-
          1000 * histogram_quantile(0.99, sum without (api) (label_replace(
            rate(ottla_request_seconds_bucket{api=~"Produce|Fetch|Metadata"}[2m]), "request", "$1", "api", "(.*)")))
          >= 0
        labels:
          quantile: "0.99"

      # Kafka counts only classic groups under these names. It reports 0 for a state without groups, for which Ottla has
      # no series.
      - record: kafka_coordinator_group_groupmetadatamanager_numgroups
        expr: sum without (type, state) (ottla_groups{type="classic"}) or 0 * ottla_group_shards
      - record: kafka_coordinator_group_groupmetadatamanager_numgroupsstable
        expr: sum without (type, state) (ottla_groups{type="classic", state="Stable"}) or 0 * ottla_group_shards
      - record: kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance
        expr: |-
          sum without (type, state) (ottla_groups{type="classic", state="PreparingRebalance"}) or 0 * ottla_group_shards
      - record: kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance
        expr: |-
          sum without (type, state) (ottla_groups{type="classic", state="CompletingRebalance"})
          or 0 * ottla_group_shards
      - record: kafka_coordinator_group_groupmetadatamanager_numgroupsempty
        expr: sum without (type, state) (ottla_groups{type="classic", state="Empty"}) or 0 * ottla_group_shards
