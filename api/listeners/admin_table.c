/* The requests that administrators can send, to a node's socket or signed. */
#include "api/admin/admin_effects.h"
#include "api/admin/admin_operation.h"
#include "api/admin/admin_request.h"
#include "api/admin/backup_endpoint.h"
#include "api/admin/compare_endpoints.h"
#include "api/admin/console_endpoint.h"
#include "api/admin/dev_endpoint.h"
#include "api/admin/emergency_endpoint.h"
#include "api/admin/events_endpoint.h"
#include "api/admin/explain_endpoint.h"
#include "api/admin/failover_endpoint.h"
#include "api/admin/group_endpoint.h"
#include "api/admin/identity_endpoint.h"
#include "api/admin/identity_regions.h"
#include "api/admin/invitation_endpoint.h"
#include "api/admin/join_endpoint.h"
#include "api/admin/key_endpoint.h"
#include "api/admin/overview_endpoint.h"
#include "api/admin/overwrite_guard.h"
#include "api/admin/overwritten_endpoint.h"
#include "api/admin/promotion_notices.h"
#include "api/admin/region_endpoint.h"
#include "api/admin/region_wire.h"
#include "api/admin/replication_endpoint.h"
#include "api/admin/resource_policy_endpoint.h"
#include "api/admin/rotation_endpoint.h"
#include "api/admin/secret_restore_endpoint.h"
#include "api/admin/witnesses.h"
#include "api/status/key_report.h"
#include "api/status/replication_report.h"
#include "replication/compare_report.h"

#include <string.h>
#include <strings.h>

/* The resources of signed requests. */
#define REGION admin_about_region
#define NODE   admin_about_node

