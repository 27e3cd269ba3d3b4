# Prometheus alert rules for shardnet (docs/guide/monitoring.md#alerts). Each network needs its own `job` label.
groups:
  - name: shardnet
    rules:
      # How much older a node's newest block is than the newest that any node has. Nodes are compared only on chains that they host.
      - record: instance:shardnet_head_lag:seconds
        expr: |
          max by (job, chain, tag) (shardnet_head_timestamp_seconds)
            - on (job, chain, tag) group_right () shardnet_head_timestamp_seconds

      # How far a node's clock is ahead of Prometheus's. The node reads its clock during the scrape, so that duration does not count.
      - record: instance:shardnet_clock_offset:seconds
        expr: |
          clamp_max(shardnet_clock_timestamp_seconds - timestamp(shardnet_clock_timestamp_seconds), 0)
            + clamp_min(shardnet_clock_timestamp_seconds - timestamp(shardnet_clock_timestamp_seconds) - scrape_duration_seconds, 0)

      # Twice the timeout, because an idle shard's block also waits for the next idle beacon block.
      - alert: ShardnetChainStalled
        expr: |
          time() - max by (job, chain) (shardnet_head_timestamp_seconds{tag="finalized"})
            > on (job) group_left () (2 * max by (job) (shardnet_stall_timeout_seconds))
        for: 2m
        labels:
          severity: critical
        annotations:
          # A validator is named if at least half of the nodes lack its votes.
          summary: >-
            Chain {{ $labels.chain }} has finalized no block for {{ $value | humanizeDuration }}.
            {{- with printf "avg by (validator) (shardnet_votes_missing{job=%q, chain=%q}) >= 0.5" $labels.job $labels.chain | query }}
            No vote comes from validator
            {{ range $i, $missing := sortByLabel "validator" . }}{{ if $i }}, {{ end }}{{ $missing.Labels.validator }}{{ end }}.{{ end }}
          description: Run shardnet status, and start the missing nodes. A stalled beacon chain stalls the finality of all shards.

      - alert: ShardnetChainHalted
        expr: shardnet_chain_halted > 0
        labels:
          severity: critical
        annotations:
          summary: Chain {{ $labels.chain }} has halted on {{ $labels.instance }}.
          description: The node's /health gives the reason. Keep its data folder.

      - alert: ShardnetExecutorHung
        expr: shardnet_executor_unresponsive > 0
        labels:
          severity: warning
        annotations:
          summary: The executor of shard {{ $labels.shard }} does not respond on {{ $labels.instance }}.
          description: The node replaces a hung executor process by itself. If the alert lasts or returns, read the node's /health and log.

      - alert: ShardnetHistoryConflict
        expr: shardnet_history_conflict > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} knows of another history of chain {{ $labels.chain }}."
          description: A node may have missed a restore. Run shardnet status, which names the conflict and the remedy.

      - alert: ShardnetKeyUsedTwice
        expr: shardnet_validators_withheld > 0
        labels:
          severity: critical
        annotations:
          summary: A validator key of {{ $labels.instance }} votes on another machine.
          description: The node does not vote with that key. Stop one of the two nodes, because the validator is slashed if both vote.

      # A slashing is permanent, so the alert ends an hour after Prometheus first saw it. The range bridges outages of all nodes.
      - alert: ShardnetValidatorSlashed
        expr: |
          max by (job, validator) (shardnet_validator_slashed) > 0
            unless max by (job, validator) (max_over_time(shardnet_validator_slashed[1d] offset 1h)) > 0
        labels:
          severity: critical
        annotations:
          summary: Validator {{ $labels.validator }} has been slashed.
          description: It cast contradicting votes, which beacon_getEvidence returns. Check whether its key runs on two machines.

      - alert: ShardnetStalePeer
        expr: increase(shardnet_stale_peers_refused_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses a peer whose data is from before a restore."
          description: The node's log names the peer. Its operator must restore it too, or start it with an empty folder.

      # The threshold is the default of clock_drift_max_ms, beyond which validators refuse blocks.
      - alert: ShardnetClockWrong
        expr: instance:shardnet_clock_offset:seconds > 0.5 or instance:shardnet_clock_offset:seconds < -0.5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.instance }} is off by {{ printf "%+.1f" $value }} s.
          description: Synchronize that machine's clock. If all nodes are off by the same time, check the clock of Prometheus.

      # Fewer than four nodes never tolerate a failure. The range bridges committee changes, when nodes export no value.
      - alert: ShardnetNoFailureTolerated
        expr: |
          max by (job, chain) (max_over_time(shardnet_failures_tolerated[1m])) == 0
            and on (job) count by (job) (up) >= 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Chain {{ $labels.chain }} may stall if one more node fails.
          description: Stop no node. Run shardnet status, which names the missing validators and says when lost seats return.

      - alert: ShardnetNodeBehind
        expr: instance:shardnet_head_lag:seconds{tag="latest"} > 120
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind on chain {{ $labels.chain }}."
          description: Check the node's /health and its log for missing peers, a halted chain or an overloaded machine.

      # A stopped node exports nothing, so no other rule can report it.
      - alert: ShardnetNodeDown
        expr: up{job=~".*shardnet.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not respond."
          description: Read the end of the node's log, and start it again.

      # A node that is behind has not seen the delivery, so it is ignored.
      - alert: ShardnetMessageUndelivered
        expr: |
          max by (job, source, destination) (
            shardnet_oldest_undelivered_receipt_seconds > on (job, instance) group_left () (300 + shardnet_stall_timeout_seconds)
              unless on (job, instance) instance:shardnet_head_lag:seconds{tag="finalized"} > 120
          )
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A message from chain {{ $labels.source }} to chain {{ $labels.destination }} has waited for {{ $value | humanizeDuration }}.
          description: The destination is stalled or full, or its nodes lack the message. Run shardnet status.

      # A node that is behind may have missed the reopening. It is ignored before the alert's delay is over.
      - alert: ShardnetChannelClosed
        expr: |
          max by (job, source, destination) (
            shardnet_channel_closed unless on (job, instance) instance:shardnet_head_lag:seconds{tag="finalized"} > 15
          ) > 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: The channel from shard {{ $labels.source }} to shard {{ $labels.destination }} is closed.
          description: >-
            Sending on it reverts until its backlog has halved. Run shardnet status, and send less if the destination is healthy.
            A network has wider channels with a higher --messages-per-block, or after shardnet upgrade --rules 5.

      # Each node finds slow transactions at its own pace, so the highest count applies.
      - alert: ShardnetSlowTransactionFlood
        expr: max by (job, shard) (shardnet_pool_slow_transactions) >= 16
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} slow transactions wait on shard {{ $labels.shard }}."
          description: A flood of one call ends within minutes. Otherwise run shardnet pool list --slow, and shardnet pool drop.

      - alert: ShardnetSupplyBroken
        expr: shardnet_supply_imbalance_wei != 0 or shardnet_unsound_total > 0
        labels:
          severity: critical
        annotations:
          summary: The supply of coins does not add up on {{ $labels.instance }}, which has stopped voting.
          description: The node's /health names the difference. Keep the data folders, run shardnet audit, and report it.

      # The node smooths the rate and holds its warning, so this rule needs no delay.
      - alert: ShardnetDiskFilling
        expr: shardnet_disk_time_left_seconds and shardnet_disk_warning == 1
        labels:
          severity: warning
        annotations:
          summary: >-
            The disk of {{ $labels.instance }}
            {{ if lt $value 1e9 }}will be full in {{ $value | humanizeDuration }}{{ else }}is nearly full{{ end }}.
          description: Free some space, or restart the node with --keep 24h (or less) to prune old history.

      # Compactions and pruning make free space rise and fall, so these rates compare its low points in two successive periods.
      - record: instance:shardnet_disk_fill_bytes:rate6h
        expr: (min_over_time(shardnet_disk_free_bytes[6h] offset 6h) - min_over_time(shardnet_disk_free_bytes[6h])) / (6 * 3600)
      - record: instance:shardnet_disk_fill_bytes:rate1d
        expr: (min_over_time(shardnet_disk_free_bytes[1d] offset 1d) - min_over_time(shardnet_disk_free_bytes[1d])) / 86400

      # A burst raises a rate for one period, so the lowest rate of two periods counts, once both are recorded.
      # The daily rate finds a load that pauses at night. On the last day, ShardnetDiskFilling takes over.
      - alert: ShardnetDiskFullWithinWeek
        expr: |
          (
            shardnet_disk_free_bytes / (min_over_time(instance:shardnet_disk_fill_bytes:rate6h[12h]) > 0) < 7 * 86400
              and count_over_time(instance:shardnet_disk_fill_bytes:rate6h[6h] offset 12h)
            or
            shardnet_disk_free_bytes / (min_over_time(instance:shardnet_disk_fill_bytes:rate1d[2d]) > 0) < 7 * 86400
              and count_over_time(instance:shardnet_disk_fill_bytes:rate1d[1d] offset 2d)
          ) unless shardnet_disk_warning == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} will be full in about {{ $value | humanizeDuration }}.
          description: Free or add space, or restart the node with --keep 24h (in a container, SHARDNET_KEEP=24h) to prune old history.
