# An example for Alertmanager. Copy its inhibit_rules into your configuration, so that one failure sends one notification.
# Alerts that say that clients fail in the remaining regions are never inhibited: RedoubtGroupWithoutPrimary, RedoubtGroupWithoutMajority,
# RedoubtIdentitiesUnwritable and RedoubtRequestsFailing.
route:
  receiver: operators
  group_by: [job, alertname]

receivers:
  - name: operators

inhibit_rules:
  # A lost region explains the alerts about its nodes, and about the work that it no longer does.
  - source_matchers: ['alertname = RedoubtRegionDown']
    target_matchers: ['alertname =~ "Redoubt(NodeDown|NodeNotReady|QuorumAtRisk|BackupLogBehind|BackupOverdue|BackupUnproven|IdentitiesStale)"']
    equal: [job, region]

  # It also explains why other regions cannot send to it. The label "site" names the lost region in both alerts.
  - source_matchers: ['alertname = RedoubtRegionDown']
    target_matchers: ['alertname =~ "Redoubt(PeerUnreachable|ReplicationLag|ReplicasUnconfirmed|KeyExchangeFailing)"']
    equal: [job, site]

  # The metrics of a failover group do not name the member, so any lost region of the deployment inhibits these alerts.
  - source_matchers: ['alertname = RedoubtRegionDown']
    target_matchers: ['alertname =~ "RedoubtGroup(MemberAbsent|Lag|MajorityAtRisk)"']
    equal: [job]

  # A broken link explains the work that waits for it.
  - source_matchers: ['alertname = RedoubtPeerUnreachable']
    target_matchers: ['alertname =~ "Redoubt(ReplicasUnconfirmed|KeyExchangeFailing)"']
    equal: [job, region, peer]
