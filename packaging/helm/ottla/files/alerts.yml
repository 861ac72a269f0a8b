# Alert rules for Prometheus. Name this file under `rule_files`, and give each cluster a scrape job whose name contains
# "ottla". `critical` means that clients fail or data is at risk; `warning` can wait for working hours.
#
# Two alerts compare a counter with its value an hour ago, because increase() misses what happens before the first
# scrape of a node.
#
# A node with logins serves no labels `group` and `topic`, unless it has ottla.metrics.show.names=true. The alerts on
# consumers then fire for the group that is furthest behind, without its name.
groups:
  - name: ottla-cluster
    rules:
      - alert: OttlaNodeUnreachable
        expr: up{job=~".*ottla.*"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: >-
            Prometheus gets no metrics from {{ $labels.instance }}.
          description: >-
            Run `ottla cluster` to see whether the node is down. If it is, read its log and start it. If not, check the
            address of --metrics and the network. Meanwhile no other alert of this node can fire.

      - alert: OttlaNodeNotReady
        expr: ottla_ready == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $labels.instance }} takes no clients.
          description: >-
            Run `ottla health --ready` on the node, which prints the reasons. A node that recovers its logs shows its
            progress there.

      - alert: OttlaNoQuorum
        expr: ottla_quorum_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $labels.instance }} has no contact with an active controller.
          description: >-
            If all nodes say so, leaders and topics cannot change. Start the controllers that `ottla cluster` shows as
            down. If one node says so, repair its network.

      - alert: OttlaControllerMissing
        expr: ottla_quorum_silent_voters > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            A controller does not answer the active one on {{ $labels.instance }}.
          description: >-
            The next failure may cost the quorum. Start the node that `ottla cluster` shows as down, and stop no other
            one until then.

      - alert: OttlaBrokerDown
        expr: max by (job) (ottla_fenced_brokers) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Brokers of {{ $labels.job }} that are down: {{ $value }}.
          description: >-
            Start the node that `ottla cluster` shows as down. If it will not return, drain and remove it.

      - alert: OttlaBalancerStuck
        expr: max by (job) (ottla_balancer_state{state="stuck"}) == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: >-
            The balancer of {{ $labels.job }} cannot finish a drain or a move.
          description: >-
            `ottla cluster balance` shows the reason. Add a node or free disk space, or end the drain with
            `ottla cluster drain NODE --cancel`.

  - name: ottla-replicas
    rules:
      - alert: OttlaPartitionsWithoutLeader
        expr: ottla_leaderless_partitions > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            Partitions on {{ $labels.instance }} without a leader: {{ $value }}.
          description: >-
            Clients cannot use these partitions. Start the nodes that `ottla cluster` names. If their disks are lost,
            `ottla cluster elect` continues with the best log that is left, which may lack records.

      - alert: OttlaTooFewReplicasInSync
        expr: ottla_under_min_isr_partitions > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            Partitions on {{ $labels.instance }} that refuse records with acks=all: {{ $value }}.
          description: >-
            Fewer replicas are in sync than min.insync.replicas demands. Start the nodes that `ottla cluster` shows as
            down, or look at the disks and the network of those that are behind.

      - alert: OttlaReplicasOutOfSync
        expr: ottla_under_replicated_partitions > ottla_reassigning_partitions
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Under-replicated partitions on {{ $labels.instance }}: {{ $value }}.
          description: >-
            `ottla cluster` names the nodes that are down or behind. Look at their disks and their network, and stop no
            other node until they are in sync.

      - alert: OttlaUncleanElection
        expr: |-
          ottla_unclean_leader_elections_total > 0
          unless ottla_unclean_leader_elections_total == ottla_unclean_leader_elections_total offset 1h
        labels:
          severity: critical
        annotations:
          summary: >-
            A partition got a leader that may lack acknowledged records.
          description: >-
            The log of {{ $labels.instance }} names the partitions. Tell the owners of these topics, so that they can
            send the records again.

      - alert: OttlaRecordsQuarantined
        expr: |-
          ottla_follower_quarantines_total > 0
          unless ottla_follower_quarantines_total == ottla_follower_quarantines_total offset 1h
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.instance }} has set aside records that their leader lacks.
          description: >-
            The records may have been committed. The log of the node names the partitions, and the folder quarantine/ of
            the log directory has the records. Produce them again if they are needed.

      - alert: OttlaRecordsLost
        expr: ottla_record_losses > 0
        labels:
          severity: critical
        annotations:
          summary: >-
            Partitions on {{ $labels.instance }} have lost records, or may have.
          description: >-
            `ottla cluster` names the partitions, the way to get the records back, and the file whose removal ends this
            alert.

      - alert: OttlaMetadataRolledBack
        expr: max by (job) (ottla_metadata_rolled_back) == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            The metadata of {{ $labels.job }} has lost changes, so retention and compaction wait.
          description: >-
            Disks fill until you accept the metadata. `ottla cluster` lists the steps.

      - alert: OttlaClockInDoubt
        expr: ottla_clock_in_doubt == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The clock of {{ $labels.instance }} has jumped, or differs from those of the other nodes.
          description: >-
            Nothing expires on that node by its age. Correct the clock; `ottla cluster` shows the difference.

  - name: ottla-disks
    rules:
      - alert: OttlaDiskAlmostFull
        expr: ottla_disk_available_bytes / ottla_disk_bytes < 0.15
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free space.
          description: >-
            Lower retention.ms or retention.bytes of the largest topics, grow the disk, or add a node.

      - alert: OttlaDiskFull
        expr: ottla_log_dir_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $labels.dir }} on {{ $labels.instance }} is full and refuses records.
          description: >-
            Grow the disk, or free space with `ottla topic delete-records` or a lower retention. Do not remove files by
            hand. The node takes records again without a restart.

      - alert: OttlaLogDirFailed
        expr: ottla_log_dir_failed == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $labels.dir }} on {{ $labels.instance }} has failed.
          description: >-
            Read dmesg and the log of the node. Repair or replace the disk, then restart the node.

      - alert: OttlaPartitionsOffline
        expr: ottla_offline_partitions > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: >-
            Logs that {{ $labels.instance }} cannot open: {{ $value }}.
          description: >-
            The log of the node has the reason, and `ottla doctor` checks its directories. The node tries to open the
            logs again every 30 s.

      - alert: OttlaDamagedRecords
        expr: ottla_damaged_segments > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: >-
            Segments on {{ $labels.instance }} with records that consumers cannot read: {{ $value }}.
          description: >-
            The log of the node names the files and the offsets. Bring the other replicas in sync, and the node repairs
            the segments. Then check the disk.

      - alert: OttlaSlowDisk
        expr: avg_over_time(ottla_log_dir_slow[10m]) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Writes to {{ $labels.dir }} on {{ $labels.instance }} are slow.
          description: >-
            Producers wait for this disk. Look for other programs that use it, move partitions, set quotas, or use a
            faster disk. With ottla.slow.disk.ms=0 this alert always fires, so remove it then.

      - alert: OttlaBackupOld
        expr: min by (job) (ottla_backup_age_seconds) > 26 * 3600
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The last complete backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old.
          description: >-
            Check that `ottla backup` still runs. `ottla backup list DIR` says what its runs lack. If the cluster needs
            no more backups, run `ottla config alter --group ottla-backup --unset ottla.last.complete.backup.ms`.

  - name: ottla-tiered-storage
    rules:
      - alert: OttlaTierStoreFailing
        expr: ottla_tier_store_failing == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $labels.instance }} cannot use the store of tiered storage, or cannot remove a deleted topic from it.
          description: >-
            Without the store, consumers of old records wait and the disks fill. `ottla cluster` names the cause, and
            `ottla doctor` with the settings and the environment of the node tests the store.

      - alert: OttlaTieredReplicasFailing
        expr: ottla_tier_failing_replicas > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: >-
            Tiered replicas on {{ $labels.instance }} that fail, or whose uploads are 15 minutes behind: {{ $value }}.
          description: >-
            `ottla tier status` names each partition with its cause, such as a missing object or a full store. For slow
            uploads, check the network and remote.log.manager.copy.max.bytes.per.second before the disks fill.

  - name: ottla-links
    rules:
      - alert: OttlaLinkIncomplete
        expr: max by (job, link) (ottla_link_stopped_mirrors > 0 or ottla_link_skipped_topics > 0)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The link {{ $labels.link }} of {{ $labels.job }} doesn't copy all of its topics.
          description: Run `ottla link status {{ $labels.link }}`, which names the topics and what to do.

      - alert: OttlaLinkLagUnknown
        expr: sum by (job, link) (ottla_link_unknown_partitions) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The lag of the link {{ $labels.link }} of {{ $labels.job }} is unknown.
          description: The source may be down. Run `ottla link status {{ $labels.link }}` for the reason.

      - alert: OttlaLinkBehind
        expr: min by (job, link) (ottla_link_checkpoint_age_seconds) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The last checkpoint of the link {{ $labels.link }} of {{ $labels.job }} is {{ $value | humanizeDuration }}
            old.
          description: A failover would go back that far. Run `ottla link status {{ $labels.link }}` for the reason.

      - alert: OttlaLinkSourceHasMore
        expr: max by (job, link) (ottla_link_uncopied_records) > 0
        labels:
          severity: warning
        annotations:
          summary: The link {{ $labels.link }} of {{ $labels.job }} has ended, but its source has further records.
          description: >-
            Stop the producers that still use the source, and recover their records. Then run
            `ottla link delete {{ $labels.link }}`.

  - name: ottla-process
    rules:
      - alert: OttlaFileDescriptorsLow
        expr: |-
          process_open_fds / process_max_fds > 0.8
          and on (job, instance) ottla_build_info
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.
          description: >-
            Look for a client that leaks connections with `ottla clients`, or raise LimitNOFILE and restart the node.

      - alert: OttlaCertificateExpiresSoon
        expr: ottla_tls_certificate_days_left < 14
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: >-
            The certificate of listener {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value }} days.
          description: >-
            Replace the file of the certificate. The node reads it without a restart.

  - name: ottla-consumers
    rules:
      - alert: OttlaGroupLagHigh
        expr: max by (job, group, topic) (ottla_group_lag_seconds) > 300
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ with $labels.group }}Group {{ . }}{{ else }}A group of {{ $labels.job }}{{ end }} is
            {{ $value | humanizeDuration }} behind{{ with $labels.topic }} in topic {{ . }}{{ end }}.
          description: >-
            `ottla group lag` shows the groups, their partitions and readers, and whether they catch up. Start or add
            consumers. Delete a group that is no longer used with `ottla group delete`.

      - alert: OttlaGroupLagUnknown
        expr: ottla_group_lag_unknown_pairs + ottla_group_lag_unknown_shards > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.instance }} cannot measure the lag of some groups, so OttlaGroupLagHigh cannot fire for them.
          description: >-
            Look for partitions without a leader with `ottla cluster`, and for offsets beyond the end with
            `ottla group lag`. With ACLs, the brokers need Describe on all topics.

      - alert: OttlaGroupLagOmitted
        expr: |-
          ottla_group_lag_omitted_pairs > 0
          and on (job, instance) min by (job, instance) (ottla_group_lag_seconds) > 300
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.instance }} leaves out the lag of some groups, which may be far behind too.
          description: >-
            Delete the groups that are no longer used, or raise ottla.metrics.lag.max.series.

      - alert: OttlaQueueBehind
        expr: max by (job, group, topic) (ottla_share_oldest_record_age_seconds) > 300
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            A record{{ with $labels.topic }} of topic {{ . }}{{ end }} has waited {{ $value | humanizeDuration }} for
            {{ with $labels.group }}share group {{ . }}{{ else }}a share group of {{ $labels.job }}{{ end }}.
          description: >-
            `ottla group lag` shows the waiting records and the members. Start or add workers.