const struct admin_row admin_rows[] = {
    {"GET", OVERVIEW_PATH, true, false, NULL, overview_read, NULL, false,
     ADMIN_LOOKS("ReadStatus", REGION, ASKS(ASK_HOW), overview_json,
                 "Show the state of all regions and nodes, and the problems with a fix for each. "
                 "`how` `here` answers at once, for this region alone")},
    {"GET", OVERVIEW_REGION_PATH, false, false, NULL, overview_region_read, NULL, false, NULL},
    {"GET", OVERVIEW_NODE_PATH, false, false, NULL, overview_node_read, NULL, false, NULL},
    {"GET", "/v1/status", true, false, NULL, group_status_read, NULL, false,
     ADMIN_LOOKS("ReadNode", REGION, ASK_NOTHING, admin_status_json,
                 "Show the state of the node that answers")},
    {"GET", "/v1/members", true, false, NULL, group_members_read, NULL, false,
     ADMIN_LOOKS("ListNodes", REGION, ASK_NOTHING, admin_status_json,
                 "List the nodes of the region")},
    {"POST", "/v1/members/promote", true, true, group_promote_run, NULL, "PromoteNode", false,
     ADMIN_CHANGES("PromoteNode", NODE, ASKS(ASK_NODE), admin_done_json, "Let a node vote")},
    {"POST", "/v1/members/remove", true, true, group_remove_run, NULL, "RemoveNode", false,
     ADMIN_CHANGES("RemoveNode", NODE, ASKS(ASK_NODE), admin_done_json,
                   "Remove a node from the region")},
    {"POST", "/v1/members/transfer", true, false, group_transfer_run, NULL, "TransferLeadership",
     false,
     ADMIN_CHANGES("TransferLeadership", NODE, ASKS(ASK_NODE_IF), admin_done_json,
                   "Let another node lead: the one in `id`, or any")},
    {"POST", "/v1/level/raise", true, false, group_raise_run, NULL, "RaiseLevel", false,
     ADMIN_CHANGES("RaiseLevel", REGION, ASK_NOTHING, admin_done_json,
                   "Turn on the new features of this release. Earlier releases cannot run in the "
                   "region afterwards")},
    {"POST", "/v1/tokens", true, false, group_token_run, NULL, "CreateJoinToken", false,
     ADMIN_CHANGES("CreateJoinToken", REGION, ASKS(ASK_LIFETIME), admin_token_json,
                   "Create a token with which a new node can join the region", EQUALS_ROOT)},

    {"GET", KEY_STATUS_PATH, true, false, NULL, key_status_read, NULL, false,
     ADMIN_LOOKS("ReadRootKeys", REGION, ASK_NOTHING, key_status_json,
                 "List the root keys of the node, and count what each of them seals")},
    {"POST", "/v1/key/unseal", true, false, NULL, key_unseal_read, "UnsealNode", false, NULL},
    {"POST", "/v1/key/seal", true, false, NULL, key_seal_read, "SealNode", false,
     ADMIN_CHANGES("SealNode", REGION, ASK_NOTHING, key_status_json,
                   "Make the node forget its root key until somebody unseals it")},
    {"POST", "/v1/key/rotate", true, false, key_rotate_run, NULL, "RotateRootKey", false,
     ADMIN_CHANGES("RotateRootKey", REGION, ASKS(ASK_FORCE), key_status_json,
                   "Switch the region to the next root key. Every node must have it already")},

    {"GET", BACKUP_STATUS_PATH, true, false, NULL, backup_status_read, NULL, false,
     ADMIN_LOOKS(
         "ReadBackupStatus", REGION, ASK_NOTHING, backup_status_json,
         "Show the last backup, the last proof, and how far the log in the target is behind")},
    {"POST", BACKUP_CREATE_PATH, true, false, backup_create_run, backup_create_look, "CreateBackup",
     false,
     ADMIN_CHANGES("CreateBackup", REGION, ASK_NOTHING, backup_begun_json,
                   "Start a backup to the region's target")},
    {"POST", BACKUP_JOB_PATH, true, false, NULL, backup_job_read, NULL, false,
     ADMIN_LOOKS("ReadBackup", REGION, ASKS(ASK_BACKUP, ASK_NODE), backup_job_json,
                 "Show the progress or the result of a backup that CreateBackup started")},
    {"POST", SECRET_RESTORE_PATH, true, false, secret_restore_run, NULL, "RestoreBackupSecrets",
     false, NULL},
    {"POST", SECRET_IMPORT_PATH, true, false, secret_restore_run, NULL, "ImportSecrets", false,
     NULL},

    {"POST", CONSOLE_LINK_PATH, true, false, NULL, console_link_read, "CreateConsoleLink", false,
     ADMIN_CHANGES("CreateConsoleLink", REGION, ASK_NOTHING, console_link_json,
                   "Create a link that signs the caller in to the console once")},
    {"POST", CONSOLE_SESSION_PATH, false, false, NULL, console_session_read, "ConsoleLogin", true,
     NULL},

    {"POST", DEV_FAULT_PATH, true, false, NULL, dev_fault_read, "InjectFault", false,
     ADMIN_CHANGES("InjectFault", REGION, ASKS(ASK_HOW), dev_answer_json,
                   "Cause a fault in regions that `redoubt dev` runs. `how` takes the words that "
                   "follow `redoubt fault` ([faults.md](faults.md))")},
    {"POST", EXPLAIN_PATH, true, false, NULL, explain_read, NULL, false,
     ADMIN_READS(
         "ExplainAccess", REGION, ASKS(ASK_WHETHER), explanation_json,
         "Decide whether a user or role may do something, and list the statements that apply")},
    {"POST", EVENTS_PATH, true, false, NULL, events_read, NULL, false,
     ADMIN_LOOKS("LookupEvents", REGION, ASKS(ASK_TERMS, ASK_SECRET_IF, ASK_AFTER),
                 events_page_json,
                 "Search the region's audit trail, the newest record first. `error` `any` finds "
                 "every refused request. `missing` names each node whose records are left out")},

    {"POST", "/v1/replication/regions", true, false, replication_regions_run, NULL, NULL, false,
     ADMIN_READS("ReadReplication", REGION, ASKS(ASK_REGION_IF), replication_json,
                 "Show for each other region how many changes wait for it, and why")},
    {"POST", "/v1/replication/links", true, false, replication_links_run, NULL, NULL, false,
     ADMIN_READS(
         "ListReplicas", REGION, ASKS(ASK_REGION_IF, ASK_SECRET_IF, ASK_ACCOUNT), replication_json,
         "Show the same, and the replicas of one secret or all replicas that are not InSync")},
    {"POST", ROTATION_STATUS_PATH, true, false, NULL, rotation_status_read, NULL, false,
     ADMIN_READS("ListRotations", REGION, ASKS(ASK_SECRET_IF, ASK_ACCOUNT, ASK_AFTER, ASK_HOW),
                 rotation_page_json,
                 "List the secrets with rotation by their next date. `how` `failing` lists only "
                 "failed, late and paused rotations")},
    {"POST", ROTATION_RUN_PATH, true, false, rotation_run_run, NULL, "RotateSecret", false,
     ADMIN_CHANGES("RunRotation", REGION, ASKS(ASK_SECRET, ASK_ACCOUNT), admin_rotation_json,
                   "Rotate a secret now", EFFECTS(ON_NAMED("RotateSecret", "secret")))},

    {"GET", "/v1/regions", true, false, NULL, region_list_answer, NULL, false,
     ADMIN_LOOKS("ListRegions", REGION, ASK_NOTHING, region_rows_json, "List the other regions")},
    {"POST", "/v1/regions/add", true, false, region_add_run, region_add_check, "AddRegion", false,
     ADMIN_CHANGES("AddRegion", REGION, ASKS(ASK_REGION, ASK_ADDRESSES), admin_done_json,
                   "Always refused with AccessDeniedException. To add a peer or change its "
                   "addresses, run `redoubt region add` on a node")},
    {"POST", REGION_INTRODUCE_PATH, false, false, region_introduce_run, NULL, "IntroduceRegion",
     false, NULL},
    {"POST", "/v1/regions/pause", true, false, region_pause_run, NULL, "PauseRegion", false,
     ADMIN_CHANGES("PauseRegion", REGION, ASKS(ASK_REGION), admin_done_json,
                   "Send nothing to a region until ResumeRegion")},
    {"POST", "/v1/regions/resume", true, false, region_resume_run, NULL, "ResumeRegion", false,
     ADMIN_CHANGES("ResumeRegion", REGION, ASKS(ASK_REGION), admin_done_json,
                   "Send changes to a paused region again")},
    {"POST", "/v1/regions/ties", true, false, region_ties_run, NULL, NULL, false,
     ADMIN_READS("ReadRegionTies", REGION, ASKS(ASK_REGION, ASK_AFTER), region_ties_json,
                 "Count the replicas that RemoveRegion would cut off, a page at a time")},
    {"POST", "/v1/regions/remove", true, false, region_remove_run, NULL, "RemoveRegion", false,
     ADMIN_CHANGES("RemoveRegion", REGION, ASKS(ASK_REGION, ASK_AFTER), region_ties_json,
                   "Remove a region from the peers, a page at a time. Replicas there become Failed",
                   EFFECTS(ON_ANY("RemoveRegionsFromReplication")))},
    {"POST", "/v1/regions/compare", true, false, compare_run, NULL, "CompareReplicas", false,
     ADMIN_CHANGES("CompareReplicas", REGION, ASKS(ASK_REGION, ASK_AFTER, ASK_HOW),
                   compare_page_json,
                   "Compare the replicas in another region with their primaries here, a page at a "
                   "time. `how` `heal` sends different ones again",
                   EFFECTS(ON_ANY_IF("ReplicateSecretToRegions", COMPARE_HEAL),
                           ON_ANY_IF("RemoveRegionsFromReplication", COMPARE_ORPHANS)))},
    {"POST", "/v1/regions/compared", true, false, NULL, compared_check, NULL, false,
     ADMIN_READS(
         "CompareReplicasHere", REGION, ASKS(ASK_REGION, ASK_AFTER, ASK_HOW), compare_page_json,
         "Compare the replicas here with their primaries in another region, a page at a time")},

    {"POST", "/v1/lost/list", true, false, failover_list_run, NULL, NULL, false,
     ADMIN_READS("ListLostSecrets", REGION, ASKS(ASK_REGION, ASK_AFTER), failover_page_json,
                 "List the replicas here whose primary is in a lost region")},
    {"POST", "/v1/lost/promote", true, false, failover_promote_run, NULL, "PromoteLostSecrets",
     false,
     ADMIN_CHANGES("PromoteRegion", REGION, ASKS(ASK_REGION, ASK_AFTER, ASK_FORCE),
                   failover_page_json,
                   "Make the replicas of a lost region standalone secrets, a page at a time",
                   EFFECTS(ON_ANY("StopReplicationToReplica")))},
    {"POST", "/v1/stale/list", true, false, stale_list_run, NULL, NULL, false,
     ADMIN_READS("ListStaleSecrets", REGION, ASKS(ASK_AFTER), failover_page_json,
                 "List the secrets here that another region has promoted")},
    {"POST", "/v1/stale/changes", true, false, NULL, stale_changes_check, NULL, false,
     ADMIN_READS("ListLostChanges", REGION, ASKS(ASK_AFTER), failover_page_json,
                 "List the replicas elsewhere that have changes which are missing here")},
    {"POST", "/v1/stale/keep", true, false, stale_keep_run, NULL, "KeepStaleSecrets", false,
     ADMIN_CHANGES("KeepStaleSecrets", REGION, ASKS(ASK_SECRETS), failover_page_json,
                   "Keep the secrets here beside the promoted ones")},
    {"POST", "/v1/stale/delete", true, false, stale_delete_run, NULL, "DeleteStaleSecrets", false,
     ADMIN_CHANGES("DeleteStaleSecrets", REGION, ASKS(ASK_SECRETS), failover_page_json,
                   "Schedule the secrets here for deletion",
                   EFFECTS(ON_NAMED("DeleteSecret", "secrets")))},
    {"POST", "/v1/stale/send", true, false, stale_send_run, NULL, "OverwriteLostChanges", false,
     ADMIN_CHANGES("OverwriteLostChanges", REGION, ASKS(ASK_REGION, ASK_SECRETS, ASK_FORCE),
                   failover_page_json, "Replace changes that are missing here by the state here",
                   EFFECTS(ON_NAMED("ReplicateSecretToRegions", "secrets")))},
    {"POST", "/v1/stale/heard", true, false, NULL, notices_heard_read, NULL, false,
     ADMIN_READS("ReadPromotionNotices", REGION, ASKS(ASK_REGION_IF), notices_state_json,
                 "Show whether other regions have reported the secrets that they promoted")},
    {"POST", NOTICES_PATH, false, false, NULL, notices_left_read, NULL, false, NULL},
    {"POST", WITNESS_PATH, false, false, NULL, witness_read, NULL, false, NULL},
    {"POST", "/v1/return/list", true, false, return_list_run, NULL, NULL, false,
     ADMIN_READS("ListPromotedSecrets", REGION, ASKS(ASK_REGION, ASK_AFTER), failover_page_json,
                 "List the secrets that were promoted here from another region")},
    {"POST", "/v1/return/send", true, false, return_send_run, NULL, "ReturnSecrets", false,
     ADMIN_CHANGES("ReturnSecrets", REGION, ASKS(ASK_REGION, ASK_SECRETS, ASK_FORCE),
                   failover_page_json,
                   "Replicate promoted secrets to their former region, and replace what is there. "
                   "`force` does so even if that region cannot keep what is replaced",
                   EFFECTS(ON_NAMED("ReplicateSecretToRegions", "secrets")))},
    {"POST", OVERWRITE_CHECK_PATH, false, false, NULL, overwrite_check_read, NULL, false, NULL},
    {"POST", OVERWRITTEN_LIST_PATH, true, false, overwritten_list_run, NULL, NULL, false,
     ADMIN_READS("ListOverwrittenSecrets", REGION, ASKS(ASK_ACCOUNT, ASK_SECRET_IF, ASK_AFTER),
                 overwritten_page_json,
                 "List the secrets that a return or a forced replication has overwritten here")},
    {"POST", OVERWRITTEN_RESTORE_PATH, true, true, overwritten_restore_run, NULL,
     "RestoreOverwrittenSecret", false, NULL},
    {"POST", OVERWRITTEN_DISCARD_PATH, true, true, overwritten_discard_run, NULL,
     "DiscardOverwrittenSecret", false, NULL},

    {"POST", LOCKOUT_LIST_PATH, true, false, lockout_list_run, NULL, NULL, false,
     ADMIN_READS("ListLockedSecrets", REGION, ASKS(ASK_ACCOUNT, ASK_AFTER), lockout_page_json,
                 "List the secrets whose resource policy denies an action to everybody. A page can "
                 "be empty and have a `next`")},
    {"POST", POLICY_REMOVE_PATH, true, false, policy_remove_run, NULL, "RemoveResourcePolicy", true,
     NULL},

    {"POST", IDENTITY_APPLY_PATH, true, false, identity_apply_run, identity_apply_check,
     "ApplyIdentities", true,
     ADMIN_CHANGES("ApplyIdentities", REGION, ASKS(ASK_DOCUMENT, ASK_HOW), admin_changes_json,
                   "Create and change accounts, users, roles and policies until they match a "
                   "document ([access.md](access.md))",
                   EQUALS_ROOT)},
    {"POST", "/v1/identities/export", true, false, identity_export_run, NULL, NULL, false,
     ADMIN_READS("ExportIdentities", REGION, ASKS(ASK_ACCOUNT, ASK_SECRET_IF, ASK_AFTER),
                 admin_document_json,
                 "Print accounts, users, roles and policies as such a document, a page at a time")},
    {"POST", IDENTITY_CALL_PATH, true, false, identity_call_run, identity_call_check,
     "ChangeIdentities", true,
     ADMIN_CHANGES(
         "ChangeIdentities", REGION, ASKS(ASK_HOW, ASK_ACCOUNT, ASK_DOCUMENT), admin_anything_json,
         "Call an operation of IAM as the root of any account. `how` is its name", EQUALS_ROOT)},
    {"POST", IDENTITY_SESSIONS_PATH, true, false, identity_end_sessions_run, identity_change_check,
     "EndSessions", false,
     ADMIN_CHANGES("EndSessions", REGION, ASK_NOTHING, admin_done_json,
                   "End all temporary credentials, in every region")},
    {"POST", IDENTITY_SECRETS_PATH, false, false, NULL, identity_secrets_check, NULL, false, NULL},

    {"POST", EMERGENCY_KEY_PATH, true, false, NULL, emergency_key_look, "CreateEmergencyKey", true,
     NULL},

    {"POST", INVITATION_CREATE_PATH, true, false, NULL, invitation_create_look, "CreateInvitation",
     true, NULL},
    {"POST", INVITATION_LIST_PATH, true, false, NULL, invitation_list_look, NULL, false, NULL},
    {"POST", INVITATION_REVOKE_PATH, true, false, NULL, invitation_revoke_look, "RevokeInvitation",
     false, NULL},

    {"POST", JOIN_PATH, false, false, join_run, join_check, "JoinNode", false, NULL},
    {"POST", REJOIN_PATH, false, true, rejoin_run, NULL, "RejoinNode", false, NULL},
};
const size_t admin_rows_len = ARRAY_LEN(admin_rows);

/* --- for signed requests --- */

const struct admin_row *admin_row_of(const struct op *op) {
    for (size_t i = 0; i < admin_rows_len; i++) {
        if (admin_rows[i].op == op) {
            return &admin_rows[i];
        }
    }
    return NULL;
}

static const struct op *find(const char *name) {
    for (size_t i = 0; i < admin_rows_len; i++) {
        const struct op *op = admin_rows[i].op;
        if (op != NULL && strcmp(op->name, name) == 0) {
            return op;
        }
    }
    return NULL;
}

static const struct op *of_action(const char *action) {
    for (size_t i = 0; i < admin_rows_len; i++) {
        const struct op *op = admin_rows[i].op;
        if (op != NULL && strcasecmp(op->iam_action, action) == 0) {
            return op;
        }
    }
    return NULL;
}

const struct administration admin_signed = {.find = find,
                                            .of_action = of_action,
                                            .check_secrets = admin_effects_check,
                                            .begin = admin_begin_signed,
                                            .goes_home = identity_op_goes_home};
