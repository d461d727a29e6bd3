# Alarms for Prometheus. Copy this file, and adapt the times to your service. Each summary names a section of
# docs/troubleshooting.md. The descriptions say what to do: test/docs/remedies.test.ts writes them.
# test/node/server/http/metrics-document.test.ts checks the rules with promtool.
# The severity "page" is for what cannot wait until the morning, and "ticket" for all else.
# A rule about the whole fleet fires if half of the nodes report the problem, so that no single node can silence it.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNodeGone
        expr: up{job="holdfast"} == 0
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} does not answer. See "A node does not answer".'
          description: 'Check the node''s host, its log and the network. Then start the node again, unless the log ends with "pin-refused". If its token is lost, as a SoftHSM is with its disk, let the spare take over: "holdfast deploy replace NODE --dead".'
      - alert: HoldfastMetricsAbsent
        # Every other rule is silent without its metrics.
        expr: absent(up{job="holdfast"}) or (up{job="holdfast"} == 1 unless on (instance) holdfast_ready)
        for: 5m
        labels:
          severity: page
        annotations:
          summary: 'Prometheus gets no metrics of {{ or $labels.instance "any node" }}. See "Prometheus gets no metrics".'
          description: 'Scrape every node in a job named "holdfast", and drop none of its metrics.'
      - alert: HoldfastNodeNotReady
        expr: holdfast_ready == 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} serves nobody. Its /ready says why. See "A node is not ready".'
          description: 'Run "holdfast doctor /etc/holdfast/node.json" on its host.'
      - alert: HoldfastFleetDown
        # Without any answer there is no holdfast_ready.
        expr: sum(holdfast_ready) == 0 or sum(up{job="holdfast"}) == 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: 'No node is ready: nobody gets a backup key back. See "A node is not ready".'
          description: 'Run "holdfast doctor /etc/holdfast/node.json" on its host.'
      - alert: HoldfastTrouble
        expr: holdfast_trouble{what!="token-fills"} == 1
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} needs you: {{ $labels.what }}. See the section with this name."
      - alert: HoldfastDiskFills
        expr: holdfast_disk_free_bytes < 1e9
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: 'The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left. See "`disk-full`".'
          description: "Free space on the disk. The node resumes by itself."
      - alert: HoldfastCertificateEnds
        expr: holdfast_certificate_ends_timestamp_seconds - time() < 30 * 86400 unless holdfast_certificate_ends_timestamp_seconds - time() > holdfast_certificate_lifetime_seconds / 2
        labels:
          severity: ticket
        annotations:
          summary: 'People cannot reach {{ $labels.instance }} in {{ $value | humanizeDuration }}. See "`certificate-ends`".'
          description: 'Have "tls.csr" signed again and replace "tls.pem", or run "systemctl start holdfast-certificate".'
      - alert: HoldfastDatabaseCertificateEnds
        expr: holdfast_database_certificate_ends_timestamp_seconds - time() < 30 * 86400
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} loses its database in {{ $value | humanizeDuration }}. See "The certificate of the database ends".'
          description: 'Renew the certificate, and reload the database: "SELECT pg_reload_conf()".'
      - alert: HoldfastAuthorityEnds
        expr: count(count by (instance) (holdfast_authority_ends_timestamp_seconds - time() < 180 * 86400)) >= count(count by (instance) (holdfast_authority_ends_timestamp_seconds)) / 2
        labels:
          severity: ticket
        annotations:
          summary: 'The certificates of your own authority are refused within 180 days. See "A certificate authority ends".'
          description: 'Add the next authority to the "caFile" that the deployment file names, run "holdfast deploy generate" and "holdfast deploy apply", and give users the folder "clients".'
      # Only nodes of a fleet with a transparency log report the next five.
      - alert: HoldfastNewEntry
        # A thief of both publishing keys needs no timer of yours, and yours takes over the thief's entry. Only a person can tell.
        expr: count(count by (instance) (changes(holdfast_entry_sequence[1d]) > 0)) >= count(count by (instance) (holdfast_entry_sequence)) / 2
        labels:
          severity: page
        annotations:
          summary: The nodes serve a new fleet entry. If you did not publish it, your publishing keys are stolen.
          description: 'If it is yours, silence this for a day. Otherwise read it with "holdfast log audit --log URL --root root.json", and make new publishing keys (docs/operate/disaster-recovery.md).'
      - alert: HoldfastCosignaturesEnd
        expr: count(count by (instance) ((holdfast_bundle_fresh_until_timestamp_seconds and holdfast_entry_ends_timestamp_seconds) - time() < 12 * 86400)) >= count(count by (instance) (holdfast_entry_ends_timestamp_seconds)) / 2
        labels:
          severity: ticket
        annotations:
          summary: 'The cosignatures were not renewed for two days, and registrations stop within 12. See "`bundle-old`".'
          description: 'On the publisher, run "systemctl start holdfast-refresh", which a timer should do every day. Without a publisher, run "holdfast operator refresh --config operator.json".'
      - alert: HoldfastRegistrationsEnd
        expr: count(count by (instance) ((holdfast_bundle_fresh_until_timestamp_seconds and holdfast_entry_ends_timestamp_seconds) - time() < 7 * 86400)) >= count(count by (instance) (holdfast_entry_ends_timestamp_seconds)) / 2
        labels:
          severity: page
        annotations:
          summary: 'Registrations stop within 7 days, or have stopped. See "`bundle-old`".'
          description: 'On the publisher, run "systemctl start holdfast-refresh", which a timer should do every day. Without a publisher, run "holdfast operator refresh --config operator.json".'
      - alert: HoldfastEntryEnds
        expr: count(count by (instance) (holdfast_entry_ends_timestamp_seconds - time() < 60 * 86400)) >= count(count by (instance) (holdfast_entry_ends_timestamp_seconds)) / 2
        labels:
          severity: ticket
        annotations:
          summary: 'Registrations stop within 60 days. See "The fleet entry ends".'
          description: 'Run "holdfast operator publish --renew" with the custodians of the entry-signing keys.'
      - alert: HoldfastRootEnds
        expr: count(count by (instance) (holdfast_root_ends_timestamp_seconds - time() < 90 * 86400)) >= count(count by (instance) (holdfast_root_ends_timestamp_seconds)) / 2
        labels:
          severity: ticket
        annotations:
          summary: 'Registrations stop within 90 days. See "The root expires".'
          description: 'Sign the next root: "holdfast deploy root --renew", or the ceremony "next-root".'
      - alert: HoldfastRolledBack
        expr: holdfast_membership{membership="quarantined"} == 1
        labels:
          severity: ticket
        annotations:
          summary: 'The token of {{ $labels.instance }} was put back. See "The node''s membership is `quarantined`".'
          description: 'The node does not leave quarantine by itself. If its host was set up again with an old copy of a SoftHSM or an nShield token, let the spare take over: "holdfast deploy replace NODE --dead". Otherwise resynchronise it: create the file "resync" in its "core.dataDir", and restart it.'
      - alert: HoldfastTokensPutBack
        # The words of a node go with its process, and an attacker may restart it.
        expr: count(max_over_time(holdfast_trouble{what="start-lost"}[1d])) >= 2
        labels:
          severity: page
        annotations:
          summary: 'The tokens of {{ $value }} nodes forgot a start within a day. Somebody may guess without limit. See "`start-lost`".'
          description: "If the power of this host failed and no other node reports this, do nothing. Otherwise find out who restored old copies of tokens."
      - alert: HoldfastChainForked
        expr: holdfast_trouble{what="chain-forked"} == 1
        labels:
          severity: page
        annotations:
          summary: '{{ $labels.instance }} has proof that a token certified two successors. See "`chain-forked`".'
          description: 'Somebody has misused the PIN of one of that node''s tokens. Keep the log line "chain-forked" as proof, and find and destroy that token.'
      - alert: HoldfastHsmFails
        expr: holdfast_hsm_failing == 1
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: 'The security module of {{ $labels.instance }} answers {{ $labels.call }} with {{ $labels.returned }}. See "`token-unavailable`".'
          description: "The node recovers by itself once the operator has repaired its HSM, or the network path to it. Other nodes can serve meanwhile."
      - alert: HoldfastTokenFills
        expr: holdfast_token_fill_ratio >= 0.7
        labels:
          severity: ticket
        annotations:
          summary: 'The token of {{ $labels.instance }} is running out of room for accounts. See "`token-fills`".'
          description: 'Add "node: { countersDir: /var/lib/holdfast/core/counters }" to the deployment file, and run "holdfast deploy generate". Then install the hosts again, one at a time.'
      - alert: HoldfastTokenFull
        expr: holdfast_token_has_room == 0
        labels:
          severity: ticket
        annotations:
          summary: 'The token of {{ $labels.instance }} takes no new accounts. See "`token-full`".'
          description: 'The operator must move the counters of the node to its disk ("node.countersDir" in the deployment file), or free space on that disk if they are there already. Existing accounts keep working.'
      - alert: HoldfastStoreAway
        expr: holdfast_store_answers == 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: 'The store of {{ $labels.instance }} does not answer, or its disk is full. See "`store-unavailable`".'
          description: "The operator must repair the database of the node, or stop the other process that uses its store. Other nodes can serve meanwhile."
      - alert: HoldfastPeerSilent
        expr: time() - holdfast_peer_heard_timestamp_seconds > 120
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} hears nothing of node {{ $labels.node }}. See "`peer-unreachable`".'
          description: 'Check the other node. If it is healthy, check its "peer" in the deployment file, the firewall, and both clocks.'
      - alert: HoldfastClockDiffers
        expr: abs(holdfast_peer_clock_ahead_seconds) > 5
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: 'The clocks of {{ $labels.instance }} and {{ $labels.node }} differ. See "`clock-differs`".'
          description: "Set the clock of this node, and find out why its time service failed."
      - alert: HoldfastAccountServiceAway
        expr: holdfast_account_service_up == 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.issuer }} does not answer. See "`account-service-away`".'
          description: "Repair the account service, or the network path to it."
      - alert: HoldfastNoticesWait
        expr: holdfast_notices_waiting > 0
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: 'The service of {{ $labels.tenant }} takes no notices, so owners are not told. See "`notices-wait`".'
          description: "Repair the tenant's service. The node keeps the notices until then."
      - alert: HoldfastNoticesLost
        expr: increase(holdfast_notices_lost_total[1h]) > 0
        labels:
          severity: ticket
        annotations:
          summary: 'The service of {{ $labels.tenant }} was never told of some events. See "`notice-lost`".'
          description: "Ask the tenant why its service did not accept the notice."
      - alert: HoldfastRecordsLost
        expr: holdfast_lost_records > 0
        for: 30m
        labels:
          severity: page
        annotations:
          summary: '{{ $labels.instance }} lacks {{ $value }} records that its token counts. See "Records are lost".'
          description: 'Start every node, and put back the newest copy of any store. If records are still lost, ask users to run "holdfast status" on their devices.'
      - alert: HoldfastOverloaded
        expr: sum by (instance) (rate(holdfast_requests_shed_total[5m])) > 0.1
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} refuses people for lack of capacity. See "The fleet is overloaded".'
          description: 'Have the app prompt fewer users at a time. If the processors are idle, raise "node.tokenSessions" in the deployment file to what "holdfast token check" advises.'
      # Nodes report the following only in a fleet that has a spare.
      - alert: HoldfastKeysAtRisk
        expr: count(count by (instance) (holdfast_backup_keys_at_risk > 0)) >= count(count by (instance) (holdfast_backup_keys_at_risk)) / 2
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: 'Some backup keys cannot lose another share. See "Shares are missing".'
          description: 'Run "holdfast operator shares". Bring back or replace the nodes that it names.'
      - alert: HoldfastNoSpare
        expr: count by (node) (count by (node, instance) (holdfast_spare == 0)) >= count by (node) (count by (node, instance) (holdfast_spare)) / 2
        for: 1d
        labels:
          severity: ticket
        annotations:
          summary: 'If the token of {{ $labels.node }} dies, its shares are gone. See "A spare is missing".'
          description: 'Run "holdfast deploy spare SITE", or hold the ceremony "prepare-spare".'
      - alert: HoldfastSpareBehind
        expr: count by (node) (count by (node, instance) (holdfast_spare_lacking_shares > 0 and holdfast_spare == 1)) >= count by (node) (count by (node, instance) (holdfast_spare == 1)) / 2
        for: 1d
        labels:
          severity: ticket
        annotations:
          summary: 'The spare of {{ $labels.node }} lacks shares. See "A spare is behind".'
          description: 'Run "holdfast operator shares". If the number of missing copies does not fall, read the log of that site''s core.'
      - alert: HoldfastSnapshotOld
        expr: count(count by (instance) (time() - holdfast_snapshot_timestamp_seconds > 2 * 86400)) >= count(count by (instance) (holdfast_snapshot_timestamp_seconds)) / 2
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: 'If most tokens die together, recent keys are gone. See "The last snapshot is old".'
          description: 'Read the log of the snapshot job, or install it: "holdfast deploy apply snapshot-job". Meanwhile run "holdfast deploy snapshot today.snapshot".'
      - alert: HoldfastSnapshotOverdue
        expr: max(holdfast_snapshots_overdue) > 0
        labels:
          severity: ticket
        annotations:
          summary: '{{ $value }} old snapshots keep keys that people have deleted. See "A snapshot has outlived its retention".'
          description: '"holdfast snapshots list" says why each snapshot is kept. Once you no longer need a snapshot, run "holdfast snapshots delete NAME".'
      - alert: HoldfastDrillDue
        # With the day of waiting, it fires 30 days before the drill is due.
        expr: count by (node) (count by (node, instance) (time() - holdfast_drill_timestamp_seconds > (180 - 31) * 86400)) >= count by (node) (count by (node, instance) (holdfast_drill_timestamp_seconds)) / 2
        for: 1d
        labels:
          severity: ticket
        annotations:
          summary: 'The spare of {{ $labels.node }} may be dead, or have missed an upgrade. See "A drill is due".'
          description: 'Run "holdfast deploy drill", or in TPM custody "holdfast appliance drill SPARE SNAPSHOT --key KEY". If the spare is dead, run "holdfast deploy spare SITE --replace SPARE".'
