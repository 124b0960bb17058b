#include "api/status/overview.h"

#include "cluster/raft/transport/member.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SELF struct settings_report
static const struct json_member settings_members[] = {
    {"refused", MEMBER_TEXT, AT(refused)},
    {"overridden", MEMBER_TEXT, AT(overridden)},
    {"digests", MEMBER_TEXT, AT(digests)},
    {"api_hosts", MEMBER_TEXT, AT(hosts)},
    {"audit_copy", MEMBER_BOOL, AT(has_audit_copy)},
    {"renewal_failing", MEMBER_FLAG, AT(is_renewal_failing)},
};
static const struct json_struct settings_json = JSON_STRUCT(settings_members);
#undef SELF

#define SELF struct public_report
static const struct json_member endpoint_members[] = {
    {"reported", MEMBER_FLAG, AT(is_there)},
    {"public_urls", MEMBER_TEXT, AT(urls)},
    {"for_region", MEMBER_FLAG, AT(is_for_region)},
    {"stored_authorities", MEMBER_TEXT, AT(stored_ids)},
    {"authority", MEMBER_TEXT, AT(authority)},
    {"refusal", MEMBER_TEXT, AT(refusal)},
    {"tls", MEMBER_FLAG, AT(has_tls)},
    {"own_certificate", MEMBER_FLAG, AT(is_own)},
    {"behind_proxy", MEMBER_FLAG, AT(is_behind_proxy)},
    {"balancer", MEMBER_FLAG, AT(has_balancer)},
    {"needs_client_certificate", MEMBER_FLAG, AT(needs_client_certificate)},
    {"probed", MEMBER_FLAG, AT(probe.is_known)},
    {"failing_url", MEMBER_TEXT, AT(probe.failing_url)},
    {"error", MEMBER_TEXT, AT(probe.error)},
    {"unreached", MEMBER_FLAG, AT(probe.is_unreached)},
};
static const struct json_struct endpoint_json = JSON_STRUCT(endpoint_members);
#undef SELF

#define SELF struct overview_node_checks
static const struct json_member node_checks_members[] = {
    {"reported", MEMBER_FLAG, AT(is_there)},
    {"not_ready", MEMBER_TEXT, AT(not_ready)},
    {"disk_reserve", MEMBER_COUNT, AT(disk_reserve)},
    {"disk_lacks_inodes", MEMBER_FLAG, AT(lacks_inodes)},
    {"disk_free_inodes", MEMBER_POSITIVE, AT(free_inodes)},
    {"disk_emergency_bytes", MEMBER_COUNT, AT(emergency_bytes)},
    {"disk_emergency_target", MEMBER_COUNT, AT(emergency_target)},
    {"store_errors", MEMBER_COUNT, AT(store_errors)},
    {"stuck", MEMBER_FLAG, AT(is_stuck)},
    {"store_damaged", MEMBER_FLAG, AT(is_damaged)},
    {"store_unchecked", MEMBER_FLAG, AT(is_store_unchecked)},
    {"store_check_failed", MEMBER_FLAG, AT(has_store_check_failed)},
    {"disk_slow", MEMBER_FLAG, AT(is_disk_slow)},
    {"clock_wrong", MEMBER_FLAG, AT(has_wrong_clock)},
    {"clock_ahead_ms", MEMBER_POSITIVE, AT(clock_ahead_ms)},
    {"clock_behind_ms", MEMBER_POSITIVE, AT(clock_behind_ms)},
    {"refused_certificates", MEMBER_TEXT, AT(refused_certificates)},
    {"reload_refused", MEMBER_BOOL, AT(is_reload_refused)},
    {"failing_audit_sinks", MEMBER_TEXT, AT(failing_sinks)},
    {"requests_1m", MEMBER_COUNT, AT(requests)},
    {"unserved_1m", MEMBER_COUNT, AT(unserved)},
    {"unrecorded_5m", MEMBER_COUNT, AT(unrecorded)},
    {"audit_records_missed_15m", MEMBER_COUNT, AT(records_missed)},
    {"leader_changes_15m", MEMBER_COUNT, AT(leader_changes)},
    {"settings", MEMBER_STRUCT, AT(settings), HAS(settings.is_there), .of = &settings_json},
    {"backup_target_unusable", MEMBER_FLAG, AT(is_backup_target_unusable)},
    {"authority_ends", MEMBER_POSITIVE, AT(authority_ends_s)},
    {"state", MEMBER_TEXT, AT(state)},
    {"awaited_regions", MEMBER_TEXT, AT(awaited_regions)},
    {"newcomer", MEMBER_FLAG, AT(is_newcomer)},
    {"copy_address", MEMBER_TEXT, AT(copy_address)},
    {"generation", MEMBER_POSITIVE, AT(generation)},
    {"ca_key", MEMBER_FLAG, AT(has_ca_key)},
    {"rekey", MEMBER_STRUCT, AT(rekey), .of = &rekey_progress_json},
    {"credentials_exposed", MEMBER_FLAG, AT(has_exposed_credentials)},
    {"endpoint", MEMBER_STRUCT, AT(endpoint), HAS(endpoint.is_there), .of = &endpoint_json},
};
static const struct json_struct node_checks_json = JSON_STRUCT(node_checks_members);
#undef SELF

