#include "api/status/backup_report.h"

#define SELF struct backup_job
static const struct json_member job_members[] = {
    {"id", MEMBER_ID, NEEDED(id)},
    {"target", MEMBER_TEXT, AT(target)},
    {"begun_ms", MEMBER_POSITIVE, AT(begun_ms)},
    {"took_ms", MEMBER_COUNT, AT(took_ms)},
    {"rows", MEMBER_COUNT, AT(rows)},
    {"done", MEMBER_BOOL, AT(is_done)},
    {"error", MEMBER_TEXT, AT(error)},
    {"backup", MEMBER_TEXT, AT(taken.name)},
    {"made_ms", MEMBER_POSITIVE, AT(taken.made_ms)},
    {"index", MEMBER_POSITIVE, AT(taken.index)},
    {"full", MEMBER_FLAG, AT(taken.is_full)},
    {"secrets", MEMBER_COUNT, AT(taken.secrets)},
    {"sent_rows", MEMBER_COUNT, AT(taken.sent_rows)},
    {"sent_bytes", MEMBER_COUNT, AT(taken.sent_bytes)},
};
const struct json_struct backup_job_json = JSON_STRUCT(job_members);
#undef SELF

#define SELF struct backup_status
static const struct json_member status_members[] = {
    {"target", MEMBER_TEXT, AT(target)},
    {"leads", MEMBER_BOOL, AT(leads)},
    {"log_sent", MEMBER_COUNT, AT(sent)},
    {"log_entries", MEMBER_COUNT, AT(entries)},
    {"log_lag_ms", MEMBER_KNOWN, AT(lag_ms)},
    {"log_error", MEMBER_TEXT, AT(log_error)},
    {"recovery_error", MEMBER_TEXT, AT(recovery_error)},
    {"backups", MEMBER_COUNT, AT(backups)},
    {"newest", MEMBER_TEXT, AT(newest)},
    {"newest_ms", MEMBER_POSITIVE, AT(newest_ms)},
    {"oldest_ms", MEMBER_POSITIVE, AT(oldest_ms)},
    {"error", MEMBER_TEXT, AT(error)},
    {"checked_ms", MEMBER_POSITIVE, AT(checked_ms)},
    {"unread_objects", MEMBER_POSITIVE, AT(unread)},
    {"locked_backups", MEMBER_POSITIVE, AT(locked)},
    {"complete_since_ms", MEMBER_POSITIVE, AT(complete_ms)},
    {"check_error", MEMBER_TEXT, AT(check_error)},
    {"faults", MEMBER_POSITIVE, AT(faults)},
    {"fault", MEMBER_TEXT, AT(fault)},
    {"fault_found_ms", MEMBER_POSITIVE, AT(fault_ms)},
    {"unrepaired", MEMBER_FLAG, AT(is_unrepaired)},
    {"damaged", MEMBER_FLAG, AT(is_damaged)},
    {"proving", MEMBER_FLAG, AT(is_proving)},
    {"proven", MEMBER_TEXT, AT(proven)},
    {"proven_ms", MEMBER_POSITIVE, AT(proven_ms)},
    {"proof_error", MEMBER_TEXT, AT(proof_error)},
    {"running", MEMBER_STRUCT, AT(running), .of = &backup_job_json},
};
const struct json_struct backup_status_json = JSON_STRUCT(status_members);
#undef SELF

#define SELF struct backup_begun
static const struct json_member begun_members[] = {
    {"backup", MEMBER_ID, NEEDED(backup)},
    {"node", MEMBER_ID, NEEDED(node)},
};
const struct json_struct backup_begun_json = JSON_STRUCT(begun_members);
#undef SELF

#define SELF struct backup_brief
static const struct json_member brief_members[] = {
    {"leads", MEMBER_FLAG, AT(is_there)},
    {"log_lag_ms", MEMBER_KNOWN, AT(lag_ms)},
    {"newest_ms", MEMBER_POSITIVE, AT(newest_ms)},
    {"proven_ms", MEMBER_POSITIVE, AT(proven_ms)},
    {"failing", MEMBER_BOOL, AT(is_failing)},
    {"unchecked", MEMBER_FLAG, AT(is_unchecked)},
    {"damaged", MEMBER_FLAG, AT(is_damaged)},
    {"unrepaired", MEMBER_FLAG, AT(is_unrepaired)},
    {"faults", MEMBER_POSITIVE, AT(faults)},
    {"locked_backups", MEMBER_POSITIVE, AT(locked)},
    {"recovery_key_failing", MEMBER_FLAG, AT(lacks_only_recovery_key)},
};
const struct json_struct backup_brief_json = JSON_STRUCT(brief_members);

void backup_brief_read(struct backup_manager *manager, struct backup_brief *ret) {
    struct backup_status status = {.leads = false};

    if (manager != NULL) {
        backup_manager_status(manager, &status);
    }
    *ret = (struct backup_brief){.is_there = status.leads};
    if (status.leads) {
        ret->lag_ms = status.lag_ms;
        ret->newest_ms = status.newest_ms;
        ret->proven_ms = status.proven_ms;
        ret->is_failing = status.error[0] != '\0' || status.log_error[0] != '\0' ||
                          status.proof_error[0] != '\0' || status.check_error[0] != '\0';
        ret->lacks_only_recovery_key = !ret->is_failing && status.recovery_error[0] != '\0';
        ret->is_failing |= ret->lacks_only_recovery_key;
        ret->is_unchecked = status.checked_ms == 0;
        ret->is_damaged = status.is_damaged;
        ret->is_unrepaired = status.is_unrepaired;
        ret->faults = status.faults;
        ret->locked = status.locked;
    }
}
