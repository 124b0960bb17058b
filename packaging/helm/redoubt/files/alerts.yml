# Prometheus rules for Redoubt; docs/monitoring.md lists them.
#
# Every alert names its "region", and an alert about replication names the other region as "peer". A job is one deployment.
# "critical" means that clients fail or data are at risk now. "warning" can wait for working hours.
# The annotation "problems" names the kinds of problem under which `redoubt status --json` reports the same failure.
# `redoubt status` prints the cure. The annotation "runbook" names the place in the manual that explains it.
# The label "site" serves the inhibit rules of alertmanager.yml.
# Thresholds in minutes are written as N * 60, those in days as N * 86400.
groups:
  - name: redoubt
    rules:
      # Each node with its region. A node that does not answer keeps its series for as long as it is a target.
      - record: redoubt:node
        expr: |
          max by (job, instance, region) (redoubt_node_info)
          or on (job, instance) (redoubt:node and on (job, instance) up)

      # ---- Nodes and regions ----

      - alert: RedoubtNoMetrics
        expr: absent(redoubt:node)
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: unchecked
          runbook: docs/monitoring.md#set-up-prometheus
          summary: Prometheus knows no node of Redoubt, so nothing is watched.
          description: Check the targets of the scrape job, and [metrics] listen on the nodes.

      # A node that has never answered has no region. It is found by the name of its job.
      - alert: RedoubtNodeDown
        expr: |
          (redoubt:node and on (job, instance) up == 0)
          or on (job, instance) up{job=~"redoubt(/.+)?"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          problems: node_down
          runbook: docs/nodes.md#a-lost-node
          summary: Node {{ $labels.instance }} does not answer.
          description: Check its machine and `journalctl -u redoubt`. `redoubt node list` on another node shows whether the region still hears from it.

      - alert: RedoubtNodeNotReady
        expr: |
          redoubt:node and on (job, instance) redoubt_node_ready == 0
          unless on (job, instance) (redoubt_node_sealed == 1 or redoubt_node_outdated == 1 or redoubt_node_stuck == 1 or redoubt_store_damaged == 1
            or redoubt_api_certificate_unfit == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: node_not_ready region_recovering
          runbook: docs/monitoring.md#health-checks
          summary: Node {{ $labels.instance }} of {{ $labels.region }} runs but is not ready.
          description: GET /readyz on its metrics listener gives the reason.

      - alert: RedoubtNodeStuck
        expr: redoubt:node and on (job, instance) redoubt_node_stuck == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          problems: node_stuck
          runbook: docs/nodes.md#a-sick-node
          summary: A thread or the disk of node {{ $labels.instance }} of {{ $labels.region }} is stuck.
          description: Check the disk. If the disk works, restart the node.

      - alert: RedoubtClockOff
        expr: redoubt:node and on (job, instance) abs(redoubt_node_clock_offset_seconds) >= 300
        for: 2m
        labels:
          severity: warning
        annotations:
          problems: clock_off
          runbook: docs/nodes.md#a-sick-node
          summary: The clock of node {{ $labels.instance }} of {{ $labels.region }} differs from those of the other nodes.
          description: Check the time synchronization. At 15 minutes the node refuses signatures, and is not ready.

      - alert: RedoubtNodeSealed
        expr: redoubt:node and on (job, instance) redoubt_node_sealed == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          problems: node_sealed
          runbook: docs/root-key.md#sealed-and-unsealed
          summary: Node {{ $labels.instance }} of {{ $labels.region }} has no root key.
          description: Run `redoubt key status` on the node for the reason. Restore the key's source, or run `redoubt key unseal`.

      - alert: RedoubtNodeOutdated
        expr: redoubt:node and on (job, instance) redoubt_node_outdated == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: node_outdated node_duplicate
          runbook: docs/nodes.md#an-older-copy-of-a-disk
          summary: Node {{ $labels.instance }} of {{ $labels.region }} runs on an old copy of its data, or has a clone.
          description: Stop the clone if the log of another node says transport.twins. The node rebuilds itself when the region has a leader.

      # A region whose targets have vanished, as deleted pods do, is missed for an hour.
      - alert: RedoubtRegionDown
        expr: |
          max by (job, region) (max_over_time(redoubt:node[1h]))
          unless max by (job, region) (redoubt:node and on (job, instance) redoubt_node_ready == 1)
        for: 1m
        labels:
          severity: critical
          site: "{{ $labels.region }}"
        annotations:
          problems: region_down no_leader
          runbook: docs/disasters.md#when-a-region-is-lost
          summary: Region {{ $labels.region }} has no leader, or no node that is ready.
          description: Bring a majority of its nodes back, and unseal them. If the region is lost, `redoubt status` in another region has the steps.

      # Here and below, max_over_time carries what only the leader reports across an election.
      - alert: RedoubtQuorumAtRisk
        expr: |
          max by (job, region) (
            (
              max_over_time(redoubt_raft_live_voters[1m]) == floor(max_over_time(redoubt_raft_voters[1m]) / 2) + 1
              and max_over_time(redoubt_raft_live_voters[1m]) < max_over_time(redoubt_raft_voters[1m])
            ) * on (job, instance) group_left (region) redoubt:node
          )
        for: 10m
        labels:
          severity: critical
        annotations:
          problems: node_down node_outdated node_duplicate
          runbook: docs/nodes.md#lost-quorum
          summary: Region {{ $labels.region }} is down to {{ $value }} voters, and stops if it loses another one.
          description: Run `redoubt node list` to see which nodes are missing. Bring them back or replace them.

      - alert: RedoubtLeaderFlapping
        expr: max by (job, region) (increase(redoubt_raft_leader_changes_total[15m]) * on (job, instance) group_left (region) redoubt:node) > 5
        labels:
          severity: warning
        annotations:
          problems: leader_flapping
          runbook: docs/nodes.md#a-sick-node
          summary: The leader of {{ $labels.region }} has changed {{ $value | printf "%.0f" }} times in 15 minutes.
          description: Look for a slow disk, a starved processor or packet loss between the nodes. On a slow network, raise [raft] election_timeout_ms.

      # A request that a node passes on counts where it is judged.
      - alert: RedoubtRequestsFailing
        expr: |
          sum by (job, region) (rate(redoubt_requests_unserved_total[2m]) * on (job, instance) group_left (region) redoubt:node)
          / sum by (job, region) (rate(redoubt_requests_total[2m]) * on (job, instance) group_left (region) redoubt:node) > 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          problems: requests_failing
          runbook: docs/troubleshooting.md#clients-get-errors
          summary: Region {{ $labels.region }} answers {{ $value | humanizePercentage }} of its requests with a 5xx.
          description: Run `redoubt status` for the cause. The log events request.unavailable and request.failed have the details.

      - alert: RedoubtLevelBehind
        expr: |
          max by (job, region) (
            redoubt:node and on (job, instance) max_over_time(redoubt_node_supported_feature_level[1m]) > redoubt_node_feature_level
          )
        for: 1h
        labels:
          severity: warning
        annotations:
          problems: level_behind
          runbook: docs/upgrade.md#finish-the-upgrade
          summary: All nodes of {{ $labels.region }} are upgraded, but the region still uses the features of a former release.
          description: Run `redoubt node raise-level` when you no longer want to go back to that release.

      # ---- Disks ----

      - alert: RedoubtDiskLow
        expr: |
          (
            (redoubt_disk_free_bytes < 3 * redoubt_disk_reserve_bytes or redoubt_disk_free_bytes < redoubt_disk_size_bytes / 10)
            unless redoubt_disk_full == 1
          ) * on (job, instance) group_left (region) redoubt:node
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: disk_low
          runbook: docs/nodes.md#a-full-disk
          summary: Node {{ $labels.instance }} of {{ $labels.region }} has {{ $value | humanize1024 }}B of disk left.
          description: Make room or enlarge the disk. The node stops taking writes at [node] disk_reserve_mib.

      - alert: RedoubtDiskFull
        expr: redoubt:node and on (job, instance) redoubt_disk_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          problems: disk_full
          runbook: docs/nodes.md#a-full-disk
          summary: Node {{ $labels.instance }} of {{ $labels.region }} takes no writes because its disk is full.
          description: Make room or enlarge the disk. The node resumes by itself at a quarter more than [node] disk_reserve_mib.

      - alert: RedoubtDiskSlow
        expr: redoubt:node and on (job, instance) redoubt_store_slow == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: disk_slow
          runbook: docs/nodes.md#a-sick-node
          summary: The disk of node {{ $labels.instance }} of {{ $labels.region }} takes more than a second for each sync.
          description: Find what else uses the disk, or replace the disk.

      - alert: RedoubtStoreDamaged
        expr: redoubt:node and on (job, instance) redoubt_store_damaged == 1
        labels:
          severity: critical
        annotations:
          problems: store_damaged
          runbook: docs/nodes.md#a-damaged-store
          summary: A table of the store of node {{ $labels.instance }} of {{ $labels.region }} is damaged.
          description: Check the disk. The node rebuilds itself if the other voters are a majority. A region of one node needs a restore.

      - alert: RedoubtStoreErrors
        expr: redoubt:node and on (job, instance) redoubt_store_background_errors > 0
        labels:
          severity: critical
        annotations:
          problems: store_errors
          runbook: docs/nodes.md#rebuild-a-node
          summary: The store of node {{ $labels.instance }} of {{ $labels.region }} has failed to write its tables.
          description: Repair or replace the disk, and restart the node. If it refuses to start, its message says how to rebuild it.

      # ---- Certificates ----

      - alert: RedoubtCertificateExpiring
        expr: (redoubt_certificate_expiry_timestamp_seconds - time() < 14 * 86400 >= 2 * 86400) * on (job, instance) group_left (region) redoubt:node
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: certificate_expiring
          runbook: docs/reference/keys.md#replace-certificates
          summary: The {{ $labels.certificate }} certificate of node {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          description: Replace its files. The node loads them without a restart.

      - alert: RedoubtCertificateAlmostExpired
        expr: (redoubt_certificate_expiry_timestamp_seconds - time() < 2 * 86400) * on (job, instance) group_left (region) redoubt:node
        for: 5m
        labels:
          severity: critical
        annotations:
          problems: certificate_expiring certificate_expired
          runbook: docs/reference/keys.md#replace-certificates
          summary: The {{ $labels.certificate }} certificate of node {{ $labels.instance }} expires within two days, or has expired.
          description: Replace its files now, because clients and other nodes refuse an expired certificate. The node loads them without a restart.

      - alert: RedoubtCertificateRefused
        expr: (redoubt_certificate_refused == 1) * on (job, instance) group_left (region) redoubt:node
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: certificate_refused
          runbook: docs/reference/keys.md#replace-certificates
          summary: Node {{ $labels.instance }} has refused its new {{ $labels.certificate }} certificate, and still uses the old one.
          description: The log event server.certificate_kept gives the reason. Correct the files before the node restarts.

      - alert: RedoubtCertificateUnfit
        expr: (redoubt_api_certificate_unfit == 1) * on (job, instance) group_left (region) redoubt:node
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: certificate_unfit
          runbook: docs/endpoint.md#add-a-node
          summary: Clients would refuse the certificate of node {{ $labels.instance }}, so it gets no requests.
          description: Give it a certificate that clients accept. `redoubt status` says what is wrong with the present one.

      - alert: RedoubtPublicUrlFailing
        expr: |
          max by (job, region) (
            (redoubt_public_url_failing == 1 unless on (job, instance) redoubt_node_ready == 0) * on (job, instance) group_left (region) redoubt:node)
        for: 2m
        labels:
          severity: critical
        annotations:
          problems: public_url_failing
          runbook: docs/reference/endpoint.md#the-checks-of-the-url
          summary: Calls to the public URL fail in {{ $labels.region }}.
          description: Clients probably fail too. `redoubt status` says whether the name, the certificate or the route is at fault.

      - alert: RedoubtNodeUnreached
        expr: (redoubt_public_url_unreached == 1) * on (job, instance) group_left (region) redoubt:node
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: node_unreached
          runbook: docs/reference/endpoint.md#the-checks-of-the-url
          summary: The balancer never reaches node {{ $labels.instance }}.
          description: Clients could not turn to this node in an outage. List it in the balancer, at its present address.

      - alert: RedoubtRenewalFailing
        expr: (redoubt_certificate_renewal_failing == 1) * on (job, instance) group_left (region) redoubt:node
        for: 1h
        labels:
          severity: warning
        annotations:
          problems: renewal_failing
          runbook: docs/certificates.md#renewal
          summary: Node {{ $labels.instance }} cannot renew one of its certificates.
          description: The log event server.renewal_failed gives the reason. Some node must have the authority's key in [peer] ca_key.

      - alert: RedoubtAuthorityEnding
        expr: |
          min by (job, region) (
            (redoubt_certificate_expiry_timestamp_seconds{certificate="authority"} - time() < 365 * 86400 >= 14 * 86400)
            * on (job, instance) group_left (region) redoubt:node
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: authority_ending
          runbook: docs/stolen.md#replace-only-the-authority
          summary: The certificate authority of {{ $labels.region }} ends in {{ $value | humanizeDuration }}, and so do all its certificates.
          description: Replace the authority as `redoubt status` says, and give its new certificate to the clients.

      - alert: RedoubtRekeyUnfinished
        expr: max by (job, region) (redoubt_rekey_unfinished * on (job, instance) group_left (region) redoubt:node) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          problems: rekey_unfinished certificate_files_stale
          runbook: docs/stolen.md#shut-it-out
          summary: The replacement of the authority in {{ $labels.region }} has not been finished, or a node's configured files are still from the former authority.
          description: Run `redoubt status` for the next step, and for the node on which to take it.

      - alert: RedoubtKeysExposed
        expr: |
          max by (job, region) (max_over_time(redoubt_exposed_items[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          problems: credentials_exposed access_keys_exposed machines_exposed root_key_exposed kms_keys_exposed secrets_exposed
          runbook: docs/stolen.md#follow-status
          summary: The thief of a node may still have keys or values of {{ $labels.region }}.
          description: Run `redoubt status` for the next step, and `redoubt rekey list` for the items.

      - alert: RedoubtSettingRefused
        expr: (redoubt_settings_refused == 1) * on (job, instance) group_left (region) redoubt:node
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: setting_refused
          runbook: docs/settings.md#what-status-reports
          summary: Node {{ $labels.instance }} cannot apply the new value of a setting, and uses the former one.
          description: Run `redoubt status` for the setting. The log event server.setting_refused gives the reason.

      - alert: RedoubtReloadRefused
        expr: (redoubt_reload_refused == 1) * on (job, instance) group_left (region) redoubt:node
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: reload_refused
          runbook: docs/configuration.md#reloading
          summary: Node {{ $labels.instance }} has refused its new configuration, and still uses the old settings and access keys.
          description: Run `redoubt config check` there, correct the errors, and reload. A restart would fail.

      # ---- Between regions: these metrics call the peer "region" ----

      # A deployment of one region cannot protect anything, and gets no alert.
      - alert: RedoubtDataAtRisk
        expr: |
          max by (job, region) (
            (max_over_time(redoubt_secrets_at_risk[1m]) + max_over_time(redoubt_kms_keys_at_risk[1m]))
            * on (job, instance) group_left (region) redoubt:node
          ) > 0
          and on (job) count by (job) (count by (job, region) (redoubt:node)) > 1
        for: 1h
        labels:
          severity: warning
        annotations:
          problems: loss_of_secrets loss_of_keys
          runbook: docs/failover-groups.md#protect-an-account
          summary: The loss of {{ $labels.region }} would destroy secrets or KMS keys that no other region has.
          description: Run `redoubt protect` in that region. `redoubt secret list --at-risk` lists the secrets.

      - alert: RedoubtPeerUnreachable
        expr: |
          max by (job, region, peer) (
            label_replace(max_over_time(redoubt_replication_outage[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) == 1
        for: 5m
        labels:
          severity: warning
          site: "{{ $labels.peer }}"
        annotations:
          problems: peer_unreachable
          runbook: docs/troubleshooting.md#replication
          summary: Region {{ $labels.region }} cannot replicate to {{ $labels.peer }}.
          description: Run `redoubt region status` in {{ $labels.region }} for the last error. Changes wait, and arrive when the peer is back.

      - alert: RedoubtReplicationPaused
        expr: |
          max by (job, region, peer) (
            label_replace(max_over_time(redoubt_replication_paused[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          problems: replication_paused
          runbook: docs/regions.md#pause-replication
          summary: Replication from {{ $labels.region }} to {{ $labels.peer }} is paused.
          description: Run `redoubt region resume {{ $labels.peer }}` in {{ $labels.region }}.

      - alert: RedoubtReplicationLag
        expr: |
          max by (job, region, peer) (
            label_replace(max_over_time(redoubt_replication_lag_seconds[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) > 5 * 60
        for: 5m
        labels:
          severity: critical
          site: "{{ $labels.peer }}"
        annotations:
          problems: replication_lag
          runbook: docs/troubleshooting.md#replication
          summary: Replicas in {{ $labels.peer }} are {{ $value | humanizeDuration }} behind {{ $labels.region }}.
          description: Run `redoubt region status` in {{ $labels.region }} to see whether the peer is unreachable, paused or catching up.

      - alert: RedoubtReplicationFailed
        expr: |
          max by (job, region, peer) (
            label_replace(max_over_time(redoubt_replication_failed_links[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: replication_failed
          runbook: docs/troubleshooting.md#replication
          summary: Replication from {{ $labels.region }} to {{ $labels.peer }} has failed for {{ $value }} of its secrets.
          description: Run `redoubt replication status` in {{ $labels.region }} for each secret's reason. They stay failed until somebody acts.

      - alert: RedoubtReplicationWithoutPeer
        expr: |
          max by (job, region) (max_over_time(redoubt_replication_entries_without_peer[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problems: replication_without_peer
          runbook: docs/troubleshooting.md#replication
          summary: Region {{ $labels.region }} cannot replicate {{ $value }} of its secrets, because their target region is not a peer.
          description: Run `redoubt replication status` for the secrets. Add the region, or remove it from their replication and run `redoubt region remove REGION --force`.

      - alert: RedoubtReplicasUnconfirmed
        expr: |
          max by (job, region, peer) (
            label_replace(max_over_time(redoubt_replication_unconfirmed[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 30m
        labels:
          severity: warning
          site: "{{ $labels.peer }}"
        annotations:
          problems: replicas_unconfirmed
          runbook: docs/regions.md#compare-two-regions
          summary: Region {{ $labels.region }} has not verified its replicas in {{ $labels.peer }} since a restart or a restore.
          description: Run `redoubt region diff {{ $labels.region }} {{ $labels.peer }}` for the differences or the error. No replica there is InSync until then.

      - alert: RedoubtReplicasDiffer
        expr: |
          max by (job, region, peer) (
            label_replace(max_over_time(redoubt_comparison_open[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: replicas_differ
          runbook: docs/reference/regions.md#differences-between-regions
          summary: Region {{ $labels.peer }} differs from {{ $labels.region }} in {{ $value }} of its replicas.
          description: Run `redoubt region diff {{ $labels.region }} {{ $labels.peer }}`, and decide which side is right. The next comparison ends this alert.

      - alert: RedoubtPromotedElsewhere
        expr: |
          max by (job, region) (max_over_time(redoubt_secrets_promoted_elsewhere[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          problems: promoted_elsewhere
          runbook: docs/promotion.md#the-region-comes-back
          summary: Region {{ $labels.region }} still takes writes for {{ $value }} of its secrets that another region has promoted.
          description: Keep clients away from these secrets, and run `redoubt region rejoin` in {{ $labels.region }} to decide what becomes of them.

      - alert: RedoubtDuplicatePrimaries
        expr: |
          max by (job, region, peer) (
            label_replace(max_over_time(redoubt_secrets_duplicate_primaries[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: duplicate_primaries
          runbook: docs/promotion.md#the-region-comes-back
          summary: Of the secrets that {{ $labels.region }} has promoted, {{ $value }} can be written in {{ $labels.peer }} too.
          description: The log event primaries.duplicate names them. Delete one of the two, or run `redoubt region return {{ $labels.peer }} --overwrite NAMES` to make it a replica.

      - alert: RedoubtSecretsLocked
        expr: |
          max by (job, region) (max_over_time(redoubt_secrets_locked[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: secrets_locked
          runbook: docs/access.md#policies-that-lock-everybody-out
          summary: In {{ $labels.region }}, a resource policy lets nobody read {{ $value }} of the secrets.
          description: Run `redoubt resource-policy lockouts` for the secrets and the reasons.

      - alert: RedoubtKeysLocked
        expr: |
          max by (job, region) (max_over_time(redoubt_keys_locked[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: keys_locked
          runbook: docs/access.md#policies-that-lock-everybody-out
          summary: In {{ $labels.region }}, a key policy lets nobody decrypt with {{ $value }} of the KMS keys.
          description: Run `redoubt resource-policy lockouts` for the keys and the reasons.

      - alert: RedoubtAccountCopiesFailed
        expr: |
          max by (job, region) (max_over_time(redoubt_account_copies_failed[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: copies_failed
          runbook: docs/reference/access.md#a-secret-that-two-accounts-have
          summary: In {{ $labels.region }}, copying to another account has failed for {{ $value }} of the secrets.
          description: Run `redoubt replication status` for each secret's reason. The copies keep their old values.

      # A leader that has never reached the home reports no age.
      - alert: RedoubtIdentitiesStale
        expr: |
          max by (job, region) (redoubt:node and on (job, instance) max_over_time(redoubt_identity_home[1m]) == 0)
          unless max by (job, region) (redoubt:node and on (job, instance) redoubt_identity_copy_age_seconds <= 5 * 60)
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: identities_stale
          runbook: docs/disasters.md#the-home-of-the-identities-is-lost
          summary: Region {{ $labels.region }} gets no changes of users, keys and policies from their home region.
          description: Access keys that were revoked since then still work here. The leader's log gives the reason. If the home is lost, `redoubt status` has the steps.

      - alert: RedoubtIdentitiesUnwritable
        expr: max by (job, region) (redoubt:node and on (job, instance) redoubt_identity_writable == 0)
        for: 2m
        labels:
          severity: critical
        annotations:
          problems: identities_unwritable
          runbook: docs/disasters.md#the-home-of-the-identities-is-lost
          summary: Users, keys and policies cannot be changed through region {{ $labels.region }}.
          description: Their home does not answer, or has no majority. Access keys can still be deactivated. redoubt status says how to go on.

      - alert: RedoubtIdentityChangesLost
        expr: max by (job, region) (redoubt:node and on (job, instance) redoubt_identity_lost_changes > 0)
        labels:
          severity: critical
        annotations:
          problems: identity_changes_lost
          runbook: docs/regions.md#move-the-home
          summary: A move of the home has undone changes of users, keys or policies that region {{ $labels.region }} had.
          description: A withdrawn right may work again. Run redoubt region lost-identities in that region.

      - alert: RedoubtKeyExchangeFailing
        expr: |
          max by (job, region, peer) (
            label_replace(max_over_time(redoubt_key_exchange_failing_seconds[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 5m
        labels:
          severity: warning
          site: "{{ $labels.peer }}"
        annotations:
          problems: key_exchange_failing
          runbook: docs/reference/keys.md#multi-region-keys
          summary: Region {{ $labels.region }} cannot exchange multi-Region KMS keys with {{ $labels.peer }}.
          description: Rotations and new replica keys may be waiting. The event keys.exchange in the leader's log names a key and the reason.

      - alert: RedoubtCloudRegionStale
        expr: |
          time() - max by (job, region, peer) (
            label_replace(max_over_time(redoubt_cloud_last_seen_timestamp_seconds[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) > 30 * 60
        for: 10m
        labels:
          severity: warning
        annotations:
          problems: cloud_stale
          runbook: docs/moving.md#a-region-that-is-aws-secrets-manager
          summary: Region {{ $labels.region }} gets no changes from AWS Secrets Manager in {{ $labels.peer }}.
          description: Run `redoubt region status` in {{ $labels.region }} for the last error. Check the credentials and the daily budget of calls.

      - alert: RedoubtCloudSecretsUnreadable
        expr: |
          max by (job, region, peer) (
            label_replace(max_over_time(redoubt_cloud_unreadable_secrets[1m]), "peer", "$1", "region", "(.*)")
            * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: cloud_unreadable
          runbook: docs/reference/moving.md#secrets-that-aws-refuses
          summary: Region {{ $labels.region }} cannot read {{ $value }} secrets of AWS Secrets Manager in {{ $labels.peer }}.
          description: Their replicas are missing, out of date or unchecked. Run `redoubt region status` in {{ $labels.region }} for their names and the reasons.

      # ---- Failover groups ----

      - alert: RedoubtGroupWithoutPrimary
        expr: |
          max by (job, region, group) (
            max_over_time(redoubt_failover_group_without_primary[1m]) * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          problems: group_no_primary
          runbook: docs/troubleshooting.md#failover-groups
          summary: Region {{ $labels.region }} knows no writable primary of the failover group {{ $labels.group }}.
          description: Run `redoubt status` for the cause. It also has the commands for a primary that is lost.

      - alert: RedoubtGroupWithoutMajority
        expr: |
          max by (job, region, group) (
            max_over_time(redoubt_failover_group_without_majority[1m]) * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          problems: group_no_majority
          runbook: docs/failover-groups.md#when-there-is-no-majority
          summary: The primary of the failover group {{ $labels.group }} in {{ $labels.region }} has no majority, and acknowledges no writes.
          description: Bring the other members back. `redoubt status` names them, and says how to go on without them.

      # A group of two never has a member to spare, so the rule also requires a member that is missing.
      - alert: RedoubtGroupMajorityAtRisk
        expr: |
          max by (job, region, group) (
            (
              max_over_time(redoubt_failover_group_spare_members[1m]) == 0
              and max_over_time(redoubt_failover_group_without_majority[1m]) == 0
              and max_over_time(redoubt_failover_group_absent_members[1m]) + max_over_time(redoubt_failover_group_recovering_members[1m]) > 0
            ) * on (job, instance) group_left (region) redoubt:node
          ) == 0
        for: 10m
        labels:
          severity: critical
        annotations:
          problems: group_member_silent group_member_refusing group_member_recovering witness_down
          runbook: docs/production.md#when-a-site-is-lost
          summary: The failover group {{ $labels.group }} of {{ $labels.region }} stops taking writes if it loses another member.
          description: Run `redoubt status` to see which members are missing. Bring them back or replace them.

      - alert: RedoubtGroupFailedOver
        expr: |
          sum by (job, region) (
            increase(redoubt_failover_group_takeovers_total{cause="automatic"}[15m]) * on (job, instance) group_left (region) redoubt:node
          ) > 0
        labels:
          severity: warning
        annotations:
          problems: group_failed_over
          runbook: docs/production.md#when-a-site-is-lost
          summary: Region {{ $labels.region }} has taken over a failover group in an automatic failover.
          description: Run `redoubt status` to see the group, and find out what happened to its former primary. The primary does not move back by itself.

      - alert: RedoubtGroupPrimariesDisagree
        expr: |
          max by (job, region, group) (
            (redoubt_failover_group_primary == 1 and on (job, group) sum by (job, group) (redoubt_failover_group_primary) > 1)
            * on (job, instance) group_left (region) redoubt:node
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          problems: group_primaries_disagree
          runbook: docs/troubleshooting.md#failover-groups
          summary: Region {{ $labels.region }} and another region both take writes for the failover group {{ $labels.group }}.
          description: Keep clients away from the region with the lower redoubt_failover_group_epoch, and repair its connection. Its writes become conflicts.

      - alert: RedoubtGroupMemberAbsent
        expr: |
          max by (job, region, group) (
            max_over_time(redoubt_failover_group_absent_members[1m]) * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: group_member_silent group_member_refusing
          runbook: docs/troubleshooting.md#failover-groups
          summary: The failover group {{ $labels.group }} cannot send changes from {{ $labels.region }} to {{ $value }} of its members.
          description: Run `redoubt status` to see which members are silent, or why they refuse.

      - alert: RedoubtGroupMemberJoining
        expr: |
          max by (job, region, group) (
            max_over_time(redoubt_failover_group_joining_members[1m]) * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          problems: group_member_joining
          runbook: docs/troubleshooting.md#failover-groups
          summary: In the failover group {{ $labels.group }}, {{ $value }} of the members have no complete copy and cannot take over.
          description: Run `redoubt replication status` in {{ $labels.region }} for the secrets that are missing.

      - alert: RedoubtGroupMemberRecovering
        expr: |
          max by (job, region, group) (
            max_over_time(redoubt_failover_group_recovering_members[1m]) * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: group_member_recovering
          runbook: docs/failover-groups.md#when-there-is-no-majority
          summary: In the failover group {{ $labels.group }}, {{ $value }} of the members have restarted and do not count for a majority yet.
          description: Run `redoubt status` to see the members. A member counts again when every other member has answered it and it has caught up.

      - alert: RedoubtGroupLag
        expr: |
          max by (job, region, group) (
            max_over_time(redoubt_failover_group_lag_seconds[1m]) * on (job, instance) group_left (region) redoubt:node
          ) > 5 * 60
        for: 5m
        labels:
          severity: critical
        annotations:
          problems: group_lag
          runbook: docs/troubleshooting.md#failover-groups
          summary: A member of the failover group {{ $labels.group }} is {{ $value | humanizeDuration }} behind {{ $labels.region }}.
          description: Run `redoubt status` to see the member. A failover to that member could lose these changes.

      - alert: RedoubtGroupSecretsFailed
        expr: |
          max by (job, region, group) (
            max_over_time(redoubt_failover_group_failed_secrets[1m]) * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: group_secrets_failed
          runbook: docs/troubleshooting.md#failover-groups
          summary: Members of the failover group {{ $labels.group }} cannot store {{ $value }} of its secrets.
          description: Run `redoubt replication status` in {{ $labels.region }} for each secret's reason.

      - alert: RedoubtGroupConflicts
        expr: |
          max by (job, region, group) (
            max_over_time(redoubt_failover_group_conflicts[1m]) * on (job, instance) group_left (region) redoubt:node
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: group_conflicts
          runbook: docs/failover-groups.md#when-a-region-comes-back
          summary: Region {{ $labels.region }} has kept {{ $value }} changes of the failover group {{ $labels.group }} that a failover has lost.
          description: Run `redoubt failover-group conflicts {{ $labels.group }}` in {{ $labels.region }}, and restore or discard each conflict.

      # ---- The audit trail ----

      - alert: RedoubtAuditSinkFailing
        expr: (rate(redoubt_audit_sink_failures_total[2m]) > 0) * on (job, instance) group_left (region) redoubt:node
        for: 5m
        labels:
          severity: warning
        annotations:
          problems: audit_sink_failing
          runbook: docs/audit.md#sinks
          summary: Node {{ $labels.instance }} of {{ $labels.region }} cannot write to its {{ $labels.sink }} audit sink.
          description: The log event audit.sink_failed gives the reason. Repair the sink before its queue of 32 MiB is full.

      - alert: RedoubtAuditRecordsLost
        expr: (increase(redoubt_audit_sink_missed_records_total[15m]) > 0) * on (job, instance) group_left (region) redoubt:node
        labels:
          severity: critical
        annotations:
          problems: audit_records_lost
          runbook: docs/audit.md#sinks
          summary: The {{ $labels.sink }} audit sink of node {{ $labels.instance }} of {{ $labels.region }} misses records for good.
          description: Repair the sink. The record AuditSinkRecovered then names the missing ones; save them from the node's other sinks.

      - alert: RedoubtAuditRefusingRequests
        expr: redoubt:node and on (job, instance) increase(redoubt_audit_unrecorded_requests_total[5m]) > 0
        labels:
          severity: critical
        annotations:
          problems: audit_refusing
          runbook: docs/audit.md#sinks
          summary: Node {{ $labels.instance }} of {{ $labels.region }} refuses requests because no audit sink takes their records.
          description: The log event audit.sink_failed gives the reason. The node serves again as soon as one sink works.

      # ---- Rotation ----

      - alert: RedoubtRotationsOverdue
        expr: max by (job, region) (max_over_time(redoubt_rotations_overdue[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problems: rotations_overdue
          runbook: docs/rotation.md#when-something-is-wrong
          summary: Rotation is overdue for {{ $value }} of the secrets in {{ $labels.region }}.
          description: Run `redoubt rotation status --failing` for each secret's reason. The secrets keep their present values.

      # Four attempts or more; increase() gives no whole numbers.
      - alert: RedoubtRotationsFailing
        expr: |
          sum by (job, region) (
            increase(redoubt_rotation_events_total{event="RotationFailed"}[30m]) * on (job, instance) group_left (region) redoubt:node
          ) > 3.5
        labels:
          severity: warning
        annotations:
          problems: rotations_failing
          runbook: docs/rotation.md#when-something-is-wrong
          summary: In {{ $labels.region }}, {{ $value | printf "%.0f" }} attempts to rotate a secret have failed in 30 minutes.
          description: Run `redoubt rotation status --failing` for each secret's reason. The secrets keep their present values.

      - alert: RedoubtRotationsStuck
        expr: |
          max by (job, region) (max_over_time(redoubt_rotations_failing[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          problems: rotations_failing
          runbook: docs/rotation.md#when-something-is-wrong
          summary: In {{ $labels.region }}, the rotation of {{ $value }} of the secrets has failed and not succeeded since.
          description: Run `redoubt rotation status --failing` for each secret's reason. After five attempts the next one waits for the next rotation window.

      # ---- Backups: a region with a target must show that they are good, because a leader that cannot reach it may report nothing ----

      - alert: RedoubtBackupLogBehind
        expr: |
          max by (job, region) (redoubt:node and on (job, instance) redoubt_backup_interval_seconds)
          unless max by (job, region) (redoubt:node and on (job, instance) redoubt_backup_log_lag_seconds <= 1 * 60)
        for: 10m
        labels:
          severity: critical
        annotations:
          problems: backup_failing
          runbook: docs/backup.md#watch-them
          summary: New writes in {{ $labels.region }} do not reach the backup target.
          description: Run `redoubt backup status` for the error. The region catches up by itself when the target works again.

      # If the leader fails too, the target is the cause.
      - alert: RedoubtBackupTargetUnusable
        expr: |
          (redoubt_backup_target_unusable == 1) * on (job, instance) group_left (region) redoubt:node
          unless on (job, region) (redoubt_backup_failing == 1) * on (job, instance) group_left (region) redoubt:node
        for: 30m
        labels:
          severity: warning
        annotations:
          problems: backup_target_unusable
          runbook: docs/backup.md#prepare-the-target
          summary: Node {{ $labels.instance }} cannot write to the backup target, so backups would stop if it became the leader.
          description: The log event backup.target_unusable gives the reason.

      - alert: RedoubtBackupFailing
        expr: |
          max by (job, region) (max_over_time(redoubt_backup_failing[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          problems: backup_failing
          runbook: docs/backup.md#watch-them
          summary: Backups of {{ $labels.region }} fail.
          description: Run `redoubt backup status` for the error.

      - alert: RedoubtBackupDamaged
        expr: |
          max by (job, region) (max_over_time(redoubt_backup_damaged[1m]) * on (job, instance) group_left (region) redoubt:node) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          problems: backup_damaged
          runbook: docs/reference/backup.md#missing-and-damaged-objects
          summary: Objects in the backup target of {{ $labels.region }} were found missing or damaged.
          description: The server replaces what its newest backup needs. Find the cause, and run `redoubt backup list` to see what can be restored.

      - alert: RedoubtBackupOverdue
        expr: |
          max by (job, region) (redoubt:node and on (job, instance) redoubt_backup_interval_seconds)
          unless max by (job, region) (
            redoubt:node and on (job, instance) time() - redoubt_backup_last_success_timestamp_seconds <= 2 * redoubt_backup_interval_seconds
          )
        for: 1h
        labels:
          severity: warning
        annotations:
          problems: backup_overdue
          runbook: docs/backup.md#watch-them
          summary: Region {{ $labels.region }} knows of no backup within twice its backup interval.
          description: Run `redoubt backup status` for the error. Repair the target, then run `redoubt backup create`.

      - alert: RedoubtBackupUnproven
        expr: |
          max by (job, region) (redoubt:node and on (job, instance) redoubt_backup_verify_interval_seconds > 0)
          unless max by (job, region) (
            redoubt:node and on (job, instance) time() - redoubt_backup_last_proof_timestamp_seconds <= 2 * redoubt_backup_verify_interval_seconds
          )
        for: 1h
        labels:
          severity: warning
        annotations:
          problems: backup_unproven
          runbook: docs/backup.md#watch-them
          summary: Region {{ $labels.region }} has not proven within twice its verify interval that a backup can be restored.
          description: Run `redoubt backup status` for the error, and `redoubt backup verify` to try it now.