#define SELF struct overview_node
static const struct json_member node_members[] = {
    {"id", MEMBER_ID, NEEDED(id)},
    {"address", MEMBER_TEXT, AT(address)},
    {"host", MEMBER_TEXT, AT(host)},
    {"url", MEMBER_TEXT, AT(url)},
    {"answers", MEMBER_BOOL, AT(answers)},
    {"voter", MEMBER_BOOL, AT(is_voter)},
    {"leader", MEMBER_BOOL, AT(is_leader)},
    {"sealed", MEMBER_BOOL, AT(is_sealed)},
    {"disk_full", MEMBER_BOOL, AT(is_disk_full)},
    {"outdated", MEMBER_BOOL, AT(is_outdated)},
    {"twin", MEMBER_BOOL, AT(has_twin)},
    {"installing", MEMBER_BOOL, AT(is_installing)},
    {"level_max", MEMBER_COUNT, AT(level_max)},
    {"version", MEMBER_TEXT, AT(version)},
    {"disk_free", MEMBER_KNOWN, AT(disk_free)},
    {"disk_size", MEMBER_KNOWN, AT(disk_size)},
    {"certificate", MEMBER_TEXT, AT(certificate)},
    {"certificate_ends", MEMBER_POSITIVE, AT(ends_s)},
    {"checks", MEMBER_STRUCT, AT(checks), .of = &node_checks_json},
};
const struct json_struct overview_node_json = JSON_STRUCT(node_members);
#undef SELF

#define SELF struct overview_peer
static const struct json_member peer_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"differences", MEMBER_KNOWN, AT(differences)},
    {"duplicate_primaries", MEMBER_COUNT, AT(duplicates)},
    {"kept_primaries", MEMBER_COUNT, AT(kept)},
    {"duplicates_unchecked", MEMBER_TEXT, AT(duplicates_unchecked)},
    {"no_replicas", MEMBER_FLAG, AT(has_no_replicas)},
    {"aws", MEMBER_FLAG, AT(is_cloud)},
    {"aws_seen_ms", MEMBER_KNOWN, AT(cloud_seen_ms)},
    {"aws_delay_ms", MEMBER_POSITIVE, AT(cloud_delay_ms)},
};
static const struct json_struct peer_json = JSON_STRUCT(peer_members);
#undef SELF

#define SELF struct overview_key_failure
static const struct json_member key_failure_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"failing_ms", MEMBER_COUNT, AT(failing_ms)},
};
static const struct json_struct key_failure_json = JSON_STRUCT(key_failure_members);
#undef SELF

#define SELF struct overview_checks
static const struct json_member checks_members[] = {
    {"reported", MEMBER_FLAG, AT(is_there)},
    {"counted_ms", MEMBER_POSITIVE, AT(counted_ms)},
    {"promoted_elsewhere", MEMBER_COUNT, AT(promoted_elsewhere)},
    {"rotations_failing", MEMBER_COUNT, AT(rotations_failing)},
    {"copies_failed", MEMBER_COUNT, AT(copies_failed)},
    {"secrets_without_replica", MEMBER_COUNT, AT(unreplicated)},
    {"at_risk", MEMBER_STRUCT, AT(risks), HAS(risks.is_there), .of = &region_risks_json},
    {"secrets_locked", MEMBER_POSITIVE, AT(locked)},
    {"secrets_partly_locked", MEMBER_POSITIVE, AT(partly_locked)},
    {"keys_locked", MEMBER_POSITIVE, AT(keys_locked)},
    {"keys_partly_locked", MEMBER_POSITIVE, AT(keys_partly_locked)},
    {"secrets_with_differing_keys", MEMBER_POSITIVE, AT(keys_differ)},
    {"secrets_outside_their_group", MEMBER_POSITIVE, AT(ungrouped)},
    {"rotations_misdated", MEMBER_POSITIVE, AT(misdated)},
    {"secrets_with_unguarded_versions", MEMBER_POSITIVE, AT(unguarded)},
    {"unguarded_group", MEMBER_TEXT, AT(unguarded_group)},
    {"callers_affected_by_failover", MEMBER_POSITIVE, AT(affected.n)},
    {"affected_callers", MEMBER_TEXT, AT(affected.names)},
    {"affecting_group", MEMBER_TEXT, AT(affected.group)},
    {"affecting_whole_account", MEMBER_FLAG, AT(affected.has_whole_account)},
    {"machines_outdated", MEMBER_POSITIVE, AT(lagging_machines)},
    {"exposed", MEMBER_STRUCT, AT(exposure), .of = &exposure_report_json},
    {"locked_names", MEMBER_TEXT, AT(locked_names)},
    {"overdue_known", MEMBER_BOOL, AT(is_overdue_known)},
    {"compares", MEMBER_BOOL, AT(compares)},
    {"copies_identities", MEMBER_BOOL, AT(copies_identities)},
    {"identity_age_ms", MEMBER_KNOWN, AT(identity_age_ms)},
    {"missing_home", MEMBER_TEXT, AT(missing_home)},
    {"identity_group", MEMBER_STRUCT, AT(identities.group), HAS(identities.is_grouped),
     .of = &group_summary_json},
    {"lost_identity_changes", MEMBER_POSITIVE, AT(identities.lost_changes)},
    {"lost_withdrawals", MEMBER_POSITIVE, AT(identities.lost_withdrawals)},
    {"backup_target", MEMBER_BOOL, AT(has_backup_target)},
    {"backups_known", MEMBER_BOOL, AT(is_backup_known)},
    {"first_backup_ms", MEMBER_POSITIVE, AT(first_backup_ms)},
    {"backup_interval_ms", MEMBER_POSITIVE, AT(backup_interval_ms)},
    {"verify_interval_ms", MEMBER_POSITIVE, AT(verify_interval_ms)},
    {"peers", MEMBER_LIST, AT(peers), COUNT(n_peers), .of = &peer_json},
    {"key_exchange_failures", MEMBER_LIST, AT(key_failures), COUNT(n_key_failures),
     .of = &key_failure_json},
};
static const struct json_struct checks_json = JSON_STRUCT(checks_members);
#undef SELF

