# Alerts for Prometheus: add this file to `rule_files`. Each names the command that shows more.
# Name the scrape job `maceken`, and include the standbys. A Rejection does not count as a failure.
# Severity `page`: a process is down or nobody runs the node; requests, handlers or effects keep failing; memory is short; the disk, the database
# or its replica is slow; the archive fails or is behind; data are damaged; a part is down or cut off; the parts run different versions;
# calls wait for a version that fits; messages are dropped.
# Severity `ticket`: a part hangs; a standby is missing or behind; a peer is away; a backlog is old; there are dead letters, slow handlers or untracked writes;
# sorted files cannot be merged; an outbox grows; a peer's messages are refused; old turns cannot be removed from the archive.
groups:
  - name: maceken
    rules:
      - alert: MaceKenNodeDown
        expr: up{job="maceken"} == 0
        for: 2m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} does not answer. Its exit code says why: see its supervisor's log" }
      # Also when only standbys are left, or no target at all. Silence it for six hours when you retire a node.
      - alert: MaceKenNobodyHasNode
        expr: >-
          count by (job, name) (last_over_time(maceken_info[6h]))
          unless count by (job, name) (maceken_info unless on (job, instance) maceken_standby_age_seconds)
        for: 2m
        labels: { severity: page }
        annotations: { summary: "No process runs {{ $labels.name }}: start one. `maceken status DIR` and the notes of a standby say why it does not take over" }
      # No machine gets an answer from the part. `for` is longer than a restart or a move.
      - alert: MaceKenPartDown
        expr: max by (job, name, part) (maceken_part_up) == 0
        for: 30s
        labels: { severity: page }
        annotations: { summary: "Part {{ $labels.part }} of {{ $labels.name }} does not answer, so requests for its keys fail: `maceken status DIR` says why" }
      # The next three have no `for`, because a node reports these troubles only when they have lasted for some seconds.
      # `maceken run` replaces a part that hangs. If that does not help, MaceKenPartDown pages.
      - alert: MaceKenPartHangs
        expr: max by (job, name) (max_over_time(maceken_parts_missing{cause="hung"}[5m])) > 0
        labels: { severity: ticket }
        annotations: { summary: "A part of {{ $labels.name }} hangs, or did in the last five minutes: the node's notes name its process" }
      - alert: MaceKenPartsCutOff
        expr: max by (job, name, instance) (maceken_parts_missing{cause=~"unreachable|unknown"}) > 0
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} cannot reach some parts of {{ $labels.name }}: `maceken status NAME --log URL` shows what each part sees, and why" }
      - alert: MaceKenVersionsMixed
        expr: max by (job, name) (maceken_versions_mixed) == 1
        labels: { severity: page }
        annotations: { summary: "The parts of {{ $labels.name }} run different versions, so messages between them are held back: `maceken status DIR` says how to finish the deployment" }
      - alert: MaceKenRequestsFail
        expr: >-
          sum by (job, instance) (increase(maceken_http_answers_total{outcome="failed"}[10m])) > 3
          > 0.02 * sum by (job, instance) (increase(maceken_http_answers_total{outcome!="refused"}[10m]))
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} answers requests with status 500: its dashboard and its notes say why" }
      # `for` is longer than the range, so that a deployment or a failover is over before it fires.
      - alert: MaceKenRequestsUnavailable
        expr: >-
          sum by (job, instance) (rate(maceken_http_answers_total{outcome="unavailable"}[3m]))
          > 0.05 * sum by (job, instance) (rate(maceken_http_answers_total{outcome!="refused"}[3m]))
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} answers requests with status 503: the answers and `maceken status DIR` say why" }
      - alert: MaceKenHandlersFail
        expr: increase(maceken_failures_total[10m]) > 10 > 0.05 * increase(maceken_turns_total[10m])
        for: 2m
        labels: { severity: page }
        annotations: { summary: "Handlers on {{ $labels.instance }} throw: its dashboard names them, and its notes have the stacks" }
      - alert: MaceKenEffectsFail
        expr: >-
          sum by (job, instance, effect) (increase(maceken_effect_tries_total{outcome="failed"}[10m])) > 3
          > 0.05 * sum by (job, instance, effect) (increase(maceken_effect_tries_total{outcome!="retried"}[10m]))
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.effect }} on {{ $labels.instance }} fails at every try: the node's notes say why" }
      - alert: MaceKenEffectsWait
        expr: >-
          sum by (job, instance, effect) (rate(maceken_effect_tries_total{outcome="retried"}[3m]))
          > 4 * sum by (job, instance, effect) (rate(maceken_effect_tries_total{outcome="ok"}[3m]))
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.effect }} on {{ $labels.instance }} is tried again and again: `maceken effects ls DIR`" }
      # Raise the limit for a queue whose backlog is planned to last longer. MaceKenDeadLetters reports held calls.
      - alert: MaceKenBacklogOld
        expr: maceken_backlog_oldest_seconds{queue!="held"} > 900
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "Work in {{ $labels.queue }} on {{ $labels.instance }} has waited for {{ $value | humanizeDuration }}: `maceken backlog DIR` says whose it is, and what it waits for" }
      - alert: MaceKenRequestsRefused
        expr: maceken_held_back == 1
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} refuses requests: `maceken status DIR` says why" }
      - alert: MaceKenSlowDisk
        expr: maceken_turn_executed - maceken_turn_durable > 1000
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} has {{ $value }} turns that are not durable yet: its disk is slow or stuck" }
      - alert: MaceKenSlowCommits
        expr: rate(maceken_log_sync_seconds_sum[3m]) / rate(maceken_log_sync_seconds_count[3m]) > 0.5
        for: 5m
        labels: { severity: page }
        annotations: { summary: "Each answer of {{ $labels.instance }} waits {{ $value | humanizeDuration }} for its log: the disk or the database is slow, or a replica is behind" }
      - alert: MaceKenStandbyBehind
        expr: maceken_standby_age_seconds > 60
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "The standby {{ $labels.instance }} does not follow its node: its notes say why" }
      - alert: MaceKenStandbyMissing
        expr: >-
          quantile_over_time(0.5, count by (job, name) (maceken_info)[1w:10m])
          > count by (job, name) (maceken_info)
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.name }} has fewer processes than in most of the last week: start its standby" }
      - alert: MaceKenPartStandbyMissing
        expr: >-
          quantile_over_time(0.5, max by (job, name, part) (maceken_part_standbys)[1w:10m]) > 0
          and max by (job, name, part) (maceken_part_standbys) == 0
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "Part {{ $labels.part }} of {{ $labels.name }} has no standby: `maceken status NAME --log URL` shows the machines" }
      - alert: MaceKenArchiveBehind
        expr: maceken_archive_behind_seconds > 300
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} is not archived: its dashboard and its notes say why" }
      # Also when the log gets through, but snapshots do not.
      - alert: MaceKenArchiveFails
        expr: avg_over_time(maceken_archive_failing[5m]) > 0.5
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} cannot write its archive: its dashboard and its notes say why" }
      - alert: MaceKenArchiveDamaged
        expr: maceken_archive_damaged == 1
        for: 5m
        labels: { severity: page }
        annotations: { summary: "The archive of {{ $labels.instance }} cannot restore its present state: its notes say why" }
      - alert: MaceKenArchiveGrows
        expr: maceken_archive_uncleaned == 1
        for: 3h
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} cannot remove old turns from its archive: its dashboard says why" }
      - alert: MaceKenKeysCannotSleep
        expr: sum without (reason) (maceken_keys_stuck) > 0 and max_over_time(maceken_memory_short[5m]) == 1
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} is short of memory, and {{ $value }} idle keys cannot sleep: `maceken status DIR` says why" }
      - alert: MaceKenSortedFileDamaged
        expr: maceken_sorted_damaged_files > 0
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} has a damaged file of sleeping keys: `maceken verify DIR` names the keys" }
      # A failed merge is tried again after a minute, and loses nothing. A failed sweep fills the memory, and a failed read fails requests.
      - alert: MaceKenSortedFilesFail
        expr: increase(maceken_sorted_failures_total{work!="merge"}[10m]) > 0
        labels: { severity: page }
        annotations: { summary: "A {{ $labels.work }} of sorted files on {{ $labels.instance }} has failed: its dashboard and its notes say why" }
      - alert: MaceKenMergesFail
        expr: increase(maceken_sorted_failures_total{work="merge"}[10m]) > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} cannot merge its sorted files, so they grow: its dashboard and its notes say why" }
      - alert: MaceKenDeadLetters
        expr: maceken_dead_letters > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} has {{ $value }} dead letters: `maceken dead ls DIR`" }
      # A held call leaves the dead letters for the moment of each try.
      - alert: MaceKenCallsRefused
        expr: max_over_time(maceken_refused_calls[2m]) > 0
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $value }} calls of {{ $labels.instance }} wait, because their messages do not fit: `maceken status DIR`" }
      - alert: MaceKenRefusesMessages
        expr: increase(maceken_refused_messages_total[10m]) > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} refuses the messages of a peer: `maceken status DIR` says which, and why" }
      - alert: MaceKenMessagesDropped
        expr: increase(maceken_dropped_messages_total[10m]) > 0
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} drops refused messages of unknown peers, because it keeps too many already: `maceken dead ls DIR`" }
      - alert: MaceKenPeerAway
        expr: maceken_peer_connected == 0
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} cannot reach {{ $labels.peer }}: `maceken peers ls DIR`" }
      - alert: MaceKenOutboxGrows
        expr: deriv(maceken_outbox_bytes[15m]) > 0 and maceken_outbox_bytes > 100e6
        for: 15m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B for {{ $labels.peer }}, and it grows" }
      - alert: MaceKenUntrackedWrites
        expr: maceken_untracked_writes_total > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} changes its state in a way that is not stored: `maceken explain MK_HEAP_UNTRACKED_WRITE`" }
      - alert: MaceKenSlowHandler
        expr: histogram_quantile(0.99, sum by (instance, handler, le) (rate(maceken_turn_seconds_bucket[10m]))) > 0.1
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.handler }} on {{ $labels.instance }} blocks everything else for {{ $value | humanizeDuration }}" }
