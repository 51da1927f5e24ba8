# promtool test rules alerts.test.yml: each alert is quiet at one time, and fires at another. One value a minute.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: "LoomClusterDown: one member that answers is enough, and other jobs do not count"
    interval: 1m
    input_series:
      - {series: 'up{job="loom", instance="a"}', values: 1x4 0x20}
      - {series: 'up{job="loom", instance="b"}', values: 0x25}
      - {series: 'up{job="web", instance="a"}', values: 0x25}
    alert_rule_test:
      - {alertname: LoomClusterDown, eval_time: 5m, exp_alerts: []}
      - alertname: LoomClusterDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: loom}
            exp_annotations:
              summary: Prometheus reaches no member of loom.
              description: Run systemctl status loom on the members. If they run, check the network and the certificates of the scrape.

  - name: "LoomMemberDown: a restart is quiet, and so is a cluster that is down as a whole"
    interval: 1m
    input_series:
      - {series: 'up{job="loom", instance="a"}', values: 1 0 0 1 1 0x20}
      - {series: 'up{job="loom", instance="b"}', values: 1x25}
      - {series: 'up{job="loom-2", instance="a"}', values: 0x25}
    alert_rule_test:
      - {alertname: LoomMemberDown, eval_time: 2m, exp_alerts: []}
      - alertname: LoomMemberDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: Prometheus does not reach a.
              description: Run loom status on another member. It says what the cluster can still lose.

  - name: "LoomClusterHasNoLeader: one member with a leader is enough"
    interval: 1m
    input_series:
      - {series: 'loom_raft_has_leader{job="loom", instance="a"}', values: 1x4 0x20}
      - {series: 'loom_raft_has_leader{job="loom", instance="b"}', values: 0x25}
    alert_rule_test:
      - {alertname: LoomClusterHasNoLeader, eval_time: 5m, exp_alerts: []}
      - alertname: LoomClusterHasNoLeader
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: loom}
            exp_annotations:
              summary: No member of loom has a leader with a quorum.
              description: Writes and linearizable reads fail. Run loom status, and bring back the voters that it names.

  - name: "LoomMemberHasNoLeader: an election is quiet, and so is a cluster without any leader"
    interval: 1m
    input_series:
      - {series: 'loom_raft_has_leader{job="loom", instance="a"}', values: 1 0 1 1 1 0x20}
      - {series: 'loom_raft_has_leader{job="loom", instance="b"}', values: 1x25}
      - {series: 'loom_raft_has_leader{job="loom-2", instance="a"}', values: 0x25}
    alert_rule_test:
      - {alertname: LoomMemberHasNoLeader, eval_time: 1m, exp_alerts: []}
      - alertname: LoomMemberHasNoLeader
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: a has no leader, but other members have one.
              description: Its clients cannot write, and their local reads grow stale. Check its network to the other members.

  - name: "LoomPeerUnreachable: two members that miss the same one give one alert"
    interval: 1m
    input_series:
      - {series: 'loom_raft_peer_connected{job="loom", instance="a", peer="c3"}', values: 0x20}
      - {series: 'loom_raft_peer_connected{job="loom", instance="b", peer="c3"}', values: 0x20}
      - {series: 'loom_raft_peer_connected{job="loom", instance="a", peer="b2"}', values: 1x20}
    alert_rule_test:
      - {alertname: LoomPeerUnreachable, eval_time: 4m, exp_alerts: []}
      - alertname: LoomPeerUnreachable
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, peer: c3}
            exp_annotations:
              summary: Members of loom have no connection to the member c3.
              description: Run loom status. Check that this member runs, and check its peer port and its certificate.

  - name: "LoomDateWrong: a date that is behind counts, and one that is a little off does not"
    interval: 1m
    input_series:
      - {series: 'loom_raft_date_ahead_seconds{job="loom", instance="a"}', values: -90x20}
      - {series: 'loom_raft_date_ahead_seconds{job="loom", instance="b"}', values: 4x20}
    alert_rule_test:
      - {alertname: LoomDateWrong, eval_time: 4m, exp_alerts: []}
      - alertname: LoomDateWrong
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: The date of a differs from that of its cluster.
              description: Jobs and backups keep their times, but this server may refuse good certificates. Synchronize its clock.

  - name: "LoomNoAgreedDate: a member that hears no other is quiet"
    interval: 1m
    input_series:
      - {series: 'loom_raft_has_date{job="loom", instance="a"}', values: 0x20}
      - {series: 'loom_raft_has_leader{job="loom", instance="a"}', values: 1x20}
      - {series: 'loom_raft_has_date{job="loom", instance="b"}', values: 0x20}
      - {series: 'loom_raft_has_leader{job="loom", instance="b"}', values: 0x20}
    alert_rule_test:
      - {alertname: LoomNoAgreedDate, eval_time: 4m, exp_alerts: []}
      - alertname: LoomNoAgreedDate
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: loom, instance: a}
            exp_annotations:
              summary: a knows no date of its cluster.
              description: Jobs wait, because the dates of the running members differ. Run loom doctor. Synchronize the clocks, or start another member.

  - name: "LoomClockRateWrong: only the leader's view counts"
    interval: 1m
    input_series:
      - {series: 'loom_raft_peer_clock_differs{job="loom", instance="a", peer="c3"}', values: 1x20}
      - {series: 'loom_raft_peer_clock_differs{job="loom", instance="a", peer="b2"}', values: 0x20}
      - {series: 'loom_raft_is_leader{job="loom", instance="a"}', values: 1x20}
      - {series: 'loom_raft_peer_clock_differs{job="loom", instance="c", peer="a1"}', values: 1x20}
      - {series: 'loom_raft_is_leader{job="loom", instance="c"}', values: 0x20}
    alert_rule_test:
      - {alertname: LoomClockRateWrong, eval_time: 1m, exp_alerts: []}
      - alertname: LoomClockRateWrong
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a, peer: c3}
            exp_annotations:
              summary: The clocks of the member c3 and of the leader a run at different rates.
              description: That member gets no read lease. Run loom doctor, which says whose clock is wrong.

  - name: "LoomLeaderChangesOften: the three changes of an upgrade are quiet"
    interval: 1m
    input_series:
      - {series: 'loom_raft_leader_changes_total{job="loom", instance="a"}', values: 1 2 3 4x20 5+1x20}
    alert_rule_test:
      - {alertname: LoomLeaderChangesOften, eval_time: 12m, exp_alerts: []}
      - alertname: LoomLeaderChangesOften
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom}
            exp_annotations:
              summary: The leader of loom changed more than four times in 15 minutes.
              description: Look for a slow disk or a network that loses packets. Set --election-timeout to ten round trips or more.

  - name: "LoomMemberBehind: a member that is scraped a little earlier is not behind"
    interval: 1m
    input_series:
      - {series: 'loom_raft_commit_index{job="loom", instance="b"}', values: 1000+1000x30}
      - {series: 'loom_raft_applied_index{job="loom", instance="b"}', values: 500+1000x30}
      - {series: 'loom_raft_applied_index{job="loom", instance="a"}', values: 1000+1000x10 11000x20}
    alert_rule_test:
      - {alertname: LoomMemberBehind, eval_time: 12m, exp_alerts: []}
      - alertname: LoomMemberBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: a is more than two minutes behind its cluster.
              description: Its local reads are stale. Check its disk and its network. A new member may still be copying data.

  - name: "LoomWritesFail: the failures of one election are quiet"
    interval: 1m
    input_series:
      - {series: 'loom_store_writes_failed_total{job="loom", instance="a", outcome="unknown"}', values: 0 50x12 51+5x20}
    alert_rule_test:
      - {alertname: LoomWritesFail, eval_time: 7m, exp_alerts: []}
      - alertname: LoomWritesFail
        eval_time: 22m
        exp_alerts:
          - exp_labels: {severity: critical, job: loom, instance: a}
            exp_annotations:
              summary: Writes through a keep failing.
              description: They were not applied, or their outcome is unknown. Run loom status, and read the log of this member.

  - name: "LoomWritesSlow: 5 % slow writes are too many"
    interval: 1m
    input_series:
      - {series: 'loom_store_write_duration_seconds_bucket{job="loom", instance="a", le="0.512"}', values: 0+95x40}
      - {series: 'loom_store_write_duration_seconds_bucket{job="loom", instance="a", le="8.192"}', values: 0+100x40}
      - {series: 'loom_store_write_duration_seconds_bucket{job="loom", instance="a", le="+Inf"}', values: 0+100x40}
      - {series: 'loom_store_write_duration_seconds_bucket{job="loom", instance="b", le="0.512"}', values: 0+100x40}
      - {series: 'loom_store_write_duration_seconds_bucket{job="loom", instance="b", le="8.192"}', values: 0+100x40}
      - {series: 'loom_store_write_duration_seconds_bucket{job="loom", instance="b", le="+Inf"}', values: 0+100x40}
    alert_rule_test:
      - {alertname: LoomWritesSlow, eval_time: 9m, exp_alerts: []}
      - alertname: LoomWritesSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: One write in a hundred through a takes more than a second.
              description: Compare the flush times and the round trips on the dashboard.

  - name: "LoomDiskSlow: 5 % slow flushes are too many"
    interval: 1m
    input_series:
      - {series: 'loom_log_flush_duration_seconds_bucket{job="loom", instance="a", le="0.128"}', values: 0+95x40}
      - {series: 'loom_log_flush_duration_seconds_bucket{job="loom", instance="a", le="8.192"}', values: 0+100x40}
      - {series: 'loom_log_flush_duration_seconds_bucket{job="loom", instance="a", le="+Inf"}', values: 0+100x40}
      - {series: 'loom_log_flush_duration_seconds_bucket{job="loom", instance="b", le="0.128"}', values: 0+100x40}
      - {series: 'loom_log_flush_duration_seconds_bucket{job="loom", instance="b", le="8.192"}', values: 0+100x40}
      - {series: 'loom_log_flush_duration_seconds_bucket{job="loom", instance="b", le="+Inf"}', values: 0+100x40}
    alert_rule_test:
      - {alertname: LoomDiskSlow, eval_time: 9m, exp_alerts: []}
      - alertname: LoomDiskSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: One flush in a hundred on a takes more than 250 ms.
              description: Each write waits for flushes. Give the data directory a faster disk, or one of its own. If all members have this alert, their probes stay green.

  - name: "LoomQuotaNearlyReached: a quota of 0 is no limit"
    interval: 1m
    input_series:
      - {series: 'loom_store_size_live_bytes{job="loom", instance="a"}', values: 79x14 81x20}
      - {series: 'loom_store_quota_bytes{job="loom", instance="a"}', values: 100x35}
      - {series: 'loom_store_size_live_bytes{job="loom-2", instance="a"}', values: 81x35}
      - {series: 'loom_store_quota_bytes{job="loom-2", instance="a"}', values: 0x35}
    alert_rule_test:
      - {alertname: LoomQuotaNearlyReached, eval_time: 14m, exp_alerts: []}
      - alertname: LoomQuotaNearlyReached
        eval_time: 27m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom}
            exp_annotations:
              summary: The state of loom uses more than 80 % of its quota.
              description: At the quota, puts are refused. Delete keys, or raise the quota with loom config set.

  - name: "LoomAlarm: all members tell of the same alarm"
    interval: 1m
    input_series:
      - {series: 'loom_store_alarms{job="loom", instance="a", kind="NOSPACE", alarm_member="7"}', values: _x4 1x10}
      - {series: 'loom_store_alarms{job="loom", instance="b", kind="NOSPACE", alarm_member="7"}', values: _x4 1x10}
    alert_rule_test:
      - {alertname: LoomAlarm, eval_time: 3m, exp_alerts: []}
      - alertname: LoomAlarm
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: loom, kind: NOSPACE}
            exp_annotations:
              summary: The alarm NOSPACE is active in loom.
              description: Puts are refused, and load balancers still send traffic. Run loom status, which names the member and says what to do.

  - name: "LoomRecordsDamaged: only the member that has it"
    interval: 1m
    input_series:
      - {series: 'loom_store_damaged{job="loom", instance="a"}', values: 0x4 1x10}
      - {series: 'loom_store_damaged{job="loom", instance="b"}', values: 0x15}
    alert_rule_test:
      - {alertname: LoomRecordsDamaged, eval_time: 3m, exp_alerts: []}
      - alertname: LoomRecordsDamaged
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: loom, instance: a}
            exp_annotations:
              summary: A value has no good copy on a.
              description: Reads of its key fail. Run loom doctor, which names the key and says what to do.

  - name: "LoomDiskNearlyFull: -1 is not known"
    interval: 1m
    input_series:
      - {series: 'loom_store_disk_free_bytes{job="loom", instance="a"}', values: 2e9x9 9e8x20}
      - {series: 'loom_store_disk_free_bytes{job="loom", instance="b"}', values: -1x30}
    alert_rule_test:
      - {alertname: LoomDiskNearlyFull, eval_time: 9m, exp_alerts: []}
      - alertname: LoomDiskNearlyFull
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: The disk of a has less than 1 GB free.
              description: Free space on the file system of the data directory, or enlarge it.

  - name: "LoomDiskFull: a member that is paused"
    interval: 1m
    input_series:
      - {series: 'loom_raft_paused{job="loom", instance="a"}', values: 0x4 1x10}
      - {series: 'loom_store_refuses_puts{job="loom", instance="a"}', values: 0x15}
    alert_rule_test:
      - {alertname: LoomDiskFull, eval_time: 4m, exp_alerts: []}
      - alertname: LoomDiskFull
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: loom, instance: a}
            exp_annotations:
              summary: a refuses puts because disk space is short.
              description: Free space on the file system of the data directory. Never delete files inside that directory.

  - name: "LoomDiskFull: a member that only refuses puts"
    interval: 1m
    input_series:
      - {series: 'loom_raft_paused{job="loom", instance="a"}', values: 0x15}
      - {series: 'loom_store_refuses_puts{job="loom", instance="a"}', values: 0x4 1x10}
    alert_rule_test:
      - {alertname: LoomDiskFull, eval_time: 4m, exp_alerts: []}
      - alertname: LoomDiskFull
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: loom, instance: a}
            exp_annotations:
              summary: a refuses puts because disk space is short.
              description: Free space on the file system of the data directory. Never delete files inside that directory.

  - name: "LoomOpenFilesNearLimit: other programs do not count"
    interval: 1m
    input_series:
      - {series: 'process_open_fds{job="loom", instance="a"}', values: 60x9 80x20}
      - {series: 'process_max_fds{job="loom", instance="a"}', values: 100x30}
      - {series: 'loom_raft_term{job="loom", instance="a"}', values: 2x30}
      - {series: 'process_open_fds{job="web", instance="a"}', values: 99x30}
      - {series: 'process_max_fds{job="web", instance="a"}', values: 100x30}
    alert_rule_test:
      - {alertname: LoomOpenFilesNearLimit, eval_time: 9m, exp_alerts: []}
      - alertname: LoomOpenFilesNearLimit
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: a uses more than 70 % of its file descriptors.
              description: Near the limit, the member refuses new clients. Raise LimitNOFILE=, or find the client that leaks connections.

  - name: LoomBackupBehind
    interval: 1m
    input_series:
      - {series: 'loom_backup_unarchived_seconds{job="loom", instance="a"}', values: 0x9 40x9 0x5}
    alert_rule_test:
      - {alertname: LoomBackupBehind, eval_time: 9m, exp_alerts: []}
      - alertname: LoomBackupBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: loom, instance: a}
            exp_annotations:
              summary: A restore with the keys of a would lack recent writes.
              description: Run loom doctor, which says why. The loss of all members would lose these writes.
      - {alertname: LoomBackupBehind, eval_time: 23m, exp_alerts: []}

  - name: LoomBackupFailing
    interval: 1m
    input_series:
      - {series: 'loom_backup_failing{job="loom", instance="a"}', values: 0x9 1x9 0x5}
    alert_rule_test:
      - {alertname: LoomBackupFailing, eval_time: 9m, exp_alerts: []}
      - alertname: LoomBackupFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: Pieces, bases, merges or retention fail in the archive of a.
              description: Run loom doctor, which says which of them, and why.
      - {alertname: LoomBackupFailing, eval_time: 23m, exp_alerts: []}

  - name: LoomBackupKeysDiffer
    interval: 1m
    input_series:
      - {series: 'loom_backup_keys_differ{job="loom", instance="a"}', values: 0x9 1x9 0x5}
    alert_rule_test:
      - {alertname: LoomBackupKeysDiffer, eval_time: 9m, exp_alerts: []}
      - alertname: LoomBackupKeysDiffer
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: The backup keys of a differ from those of the archive or of another member.
              description: Run loom doctor, which names the key. Give each member a key file with all keys.
      - {alertname: LoomBackupKeysDiffer, eval_time: 23m, exp_alerts: []}

  - name: LoomBackupDamaged
    interval: 1m
    input_series:
      - {series: 'loom_backup_damaged{job="loom", instance="a"}', values: 0x9 1x9 0x5}
    alert_rule_test:
      - {alertname: LoomBackupDamaged, eval_time: 9m, exp_alerts: []}
      - alertname: LoomBackupDamaged
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a}
            exp_annotations:
              summary: A file of the archive of a has vanished or is damaged.
              description: Run loom doctor, which names it. Find out what changes files there.
      - {alertname: LoomBackupDamaged, eval_time: 23m, exp_alerts: []}

  - name: LoomCertificateExpiring
    interval: 4m
    input_series:
      - {series: 'loom_peer_certificate_expiry_timestamp_seconds{job="loom", instance="a", use="peer CA"}', values: 2595600x40}
      - {series: 'loom_peer_certificate_start_timestamp_seconds{job="loom", instance="a", use="peer CA"}', values: -30000000x40}
      - {series: 'loom_client_certificate_expiry_timestamp_seconds{job="loom", instance="a", use="client certificate"}', values: 86400x40}
      - {series: 'loom_client_certificate_start_timestamp_seconds{job="loom", instance="a", use="client certificate"}', values: 0x40}
    alert_rule_test:
      - {alertname: LoomCertificateExpiring, eval_time: 1h, exp_alerts: []}
      - alertname: LoomCertificateExpiring
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, instance: a, use: peer CA}
            exp_annotations:
              summary: The peer CA of a expires within 30 days.
              description: Renew it, and replace its files. No restart is needed.

  - name: LoomCertificateExpired
    interval: 4m
    input_series:
      - {series: 'loom_client_certificate_expiry_timestamp_seconds{job="loom", instance="a", use="client certificate"}', values: 3600x40}
    alert_rule_test:
      - {alertname: LoomCertificateExpired, eval_time: 1h, exp_alerts: []}
      - alertname: LoomCertificateExpired
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: critical, job: loom, instance: a, use: client certificate}
            exp_annotations:
              summary: The client certificate of a has expired.
              description: New connections fail, and a member that restarts cannot return. Replace the files.

  - name: LoomJobsDead
    interval: 4m
    input_series:
      - {series: 'loom_queue_jobs{job="loom", instance="a", queue="mail", state="dead"}', values: 0x15 2x25}
      - {series: 'loom_queue_jobs{job="loom", instance="a", queue="sms", state="done"}', values: 9x40}
    alert_rule_test:
      - {alertname: LoomJobsDead, eval_time: 1h, exp_alerts: []}
      - alertname: LoomJobsDead
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, queue: mail}
            exp_annotations:
              summary: The queue mail of loom has dead jobs.
              description: Run loom jobs list --state dead, which shows their errors. Retry or purge them.

  - name: LoomJobsAwaitUndo
    interval: 4m
    input_series:
      - {series: 'loom_queue_jobs_awaiting_undo{job="loom", instance="a", queue="mail"}', values: 0x15 2x25}
      - {series: 'loom_queue_jobs_awaiting_undo{job="loom", instance="a", queue="sms"}', values: 0x40}
    alert_rule_test:
      - {alertname: LoomJobsAwaitUndo, eval_time: 1h, exp_alerts: []}
      - alertname: LoomJobsAwaitUndo
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, queue: mail}
            exp_annotations:
              summary: A job of the queue mail of loom has left its work half done.
              description: An undo or a clean-up is not done, or a step has begun and not finished. Run loom jobs list --half-done.

  - name: LoomJobsParked
    interval: 4m
    input_series:
      - {series: 'loom_queue_jobs{job="loom", instance="a", queue="mail", state="parked"}', values: 0x15 2x25}
      - {series: 'loom_queue_jobs{job="loom", instance="a", queue="sms", state="parked"}', values: 0x40}
    alert_rule_test:
      - {alertname: LoomJobsParked, eval_time: 1h, exp_alerts: []}
      - alertname: LoomJobsParked
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, queue: mail}
            exp_annotations:
              summary: The queue mail of loom has parked jobs.
              description: Run loom jobs list --state parked, which shows what they wait for. That is a fixed version, or a person.

  - name: LoomJobsWithoutWorker
    interval: 4m
    input_series:
      - {series: 'loom_queue_jobs_without_worker{job="loom", instance="a", queue="mail"}', values: 0x15 2x25}
      - {series: 'loom_queue_jobs_without_worker{job="loom", instance="a", queue="sms"}', values: 0x40}
    alert_rule_test:
      - {alertname: LoomJobsWithoutWorker, eval_time: 1h, exp_alerts: []}
      - alertname: LoomJobsWithoutWorker
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, queue: mail}
            exp_annotations:
              summary: The queue mail of loom has jobs and no worker for them.
              description: Run loom jobs status. Check the queue's name, and start a worker that has handlers for their kinds.

  - name: LoomJobsOverdue
    interval: 4m
    input_series:
      - {series: 'loom_queue_oldest_due_seconds{job="loom", instance="a", queue="mail"}', values: 0x15 240+240x25}
      - {series: 'loom_queue_oldest_due_seconds{job="loom", instance="a", queue="sms"}', values: 200x40}
    alert_rule_test:
      - {alertname: LoomJobsOverdue, eval_time: 1h, exp_alerts: []}
      - alertname: LoomJobsOverdue
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, queue: mail}
            exp_annotations:
              summary: A job of the queue mail of loom has been due for five minutes.
              description: Run loom doctor, which names the job and the likely cause, such as workers that are missing or full.

  - name: LoomSubscriptionLags
    interval: 4m
    input_series:
      - {series: 'loom_store_subscription_lag_seconds{job="loom", instance="a", subscription="orders/sql"}', values: 0x15 240+240x25}
      - {series: 'loom_store_subscription_lag_seconds{job="loom", instance="a", subscription="orders/search"}', values: 200x40}
    alert_rule_test:
      - {alertname: LoomSubscriptionLags, eval_time: 1h, exp_alerts: []}
      - alertname: LoomSubscriptionLags
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: loom, subscription: orders/sql}
            exp_annotations:
              summary: The subscription orders/sql of loom is behind, or no process runs it.
              description: Run loom doctor, which shows its last error.