#define SELF struct overview_probe
static const struct json_member probe_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"age_ms", MEMBER_KNOWN, AT(age_ms)},
    {"round_trip_ms", MEMBER_KNOWN, AT(round_trip_ms)},
    {"failures", MEMBER_COUNT, AT(failures)},
    {"refused", MEMBER_FLAG, AT(is_refused)},
    {"error", MEMBER_TEXT, AT(error)},
    {"arrived_ms", MEMBER_KNOWN, AT(arrived_ms)},
    {"arrived_retry", MEMBER_FLAG, AT(is_arrival_retry)},
    {"at_risk", MEMBER_STRUCT, AT(risks), HAS(risks.is_there), .of = &region_risks_json},
};
static const struct json_struct probe_json = JSON_STRUCT(probe_members);
#undef SELF

#define SELF struct overview_node_samples
static const struct json_member samples_members[] = {
    {"probes", MEMBER_ITEMS, AT(probes), COUNT(n_probes), .max = LIMIT_PEERS, .of = &probe_json},
    {"history", MEMBER_STRUCT, AT(history), .of = &history_node_json},
};
const struct json_struct overview_node_samples_json = JSON_STRUCT(samples_members);
#undef SELF

#define SELF struct overview_link
static const struct json_member link_members[] = {
    {"from", MEMBER_TEXT, NEEDED(from)},
    {"to", MEMBER_TEXT, NEEDED(to)},
    {"state", MEMBER_TEXT, NEEDED(state)},
    {"evidence", MEMBER_TEXT, AT(evidence)},
    {"age_ms", MEMBER_KNOWN, AT(age_ms)},
    {"round_trip_ms", MEMBER_KNOWN, AT(round_trip_ms)},
    {"unanswered", MEMBER_FLAG, AT(is_unanswered)},
    {"error", MEMBER_TEXT, AT(error)},
};
static const struct json_struct link_json = JSON_STRUCT(link_members);
#undef SELF

#define SELF struct overview_region
static const struct json_member region_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"witness", MEMBER_FLAG, AT(is_witness)},
    {"answers", MEMBER_BOOL, AT(answers)},
    {"why", MEMBER_TEXT, AT(why)},
    {"reached_by", MEMBER_TEXT, AT(reached_by)},
    {"running", MEMBER_FLAG, AT(is_running)},
    {"leader", MEMBER_ID, AT(leader)},
    {"level", MEMBER_COUNT, AT(level)},
    {"nodes", MEMBER_LIST, AT(nodes), COUNT(n_nodes), .of = &overview_node_json},
    {"replication", MEMBER_ITEMS, AT(others), COUNT(n_others), .max = REPLICATION_REGIONS,
     .of = &replication_region_json},
    {"failover_groups", MEMBER_ITEMS, AT(groups), COUNT(n_groups), .max = GROUP_SUMMARIES,
     .of = &group_summary_json},
    {"backup", MEMBER_STRUCT, AT(backup), HAS(backup.is_there), .of = &backup_brief_json},
    {"rotations_overdue", MEMBER_COUNT, AT(overdue)},
    {"checks", MEMBER_STRUCT, AT(checks), .of = &checks_json},
    {"probes", MEMBER_ITEMS, AT(probes), COUNT(n_probes), .max = LIMIT_PEERS, .of = &probe_json},
    {"history", MEMBER_STRUCT, AT(history), .of = &history_json},
};
const struct json_struct overview_region_json = JSON_STRUCT(region_members);
#undef SELF

