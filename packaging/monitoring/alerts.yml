# Alert rules for Loom (docs/operate/prometheus.md). Scrape each cluster as a job of its own, with "loom" in its name.
# critical: clients fail now. warning: they will, if the cause stays. alerts.test.yml tests each rule.
groups:
  - name: loom
    rules:
      - alert: LoomClusterDown
        expr: max by (job) (up{job=~".*loom.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus reaches no member of {{ $labels.job }}.
          description: Run systemctl status loom on the members. If they run, check the network and the certificates of the scrape.

      - alert: LoomMemberDown
        expr: up{job=~".*loom.*"} == 0 and on (job) max by (job) (up) == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Prometheus does not reach {{ $labels.instance }}.
          description: Run loom status on another member. It says what the cluster can still lose.

      - alert: LoomClusterHasNoLeader
        expr: max by (job) (loom_raft_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No member of {{ $labels.job }} has a leader with a quorum.
          description: Writes and linearizable reads fail. Run loom status, and bring back the voters that it names.

      - alert: LoomMemberHasNoLeader
        expr: loom_raft_has_leader == 0 and on (job) max by (job) (loom_raft_has_leader) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no leader, but other members have one."
          description: Its clients cannot write, and their local reads grow stale. Check its network to the other members.

      - alert: LoomPeerUnreachable
        expr: count by (job, peer) (loom_raft_peer_connected == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Members of {{ $labels.job }} have no connection to the member {{ $labels.peer }}.
          description: Run loom status. Check that this member runs, and check its peer port and its certificate.

      - alert: LoomDateWrong
        expr: abs(loom_raft_date_ahead_seconds) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The date of {{ $labels.instance }} differs from that of its cluster.
          description: Jobs and backups keep their times, but this server may refuse good certificates. Synchronize its clock.

      - alert: LoomNoAgreedDate
        expr: loom_raft_has_date == 0 and on (job, instance) loom_raft_has_leader == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no date of its cluster."
          description: Jobs wait, because the dates of the running members differ. Run loom doctor. Synchronize the clocks, or start another member.

      - alert: LoomClockRateWrong
        expr: loom_raft_peer_clock_differs == 1 and on (job, instance) loom_raft_is_leader == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The clocks of the member {{ $labels.peer }} and of the leader {{ $labels.instance }} run at different rates.
          description: That member gets no read lease. Run loom doctor, which says whose clock is wrong.

      - alert: LoomLeaderChangesOften
        expr: max by (job) (increase(loom_raft_leader_changes_total[15m])) > 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader of {{ $labels.job }} changed more than four times in 15 minutes.
          description: Look for a slow disk or a network that loses packets. Set --election-timeout to ten round trips or more.

      # Compared with the past, because members are scraped at different moments.
      - alert: LoomMemberBehind
        expr: loom_raft_applied_index < on (job) group_left () max by (job) (loom_raft_commit_index offset 2m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is more than two minutes behind its cluster."
          description: Its local reads are stale. Check its disk and its network. A new member may still be copying data.

      - alert: LoomWritesFail
        expr: sum by (job, instance) (rate(loom_store_writes_failed_total[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Writes through {{ $labels.instance }} keep failing.
          description: They were not applied, or their outcome is unknown. Run loom status, and read the log of this member.

      - alert: LoomWritesSlow
        expr: histogram_quantile(0.99, rate(loom_store_write_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One write in a hundred through {{ $labels.instance }} takes more than a second.
          description: Compare the flush times and the round trips on the dashboard.

      - alert: LoomDiskSlow
        expr: histogram_quantile(0.99, rate(loom_log_flush_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One flush in a hundred on {{ $labels.instance }} takes more than 250 ms.
          description: Each write waits for flushes. Give the data directory a faster disk, or one of its own. If all members have this alert, their probes stay green.

      - alert: LoomQuotaNearlyReached
        expr: max by (job) (loom_store_size_live_bytes / (loom_store_quota_bytes > 0)) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The state of {{ $labels.job }} uses more than 80 % of its quota.
          description: At the quota, puts are refused. Delete keys, or raise the quota with loom config set.

      - alert: LoomAlarm
        expr: max by (job, kind) (loom_store_alarms) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The alarm {{ $labels.kind }} is active in {{ $labels.job }}.
          description: Puts are refused, and load balancers still send traffic. Run loom status, which names the member and says what to do.

      - alert: LoomRecordsDamaged
        expr: loom_store_damaged > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A value has no good copy on {{ $labels.instance }}.
          description: Reads of its key fail. Run loom doctor, which names the key and says what to do.

      # -1 means that the free space is not known.
      - alert: LoomDiskNearlyFull
        expr: (loom_store_disk_free_bytes >= 0) < 1e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} has less than 1 GB free.
          description: Free space on the file system of the data directory, or enlarge it.

      - alert: LoomDiskFull
        expr: loom_raft_paused == 1 or loom_store_refuses_puts == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses puts because disk space is short."
          description: Free space on the file system of the data directory. Never delete files inside that directory.

      - alert: LoomOpenFilesNearLimit
        expr: process_open_fds / process_max_fds > 0.7 and on (job, instance) loom_raft_term
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 70 % of its file descriptors."
          description: Near the limit, the member refuses new clients. Raise LimitNOFILE=, or find the client that leaks connections.

      # A program renews a short certificate after two thirds of its life, so only the last quarter counts.
      - alert: LoomCertificateExpiring
        expr: |
          (loom_peer_certificate_expiry_timestamp_seconds - time() < 30 * 86400
            and loom_peer_certificate_expiry_timestamp_seconds - time()
              < (loom_peer_certificate_expiry_timestamp_seconds - loom_peer_certificate_start_timestamp_seconds) / 4)
          or
          (loom_client_certificate_expiry_timestamp_seconds - time() < 30 * 86400
            and loom_client_certificate_expiry_timestamp_seconds - time()
              < (loom_client_certificate_expiry_timestamp_seconds - loom_client_certificate_start_timestamp_seconds) / 4)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.use }} of {{ $labels.instance }} expires within 30 days.
          description: Renew it, and replace its files. No restart is needed.

      - alert: LoomCertificateExpired
        expr: loom_peer_certificate_expiry_timestamp_seconds < time() or loom_client_certificate_expiry_timestamp_seconds < time()
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The {{ $labels.use }} of {{ $labels.instance }} has expired.
          description: New connections fail, and a member that restarts cannot return. Replace the files.

      - alert: LoomJobsDead
        expr: max by (job, queue) (loom_queue_jobs{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The queue {{ $labels.queue }} of {{ $labels.job }} has dead jobs.
          description: Run loom jobs list --state dead, which shows their errors. Retry or purge them.

      - alert: LoomJobsAwaitUndo
        expr: max by (job, queue) (loom_queue_jobs_awaiting_undo) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A job of the queue {{ $labels.queue }} of {{ $labels.job }} has left its work half done.
          description: An undo or a clean-up is not done, or a step has begun and not finished. Run loom jobs list --half-done.

      - alert: LoomJobsParked
        expr: max by (job, queue) (loom_queue_jobs{state="parked"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The queue {{ $labels.queue }} of {{ $labels.job }} has parked jobs.
          description: Run loom jobs list --state parked, which shows what they wait for. That is a fixed version, or a person.

      - alert: LoomJobsWithoutWorker
        expr: min by (job, queue) (loom_queue_jobs_without_worker) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The queue {{ $labels.queue }} of {{ $labels.job }} has jobs and no worker for them.
          description: Run loom jobs status. Check the queue's name, and start a worker that has handlers for their kinds.

      - alert: LoomJobsOverdue
        expr: min by (job, queue) (loom_queue_oldest_due_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A job of the queue {{ $labels.queue }} of {{ $labels.job }} has been due for five minutes.
          description: Run loom doctor, which names the job and the likely cause, such as workers that are missing or full.

      - alert: LoomSubscriptionLags
        expr: min by (job, subscription) (loom_store_subscription_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The subscription {{ $labels.subscription }} of {{ $labels.job }} is behind, or no process runs it.
          description: Run loom doctor, which shows its last error.

  # Only members with a place for backups have these metrics. An archive that decays harms nobody until it is needed,
  # so nothing else shows it. With a scrape every 15 s, each of these alerts fires within a minute.
  - name: loom-backups
    interval: 5s
    rules:
      - alert: LoomBackupBehind
        expr: loom_backup_unarchived_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: A restore with the keys of {{ $labels.instance }} would lack recent writes.
          description: Run loom doctor, which says why. The loss of all members would lose these writes.

      - alert: LoomBackupFailing
        expr: loom_backup_failing > 0
        for: 20s
        labels: {severity: warning}
        annotations:
          summary: Pieces, bases, merges or retention fail in the archive of {{ $labels.instance }}.
          description: Run loom doctor, which says which of them, and why.

      - alert: LoomBackupKeysDiffer
        expr: loom_backup_keys_differ > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: The backup keys of {{ $labels.instance }} differ from those of the archive or of another member.
          description: Run loom doctor, which names the key. Give each member a key file with all keys.

      - alert: LoomBackupDamaged
        expr: loom_backup_damaged > 0
        labels: {severity: warning}
        annotations:
          summary: A file of the archive of {{ $labels.instance }} has vanished or is damaged.
          description: Run loom doctor, which names it. Find out what changes files there.