#define SELF struct overview_problem
static const struct json_member problem_members[] = {
    {"urgent", MEMBER_BOOL, AT(is_urgent)},
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"node", MEMBER_ID, AT(node)},
    {"what", MEMBER_TEXT, NEEDED(what)},
    {"fix", MEMBER_TEXT, AT(fix)},
    {"kind", MEMBER_TEXT, AT(kind)},
    {"cure", MEMBER_STRUCT, AT(cure), .of = &cure_json},
};
static const struct json_struct problem_json = JSON_STRUCT(problem_members);
#undef SELF

#define SELF struct overview_summary
static const struct json_member summary_members[] = {
    {"happened", MEMBER_TEXT, AT(happened)},
    {"clients", MEMBER_TEXT, AT(clients)},
    {"next", MEMBER_TEXT, AT(next)},
    {"contained", MEMBER_BOOL, AT(is_contained)},
};
static const struct json_struct summary_json = JSON_STRUCT(summary_members);
#undef SELF

#define SELF struct overview
static const struct json_member overview_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"now_ms", MEMBER_COUNT, AT(now_ms)},
    {"clock_offset_ms", MEMBER_POSITIVE, AT(clock_offset_ms)},
    {"dev", MEMBER_FLAG, AT(is_dev)},
    {"regions", MEMBER_ITEMS, AT(regions), COUNT(n_regions), .max = OVERVIEW_REGIONS,
     .of = &overview_region_json},
    {"relayed_regions", MEMBER_ITEMS, AT(relayed), COUNT(n_relayed), .max = OVERVIEW_REGIONS,
     .of = &overview_region_json},
    {"links", MEMBER_ITEMS, AT(links), COUNT(n_links), .max = OVERVIEW_LINKS, .of = &link_json},
    {"problems", MEMBER_ITEMS, AT(problems), COUNT(n_problems), .max = OVERVIEW_PROBLEMS,
     .of = &problem_json},
    {"problems_omitted", MEMBER_POSITIVE, AT(n_omitted)},
    {"notices", MEMBER_ITEMS, AT(notices), COUNT(n_notices), HAS(has_notices),
     .max = OVERVIEW_PROBLEMS, .of = &problem_json},
    {"losses", MEMBER_ITEMS, AT(losses), COUNT(n_losses), HAS(has_losses), .max = OVERVIEW_PROBLEMS,
     .of = &problem_json},
    {"summary", MEMBER_STRUCT, AT(summary), .of = &summary_json},
};
const struct json_struct overview_json = JSON_STRUCT(overview_members);
#undef SELF

const char *overview_node_host(const struct overview_node *node, char out[LIMIT_ADDRESS + 1]) {
    struct member_address address;
    char port[6];
    const bool is_known = member_address_parse(node->address, &address) == OK &&
                          member_address_split(address.peer, out, port);

    return is_known ? out : "-";
}

const char *overview_node_name(const struct overview_node *node, char out[OVERVIEW_NODE_NAME]) {
    char text[LIMIT_ADDRESS + 1];
    const char *host = overview_node_host(node, text);

    (void)snprintf(out, OVERVIEW_NODE_NAME,
                   strcmp(host, "-") != 0 ? "%016" PRIx64 " (%s)" : "%016" PRIx64, node->id, host);
    return out;
}

void overview_node_samples_fini(struct overview_node_samples *samples) {
    free(samples->probes);
    history_fini(&samples->history);
}

void overview_region_fini(struct overview_region *region) {
    free(region->others);
    free(region->groups);
    free(region->probes);
    history_fini(&region->history);
}

static void free_findings(struct overview_problem *findings, size_t n) {
    for (size_t i = 0; findings != NULL && i < n; i++) {
        free(findings[i].cure.steps);
    }
    free(findings);
}

void overview_fini(struct overview *overview) {
    for (size_t i = 0; overview->regions != NULL && i < overview->n_regions; i++) {
        overview_region_fini(&overview->regions[i]);
    }
    for (size_t i = 0; overview->relayed != NULL && i < overview->n_relayed; i++) {
        overview_region_fini(&overview->relayed[i]);
    }
    free(overview->regions);
    free(overview->relayed);
    free(overview->links);
    free_findings(overview->problems, overview->n_problems);
    free_findings(overview->notices, overview->n_notices);
    free_findings(overview->losses, overview->n_losses);
}
