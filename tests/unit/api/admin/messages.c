/* Pins the JSON members of administrative requests and replies. For the reports it also tests that
 * written text is read back, that unknown members are ignored, and that wrong types are refused. */
#define KIT_TWINS 1
#include "tests/unit/state/commands/commands.h"
#include "tests/unit/support/peer_names.h"

#include "api/admin/admin.h"
#include "api/listeners/admin_listener.h"
#include "api/restore/restore_report.h"
#include "api/status/backup_report.h"
#include "api/status/key_report.h"
#include "api/status/node_report.h"
#include "api/status/replication_report.h"
#include "api/status/rotation_report.h"
#include "audit/secret_use.h"
#include "model/json_text.h"
#include "replication/compare_report.h"

#include <stdlib.h>
#include <string.h>

#define ROOM (4 * 1024 * 1024)

/* --- a struct in which everything is set --- */

static void fill(const struct json_struct *table, char *out);

static void fill_number(const struct json_member *member, void *at, uint64_t value) {
    if (member->size == sizeof(uint16_t)) {
        *(uint16_t *)at = (uint16_t)value;
    } else if (member->size == sizeof(uint32_t)) {
        *(uint32_t *)at = (uint32_t)value;
    } else {
        *(uint64_t *)at = value;
    }
}

static void fill_member(const struct json_member *member, char *out) {
    static const char text[] = "a\"\n\xc3\xbc";
    void *at = out + member->offset;

    switch (member->kind) {
    case MEMBER_TEXT:
        (void)snprintf(at, member->size, "%s", text);
        break;
    case MEMBER_LONG:
        *(const char **)at = text;
        break;
    case MEMBER_WORD:
        fill_number(member, at, 1);
        break;
    case MEMBER_STATIC:
        *(const char **)at = member->word(1);
        break;
    case MEMBER_HEX:
        memset(at, 0xa5, member->size);
        break;
    case MEMBER_ID:
        *(uint64_t *)at = UINT64_MAX - 1;
        break;
    case MEMBER_BOOL:
    case MEMBER_FLAG:
        *(bool *)at = true;
        break;
    case MEMBER_COUNT:
    case MEMBER_KNOWN:
    case MEMBER_POSITIVE:
        fill_number(member, at,
                    member->max != 0   ? (uint64_t)member->max
                    : member->size < 8 ? (1ULL << (8 * member->size)) - 1
                                       : INT64_MAX);
        break;
    case MEMBER_STRUCT:
        fill(member->of, at);
        break;
    case MEMBER_LIST:
        for (size_t i = 0; i < member->size / member->of->size; i++) {
            fill(member->of, (char *)at + i * member->of->size);
        }
        fill_number(&(struct json_member){.size = sizeof(size_t)}, out + member->count,
                    member->size / member->of->size);
        break;
    case MEMBER_ITEMS:
        *(void **)at = test_calloc(1, member->of->size);
        fill(member->of, *(void **)at);
        fill_number(&(struct json_member){.size = sizeof(size_t)}, out + member->count, 1);
        break;
    }
}

static void fill(const struct json_struct *table, char *out) {
    for (size_t i = 0; i < table->n; i++) {
        const struct json_member *member = &table->members[i];
        fill_member(member, out);
        if (member->has != 0) {
            *(bool *)(out + member->has) = true;
        }
    }
}

/* What was allocated for `value`, by fill or by a reader. */
static void release(const struct json_struct *table, char *value, bool is_read) {
    for (size_t i = 0; i < table->n; i++) {
        const struct json_member *member = &table->members[i];
        char *at = value + member->offset;
        if (member->kind == MEMBER_LONG && is_read) {
            wipe_free(*(void **)at);
        } else if (member->kind == MEMBER_ITEMS) {
            is_read ? free(*(void **)at) : test_free(*(void **)at);
        } else if (member->kind == MEMBER_LIST) {
            for (size_t k = 0; k < member->size / member->of->size; k++) {
                release(member->of, at + k * member->of->size, is_read);
            }
        }
    }
}

/* --- reading --- */

static enum errc read_json(const struct json_struct *table, const json_t *json, struct buf *again,
                           struct err *err) {
    char *text = json_dumps(json, 0);
    char *value = test_calloc(1, table->size);
    enum errc code = json_struct_read(table, (const uint8_t *)text, strlen(text), value, err);

    if (code == OK) {
        buf_reset(again);
        json_struct_write(again, table, value);
    }
    release(table, value, true);
    test_free(value);
    free(text);
    return code;
}

static json_t *another_value(enum json_kind kind) {
    switch (kind) {
    case MEMBER_COUNT:
    case MEMBER_KNOWN:
    case MEMBER_POSITIVE:
        return json_integer(-1);
    case MEMBER_TEXT:
    case MEMBER_LONG:
    case MEMBER_WORD:
    case MEMBER_STATIC:
    case MEMBER_HEX:
    case MEMBER_ID:
    case MEMBER_BOOL:
    case MEMBER_FLAG:
    case MEMBER_STRUCT:
    case MEMBER_LIST:
    case MEMBER_ITEMS:
        break;
    }
    return json_integer(7);
}

/* Left out, and with another value. */
static void test_member(const struct json_struct *table, const struct json_member *member,
                        json_t *json, struct buf *again) {
    const bool is_lenient = member->kind == MEMBER_FLAG || member->kind == MEMBER_STATIC;
    json_t *value = json_incref(json_object_get(json, member->name));
    struct err err = {.code = OK};

    assert_non_null(value);
    assert_int_equal(json_object_del(json, member->name), 0);
    assert_int_equal(read_json(table, json, again, &err), member->is_needed ? ERR_MALFORMED : OK);
    assert_int_equal(json_object_set_new(json, member->name, another_value(member->kind)), 0);
    assert_int_equal(read_json(table, json, again, &err), is_lenient ? OK : ERR_MALFORMED);
    if (!is_lenient) {
        assert_memory_equal(err.message, member->name, strlen(member->name));
    }
    assert_int_equal(json_object_set_new(json, member->name, json_null()), 0);
    assert_int_equal(read_json(table, json, again, &err), is_lenient ? OK : ERR_MALFORMED);
    assert_int_equal(json_object_set_new(json, member->name, value), 0);
}

static void test_table(const struct json_struct *table) {
    char *value = test_calloc(1, table->size);
    struct buf text, again;
    struct err err;
    json_t *json;

    if (table->members[0].name == NULL) {
        test_free(value);
        return;
    }
    buf_init(&text, ROOM);
    buf_init(&again, ROOM);
    fill(table, value);
    json_struct_write(&text, table, value);
    assert_false(text.failed);
    assert_int_equal(json_text_parse(text.data, text.len, &json, &err), OK);
    assert_int_equal(json_object_size(json), table->n);
    assert_int_equal(json_object_set_new(json, "of a later release", json_true()), 0);
    assert_int_equal(read_json(table, json, &again, &err), OK);
    assert_int_equal(again.len, text.len);
    assert_memory_equal(again.data, text.data, text.len);
    for (size_t i = 0; i < table->n; i++) {
        test_member(table, &table->members[i], json, &again);
        if (table->members[i].of != NULL) {
            test_table(table->members[i].of);
        }
    }
    json_decref(json);
    release(table, value, false);
    test_free(value);
    buf_fini(&text);
    buf_fini(&again);
}

static void test_all(void **state) {
    static const struct json_struct *const tables[] = {
        &backup_begun_json, &backup_job_json,    &backup_status_json, &admin_status_json,
        &compare_page_json, &failover_page_json, &key_status_json,    &replication_json,
        &restore_page_json, &rotation_page_json, &secret_use_json,
    };

    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        test_table(tables[i]);
    }
}

/* --- what programs find in answers --- */

/* All that may be left out is. */
static void clear(const struct json_struct *table, char *out) {
    for (size_t i = 0; i < table->n; i++) {
        const struct json_member *member = &table->members[i];
        void *at = out + member->offset;
        if (member->kind == MEMBER_KNOWN) {
            *(int64_t *)at = -1;
        } else if (member->kind == MEMBER_STATIC) {
            *(const char **)at = member->word(0);
        } else if (member->kind == MEMBER_LONG && member->is_needed) {
            *(const char **)at = "";
        } else if (member->kind == MEMBER_LIST) {
            clear(member->of, at);
            *(size_t *)(void *)(out + member->count) = 1;
        }
    }
}

/* Every value gives way to its type (string, number, boolean), every list to its first item. */
static json_t *types_of(const json_t *json) {
    json_t *types;
    const char *name;
    json_t *value;

    if (json_is_array(json)) {
        assert_true(json_array_size(json) > 0);
        types = json_array();
        assert_int_equal(json_array_append_new(types, types_of(json_array_get(json, 0))), 0);
        return types;
    }
    if (!json_is_object(json)) {
        return json_string(json_is_string(json)    ? "s"
                           : json_is_integer(json) ? "n"
                           : json_is_boolean(json) ? "b"
                                                   : "?");
    }
    types = json_object();
    json_object_foreach((json_t *)(uintptr_t)json, name, value) {
        assert_int_equal(json_object_set_new(types, name, types_of(value)), 0);
    }
    return types;
}

/* `expected` in the order of names, without quotes. */
static void expect_types(const struct buf *text, const char *expected) {
    json_t *json, *types;
    char *all, *to;

    assert_int_equal(json_text_parse(text->data, text->len, &json, NULL), OK);
    types = types_of(json);
    all = to = json_dumps(types, JSON_COMPACT | JSON_SORT_KEYS);
    for (const char *at = all; *at != '\0'; at++) {
        if (*at != '"') {
            *to++ = *at;
        }
    }
    *to = '\0';
    assert_string_equal(all, expected);
    free(all);
    json_decref(types);
    json_decref(json);
}

/* Programs read them: members may come, none may go or change its type, and what was always there
 * (`least`, where every text is empty) still is. */
static void test_answers_keep_their_members(void **state) {
    static const struct {
        const struct json_struct *table;
        const char *whole, *least;
    } rows[] = {
        {&admin_status_json,
         "{age_ms:n,applied:n,commit:n,disk_free:n,disk_full:b,first:n,installing:b,last:n,leader:"
         "s,level:n,log_bytes:n,members:[{address:s,connected:b,disk_full:b,heard_ago_ms:n,id:s,"
         "installing:b,leader:b,level_max:n,live:b,match:n,outdated:b,sealed:b,self:b,twin:b,voter:"
         "b}],node:s,not_ready:s,outdated:b,queued_bytes:n,ready:b,region:s,role:s,sealed:b,"
         "snapshot:n,term:n,voter:b}",
         "{applied:n,commit:n,disk_full:b,first:n,installing:b,last:n,level:n,log_bytes:n,members:["
         "{address:s,connected:b,disk_full:b,id:s,installing:b,leader:b,level_max:n,live:b,match:n,"
         "outdated:b,sealed:b,self:b,twin:b,voter:b}],node:s,outdated:b,queued_bytes:n,ready:b,"
         "region:s,role:s,sealed:b,snapshot:n,term:n,voter:b}"},
        {&failover_page_json,
         "{answers:b,complete_ms:n,grouped:n,groups:s,heard_ms:n,is_aws:b,may_omit_regions:b,"
         "next:s,reached_by:s,secrets:[{account:s,changed_ms:n,is_given:b,is_kept:b,lost:s,"
         "missed:n,name:s,promoted_ms:n,reason:s,region:s,replicas:s,revision:n,revision_there:n,"
         "status:s,suffix:s}],unknown_witness:s,unknown_witnesses:n,"
         "unreadable:{count:n,secrets:[{name:s,reason:s}]},waiting:n}",
         "{answers:b,secrets:[{account:s}]}"},
        {&key_status_json, "{behind:n,closed:b,in_force:s,keys:n,lost:n,roots:[s],sealed:b,why:s}",
         "{behind:n,closed:b,keys:n,lost:n,roots:[s],sealed:b}"},
        {&replication_json,
         "{backup:{damaged:b,failing:b,faults:n,leads:b,locked_backups:n,log_lag_ms:n,newest_ms:n,"
         "proven_ms:n,recovery_key_failing:b,unchecked:b,unrepaired:b},"
         "copies:[{account:s,lag_ms:n,message:s,name:s,status:s,to_account:s,to_name:s}],"
         "copies_failed:n,copies_waiting:n,"
         "links:[{account:s,acknowledged:n,error:s,lag_ms:n,message:s,name:s,region:s,retry_ms:n,"
         "revision:n,status:s}],more:b,region:s,regions:[{calls_today:n,error:s,error_ms:n,failed:"
         "n,"
         "lag_ms:n,lost_changes:n,outage:s,outage_ms:n,paused:b,peer:b,region:s,removed:b,retry_ms:"
         "n,seen_ms:n,"
         "unconfirmed:b,unreadable:n,waiting:n}],unreadable:[{name:s,reason:s,region:s}]}",
         "{copies:[{name:s,status:s}],copies_failed:n,copies_waiting:n,"
         "links:[{acknowledged:n,name:s,revision:n,status:s}],more:b,region:s,regions:[{failed:n,"
         "paused:b,peer:b,region:s,waiting:n}],unreadable:[{name:s}]}"},
        {&rotation_page_json,
         "{next:s,past:[{began_ms:n,ended_ms:n,failures:n,outcome:s,reason:s,step:s,test:b,token:s}"
         "],"
         "region:s,secrets:[{account:s,due_ms:n,function:s,last_ms:n,left_pending:s,name:s,next_ms:"
         "n,promoted_in:s,run:{began_ms:n,ended_ms:n,failures:n,outcome:s,reason:s,step:s,test:b,"
         "token:s},"
         "runs_in:s,state:s}]}",
         "{past:[{failures:n,test:b,token:s}],secrets:[{name:s,state:s}]}"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char *value = test_calloc(1, rows[i].table->size);
        struct buf text;
        buf_init(&text, ROOM);
        fill(rows[i].table, value);
        json_struct_write(&text, rows[i].table, value);
        expect_types(&text, rows[i].whole);
        buf_reset(&text);
        memset(value, 0, rows[i].table->size);
        clear(rows[i].table, value);
        json_struct_write(&text, rows[i].table, value);
        expect_types(&text, rows[i].least);
        buf_fini(&text);
        test_free(value);
    }
}

static void test_a_comparison_keeps_its_members(void **state) {
    struct difference difference = {.place = {.account = "123456789012", .name = "a"}};
    struct compare_page page = {
        .from = "us-east-1", .to = "eu-west-1", .items = &difference, .n = 1};
    struct buf text;

    buf_init(&text, ROOM);
    page.is_done = true;
    compare_page_write(&text, &page);
    expect_types(&text, "{differences:[{account:s,from:s,kind:s,name:s,suffix:s,to:s}],from:s,"
                        "links:n,renewed:n,to:s}");
    buf_reset(&text);
    page.is_done = false;
    page.has_unsettled = true;
    page.next = difference.place;
    difference.revision = difference.replica_revision = 1;
    compare_page_write(&text, &page);
    expect_types(&text,
                 "{differences:[{account:s,from:s,kind:s,name:s,replica_revision:n,revision:n,"
                 "suffix:s,to:s}],failed:n,from:s,links:n,next:s,renewed:n,to:s,waiting:n}");
    buf_fini(&text);
}

/* --- Requests and replies that shapes describe --- */

/* Writes "{name:type,...}" with the types of expect_types. A required member ends with "!". */
static void describe(struct buf *out, const struct shape *shape) {
    buf_append_u8(out, '{');
    for (size_t i = 0; shape != NULL && i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];

        buf_printf(out, "%s%s:", i > 0 ? "," : "", field->wire);
        if (field->kind == FIELD_LIST || field->kind == FIELD_STRUCT) {
            buf_append_str(out, field->kind == FIELD_LIST ? "[" : "");
            describe(out, field->extra);
            buf_append_str(out, field->kind == FIELD_LIST ? "]" : "");
        } else {
            buf_append_str(out, field->kind == FIELD_STR    ? "s"
                                : field->kind == FIELD_INT  ? "n"
                                : field->kind == FIELD_BOOL ? "b"
                                : field->kind == FIELD_STRS ? "[s]"
                                                            : "?");
        }
        buf_append_str(out, (field->flags & F_REQ) != 0 ? "!" : "");
    }
    buf_append_u8(out, '}');
}

static void expect_shape(const struct op *op, const struct shape *shape, const char *expected) {
    struct buf text;

    buf_init(&text, ROOM);
    describe(&text, shape);
    buf_append_u8(&text, '\0');
    if (strcmp((const char *)text.data, expected) != 0) {
        fail_msg("%s: expected %s, got %s", op->name, expected, (const char *)text.data);
    }
    buf_fini(&text);
}

#define GROUP_OPTIONS                                                                              \
    "acks:s,automatic:b,preferred:[s],reads:s,takes_keys:b,owns_keys:b,fixed_regions:b,gathers:b"
#define GROUP_CHANGED                                                                              \
    "{group:s,primary:s,is_changed:b,secrets:n,is_partial:b,obstacle_count:n,obstacles:[{region:"  \
    "s,reason:s}],low_region:s," GROUP_OPTIONS                                                     \
    ",kept_names:[s],keeps_names:b,turned_off:[s],witnesses:[s]}"
#define GROUP_SUMMARY                                                                              \
    "name:s,account:s,prefix:s,primary:s,epoch:n,regions:s,kept_names:[s],keeps_names:b,is_"       \
    "leaving:"                                                                                     \
    "b," GROUP_OPTIONS ",trusts_restarts:b,witnesses:[s]"
#define GROUP_MOVED                                                                                \
    "{group:s,primary:s,former_primary:s,epoch:n,method:s,is_moved:b,is_pending:b,can_move:b,"     \
    "obstacle:s,may_lose_changes:b,missing:s,unreachable:s,note:s}"
#define GROUP_CONFLICT                                                                             \
    "{id:s,region:s,group:s,account:s,name:s,kind:s,changed_ms:n,kept_ms:n,version_id:s,values:n," \
    "missing:n}"

/* Programs and former releases rely on these routes and members. `reply` is NULL if the operation
 * answers with a report, with {"done": true}, or with a body that no shape describes. */
static const struct pinned_op {
    const char *name, *route, *request, *reply;
} pinned[] = {
    {"ReadStatus", "GET /v1/overview", "{how:s,history_seconds:n,polling:b}", NULL},
    {"ReadRegionStatus", "GET /v1/overview/region", "{how:s,history_seconds:n,polling:b}", NULL},
    {"ReadNodeStatus", "GET /v1/overview/node", "{history_seconds:n,history_until_ms:n}", NULL},
    {"RelayRegionStatus", "POST /v1/overview/relay", "{relay:s,history_seconds:n,polling:b}", NULL},
    {"ReadNode", "GET /v1/status", "{}", NULL},
    {"ListNodes", "GET /v1/members", "{}", NULL},
    {"PromoteNode", "POST /v1/members/promote", "{id:s!}", NULL},
    {"RemoveNode", "POST /v1/members/remove", "{id:s!}", NULL},
    {"TransferLeadership", "POST /v1/members/transfer", "{id:s}", NULL},
    {"RaiseLevel", "POST /v1/level/raise", "{}", NULL},
    {"CreateJoinToken", "POST /v1/tokens", "{lifetime:n}", "{token:s,ca_sha256:s,expires_ms:n}"},
    {"JoinNode", "POST /v1/join", "{id:s!,address:s,token:s,request:s}", NULL},
    {"RejoinNode", "POST /v1/rejoin", "{id:s,address:s,token:s,request:s}", NULL},
    {"ReadRootKeys", "GET /v1/key/status", "{}", NULL},
    {"UnsealNode", "POST /v1/key/unseal", "{typed:s}", NULL},
    {"SealNode", "POST /v1/key/seal", "{}", NULL},
    {"RotateRootKey", "POST /v1/key/rotate", "{force:b}", NULL},
    {"ReadBackupStatus", "GET /v1/backup/status", "{}", NULL},
    {"CreateBackup", "POST /v1/backup/create", "{target:s}", NULL},
    {"ReadBackup", "POST /v1/backup/job", "{backup:s!,id:s}", NULL},
    {"ListChangesSince", "POST /v1/backup/changes", "{at_ms:n!}",
     "{done:b,moment_ms:n,warnings:[s],count:n,changes:[{kind:s,account:s,name:s,outcome:s,details:"
     "[s]}]}"},
    {"RestoreBackupSecrets", "POST /v1/backup/secrets",
     "{account:s,document:s!,how:s,force:b,group:s,caller:s,principal:s}", NULL},
    {"ImportSecrets", "POST /v1/secrets/import", "{account:s,document:s!,how:s,force:b}", NULL},
    {"ListRestorableIdentities", "POST /v1/backup/identities/list", "{section:s!,after:s}",
     "{document:s}"},
    {"ListRestorableItems", "POST /v1/backup/items/list",
     "{section:s!,after:s,group:s,caller:s,principal:s}", "{document:s}"},
    {"RestoreIdentities", "POST /v1/backup/identities", "{document:s!,how:s}",
     "{outdated:b,refused:[{name:s,why:s}]}"},
    {"RestoreItems", "POST /v1/backup/items", "{document:s!,how:s,group:s,caller:s,principal:s}",
     "{outdated:b,refused:[{name:s,why:s}]}"},
    {"CreateConsoleLink", "POST /v1/console/link", "{}", "{link:s,expires_ms:n}"},
    {"ConsoleLogin", "POST /console/session", "{token:s}", NULL},
    {"RedeemConsoleLink", "POST /v1/console/redeem", "{token:s}", NULL},
    {"StartConsoleSignIn", "POST /console/sign-in/start",
     "{issuer:s,account:s,redirect_uri:s,scope_refusals:n}",
     "{url:s,ticket:s,has_optional_scopes:b}"},
    {"FinishConsoleSignIn", "POST /console/sign-in/finish", "{ticket:s,code:s,state:s,issuer:s}",
     "{credentials:{AccessKeyId:s,SecretAccessKey:?,SessionToken:s,Expiration:?},region:s,"
     "ticket:s,name:s,roles:[s]}"},
    {"ChooseConsoleRole", "POST /console/sign-in/choose", "{ticket:s,role:s}",
     "{credentials:{AccessKeyId:s,SecretAccessKey:?,SessionToken:s,Expiration:?},region:s}"},
    {"CreateEmergencyKey", "POST /v1/emergency-key", "{account:s}", NULL},
    {"InjectFault", "POST /v1/dev/fault", "{how:s}", "{answer:s}"},
    {"SetLinkFaults", "POST /v1/faults", "{}", NULL},
    {"RunDueWork", "POST /v1/dev/due-work", "{round:n,unreachable:s}",
     "{leads:b,done:b,pending:s,next_due_ms:n,key_changes:n,rotated:n,failed:n,deleted:n,"
     "keys_rotated:n,keys_deleted:n}"},
    {"ControlReplication", "POST /v1/dev/replication",
     "{how:s,secret:s,region:s,group:s,regions:s,stopped:s,ignored:s,mark:s}",
     "{leads:b,leader:s,pending:n,reason:s,region:s,mark:s,exists:b,blocked:b,home:s,epoch:n,"
     "revision:n,deactivations:n,witness:b,groups:n,group:s}"},
    {"ExplainAccess", "POST /v1/access/explain", "{principal:s!,action:s!,resource:s}",
     "{allowed:b,reason:s,lacks:s,statements:[{policy:s,kind:s,sid:s,number:n,denies:b,group:s}]}"},
    {"LookupEvents", "POST /v1/audit/events",
     "{since:s,until:s,user:s,event:s,error:s,request_id:s,secret:s,after:s,how:s,region:s}", NULL},
    {"AuditSecretUse", "POST /v1/audit/secret", "{secret:s!,since:s,user:s,how:s}", NULL},
    {"AuditSecretAccess", "POST /v1/access/readers", "{secret:s!,after:s}",
     "{principals:[{arn:s,kind:s,access:s,grants:[{policy:s,group:s}],conditions:[s],"
     "key_conditions:b}],next:s}"},
    {"ReadReplication", "POST /v1/replication/regions", "{region:s}", NULL},
    {"ListReplicas", "POST /v1/replication/links", "{region:s,secret:s,account:s}", NULL},
    {"ListRotations", "POST /v1/rotation/status", "{secret:s,account:s,after:s,how:s}", NULL},
    {"RunRotation", "POST /v1/rotation/run", "{secret:s!,account:s,how:s}", "{arn:s,token:s}"},
    {"ListRegions", "GET /v1/regions", "{}",
     "{region:s,regions:[{name:s,addresses:s,added:b,paused:b,removed:b,isolated:b,witness:b,"
     "generation:n}],identity_home:s}"},
    {"AddRegion", "POST /v1/regions/add", "{region:s!,addresses:s!,how:s,generation:n,invited:b}",
     NULL},
    {"IntroduceRegion", "POST /v1/regions/introduce",
     "{region:s!,addresses:s!,how:s,generation:n,invited:b,principal:s}", NULL},
    {"AcceptRegionState", "POST /v1/regions/accept-state", "{accept_data_loss:b}",
     "{region:s,changed:b}"},
    {"PauseRegion", "POST /v1/regions/pause", "{region:s!}", NULL},
    {"ResumeRegion", "POST /v1/regions/resume", "{region:s!}", NULL},
    {"ReadRegionTies", "POST /v1/regions/ties", "{region:s!,after:s}",
     "{links:n,replicas:n,notices:n,next:s,is_home:b}"},
    {"RemoveRegion", "POST /v1/regions/remove", "{region:s!,after:s}",
     "{links:n,replicas:n,notices:n,next:s}"},
    {"CompareReplicas", "POST /v1/regions/compare", "{region:s!,after:s,how:s}", NULL},
    {"CompareReplicasHere", "POST /v1/regions/compared", "{region:s!,after:s,how:s}", NULL},
    {"ListLostSecrets", "POST /v1/lost/list", "{region:s!,after:s}", NULL},
    {"PromoteRegion", "POST /v1/lost/promote", "{region:s!,after:s,force:b}", NULL},
    {"ListStaleSecrets", "POST /v1/stale/list", "{after:s}", NULL},
    {"ListLostChanges", "POST /v1/stale/changes", "{after:s}", NULL},
    {"KeepStaleSecrets", "POST /v1/stale/keep", "{secrets:s!}", NULL},
    {"DeleteStaleSecrets", "POST /v1/stale/delete", "{secrets:s!}", NULL},
    {"OverwriteLostChanges", "POST /v1/stale/send", "{region:s!,secrets:s!,force:b}", NULL},
    {"ListPromotedSecrets", "POST /v1/return/list", "{region:s!,after:s}", NULL},
    {"ReturnSecrets", "POST /v1/return/send", "{region:s!,secrets:s!,force:b,spares_kept:b}", NULL},
    {"CreateFailoverGroup", "POST /v1/groups/create",
     "{group:s!,regions:s!,account:s,prefix:s,takes_keys:b,add_keys:s,fixed_regions:b,gathers:b,"
     "writer:s,keys:s,functions:s,acks:s,"
     "automatic:b,preferred:s,"
     "reads:s,how:s,witness:s,forecast:b}",
     GROUP_CHANGED},
    {"UpdateFailoverGroup", "POST /v1/groups/update",
     "{group:s!,add_region:s,remove_region:s,keep_name:s,drop_name:s,keys:s,functions:s,acks:s,"
     "automatic:b,preferred:s,"
     "reads:s,trusts_restarts:b,how:s,prefix:s,takes_keys:b,add_keys:s,fixed_regions:b,gathers:b,"
     "writer:s,whole_account:b,"
     "add_witness:s,remove_witness:s,former_keys:b}",
     GROUP_CHANGED},
    {"DeleteFailoverGroup", "POST /v1/groups/delete", "{group:s!,force:b}",
     "{group:s,primary:s,is_deleted:b}"},
    {"ListFailoverGroups", "POST /v1/groups/list", "{region:s}",
     "{region:s,groups:[{" GROUP_SUMMARY "}]}"},
    {"DescribeFailoverGroup", "POST /v1/groups/describe", "{group:s!,lists_key_matches:b}",
     "{" GROUP_SUMMARY ",is_settled:b,has_majority:b,spare_members:n,can_fail_over:b,"
     "takeover_cause:s,former_primary:s,moving_to:s,handover_failure:s,keys:s,functions:s,"
     "key_matches:s,are_key_matches_partial:b,"
     "members:[{region:s,state:s,epoch:n,behind:n,lag_ms:n,pending:n,failed:n,refusal:s,"
     "names:[{name:s,failure:s}],is_witness:b}]}"},
    {"TestFailoverGroup", "POST /v1/groups/test", "{group:s!}",
     "{group:s,primary:s,is_ready:b,members:[{region:s,state:s,checks:[{check:s,outcome:s,"
     "detail:s}],is_witness:b}]}"},
    {"TestGroupMember", "POST /v1/groups/drill", "{group:s!,caller:s,principal:s}",
     "{reaches:s,checks:[{check:s,outcome:s,detail:s}]}"},
    {"SwitchoverGroup", "POST /v1/groups/switchover", "{group:s!,region:s!,how:s}", GROUP_MOVED},
    {"FailoverGroup", "POST /v1/groups/failover", "{group:s!,region:s!,how:s,unreachable:s}",
     GROUP_MOVED},
    {"ListGroupConflicts", "POST /v1/groups/conflicts", "{region:s,group:s,after:s}",
     "{next:s,conflicts:[" GROUP_CONFLICT "]}"},
    {"RestoreGroupConflict", "POST /v1/groups/restore", "{region:s,id:s!}", GROUP_CONFLICT},
    {"DiscardGroupConflict", "POST /v1/groups/discard", "{region:s,id:s!,force:b}", GROUP_CONFLICT},
    {"RevealGroupConflict", "POST /v1/groups/reveal", "{id:s!}",
     "{version_id:s,secret_string:?,secret_binary:?}"},
    {"ResolveGroupConflict", "POST /v1/groups/resolve",
     "{id:s!,how:s,force:b,caller:s,principal:s}", GROUP_CONFLICT},
    {"RestoreGroupValue", "POST /v1/groups/value",
     "{group:s!,account:s,name:s!,document:s!,value:s,caller:s,principal:s}", NULL},
    {"ExchangeKeys", "POST /v1/keys/exchange", "{document:s!,principal:s}", NULL},
    {"CheckKeyAccess", "POST /v1/keys/check", "{document:s!}", "{answers:s}"},
    {"StoreAccessDays", "POST /v1/groups/access-days", "{document:s!}", NULL},
    {"StoreKeyCopies", "POST /v1/keys/copies", "{document:s!,principal:s}", NULL},
    {"ReadGroupState", "POST /v1/groups/state", "{group:s!}",
     "{group:s,log:s,own:s,now_ms:n,level:n,paused:s,reaches:s}"},
    {"OrderGroup", "POST /v1/groups/order",
     "{group:s!,how:s,document:s!,ordered_in:s,caller:s,principal:s}", NULL},
    {"ListKeyMatches", "POST /v1/groups/matches", "{group:s!}", "{matches:s,is_partial:b}"},
    {"CheckGroupMember", "POST /v1/groups/check",
     "{id:s,region:s!,document:s!,needs:s,add_keys:s,writer:s,forecast:b}",
     "{obstacles:[{region:s,reason:s}],count:n,secrets:n,needs_former_keys:b,needs:s,is_partial:b,"
     "id:s,level:n}"},
    {"ReadPromotionNotices", "POST /v1/stale/heard", "{region:s}", "{state:s,region:s,reason:s}"},
    {"ReadWaitingNotices", "POST /v1/promotions/notices", "{}", "{notices:s}"},
    {"ProbeRegion", "POST /v1/promotions/witness", "{region:s,how:s}", "{state:s}"},
    {"CheckOverwrite", "POST /v1/overwritten/check", "{secrets:s!}", NULL},
    {"ListOverwrittenSecrets", "POST /v1/overwritten/list", "{account:s,secret:s,after:s}",
     "{is_keeping:b,next:s,secrets:[{id:s,account:s,name:s,suffix:s,by_region:s,overwritten_ms:n,"
     "expires_ms:n,values:n,missing:n,name_is_taken:b,primary_region:s}]}"},
    {"RestoreOverwrittenSecret", "POST /v1/overwritten/restore", "{id:s!}",
     "{id:s,account:s,name:s,suffix:s,by_region:s,overwritten_ms:n,expires_ms:n,values:n,missing:n,"
     "name_is_taken:b,primary_region:s}"},
    {"DiscardOverwrittenSecret", "POST /v1/overwritten/discard", "{id:s!}",
     "{id:s,account:s,name:s,suffix:s,by_region:s,overwritten_ms:n,expires_ms:n,values:n,missing:n,"
     "name_is_taken:b,primary_region:s}"},
    {"ListLockedSecrets", "POST /v1/resource-policies/lockouts", "{account:s,after:s}",
     "{next:s,secrets:[{account:s,name:s,primary_region:s,denies_reads:b,why:s}]}"},
    {"RemoveResourcePolicy", "POST /v1/resource-policies/remove", "{account:s,secret:s!}",
     "{account:s,name:s,suffix:s,policy:s}"},
    {"ListLockedKeys", "POST /v1/key-policies/lockouts", "{account:s,after:s}",
     "{next:s,keys:[{arn:s,denies_reads:b,why:s}]}"},
    {"RemoveKeyPolicy", "POST /v1/key-policies/remove", "{key:s!,group:s,caller:s,principal:s}",
     "{key:s,policy:s}"},
    {"ApplyIdentities", "POST /v1/identities/apply", "{document:s!,how:s}",
     "{changes:[{}],done:b}"},
    {"ExportIdentities", "POST /v1/identities/export",
     "{account:s,secret:s,after:s,roles_anywhere:b}", "{document:{},next:s}"},
    {"ChangeIdentities", "POST /v1/identities/call", "{how:s,account:s,document:s!}", NULL},
    {"EndSessions", "POST /v1/identities/end-sessions", "{}", NULL},
    {"FindAccountSecrets", "POST /v1/identities/secrets", "{document:s!}", "{account:s}"},
    {"SignOutPerson", "POST /v1/identities/sign-out", "{account:s,user:s,role:s,subject:s}", NULL},
    {"InviteMachine", "POST /v1/machines/invite",
     "{account:s,name:s!,role:s!,first_region:s!,ticket_sha256:s!,lifetime:n!,expires_in:n!}",
     "{account:s,name:s,arn:s,role:s,state:s,endpoint_state:s,endpoints:s,authorities:s,address:s,"
     "invited_ms:n,enrolled_ms:n,renewed_ms:n,"
     "expires_ms:n}"},
    {"ListMachines", "POST /v1/machines/list", "{account:s,after:s}",
     "{machines:[{account:s,name:s,arn:s,role:s,state:s,endpoint_state:s,endpoints:s,authorities:s,"
     "address:s,invited_ms:n,enrolled_ms:n,"
     "renewed_ms:n,expires_ms:n}],next:s}"},
    {"RevokeMachine", "POST /v1/machines/revoke", "{account:s,name:s!}",
     "{account:s,name:s,arn:s,role:s,state:s,endpoint_state:s,endpoints:s,authorities:s,address:s,"
     "invited_ms:n,enrolled_ms:n,renewed_ms:n,"
     "expires_ms:n}"},
    {"ListNameReaders", "POST /v1/groups/name-readers", "{group:s!,name:s!}",
     "{readers:[{arn:s,secret:s}],policies:[s],is_partial:b}"},
    {"ListRegionalKeys", "POST /v1/groups/regional-keys", "{account:s,region:s,after:s,all:b}",
     "{keys:[s],grants:[s],next:s}"},
    {"ListRegionalSecrets", "POST /v1/groups/regional-secrets",
     "{account:s,region:s,after:s,all:b}", "{secrets:[{name:s,key:s,group:s,primary:s}],next:s}"},
    {"ListAccessGains", "POST /v1/groups/access-gains",
     "{account:s,region:s,group:s!,regions:s!,of_keys:b,takes_keys:b,after:s}",
     "{gains:[{arn:s,action:s,resource:s,region:s}],next:s}"},
    {"ListSettings", "POST /v1/settings/list", "{}", "{settings:[{scope:s,name:s,value:s}]}"},
    {"ChangeSettings", "POST /v1/settings/change", "{scope:s!,document:s!,how:s}",
     "{changes:[{change:s,scope:s,name:s,value:s,former:s}],done:b,unchecked:s}"},
    {"RenewCertificate", "POST /v1/certificates/renew",
     "{certificate:s!,request:s!,proof:s!,hosts:s}", "{certificate:s}"},
    {"ReviveCertificate", "POST /v1/certificates/revive",
     "{certificate:s!,request:s!,proof:s!,hosts:s}", "{certificate:s}"},
    {"ListEndpoints", "POST /v1/endpoints", "{how:s}",
     "{endpoints:s,missing:s,public_urls:s,moves:s,authorities:s,stored_authorities:s,digest:s,"
     "applying:b}"},
    {"CheckNodeCertificates", "POST /v1/endpoints/check", "{scope:s!,urls:s,authorities:s}",
     "{objections:s,missing:s}"},
    {"CheckCertificate", "POST /v1/certificates/check", "{certificate:s!,how:s}",
     "{in_use:b,reached_ms:n,reached_since:b}"},
    {"InstallCertificate", "POST /v1/certificates/install", "{certificate:s!,how:s}",
     "{in_use:b,reached_ms:n,reached_since:b}"},
    {"MoveIdentityHome", "POST /v1/identities/move", "{region:s!,how:s}",
     "{home:s,former_home:s,epoch:n,is_moved:b,can_move:b,obstacle:s,source:s,may_lose_changes:b,"
     "missing:s,unreachable:s,left_behind:s}"},
    {"AcknowledgeLostIdentities", "POST /v1/identities/lost", "{how:s}",
     "{region:s,count:n,changes:[{entry:s,change:s}]}"},
    {"FollowIdentityHome", "POST /v1/identities/follow",
     "{home:s!,source:s!,principal:s,caller:s,epoch:n,only_at_home:b}", "{is_followed:b}"},
    {"CreateInvitation", "POST /v1/invitations/create", "{document:s!}", NULL},
    {"ListInvitations", "POST /v1/invitations/list", "{id:s}", NULL},
    {"RevokeInvitation", "POST /v1/invitations/revoke", "{id:s,how:s!}", NULL},
    {"FetchInvitation", "POST /v1/invitation", "{}", NULL},
    {"ListKnownNodes", "POST /v1/nodes/known", "{}", NULL},
    {"ExchangeAuthority", "POST /v1/rekey/exchange", "{document:s,how:s}",
     "{nodes:s,missing:s,lagging_machines:s}"},
    {"FetchAuthorityKey", "POST /v1/rekey/authority-key", "{proof:s!}", "{key:s}"},
    {"ReplaceKeys", "POST /v1/rekey/keys",
     "{how:s!,after:s,witness_key:s,started_ms:n,stolen:s,regions:s,credentials:s}",
     "{witness_key:s,next:s}"},
    {"ListExposed", "POST /v1/rekey/exposed", "{after:s}",
     "{exposed:[{kind:s,account:s,name:s,user:s,rotates:b}],next:s}"},
};

static const struct pinned_op *find_pinned(const struct op *op) {
    for (size_t i = 0; i < ARRAY_LEN(pinned); i++) {
        if (strcmp(pinned[i].name, op->name) == 0) {
            return &pinned[i];
        }
    }
    fail_msg("%s needs a row in `pinned`", op->name);
    return NULL;
}

static void test_operations_keep_their_members(void **state) {
    size_t n = 0;

    for (; admin_ops[n] != NULL; n++) {
        const struct op *op = admin_ops[n];
        const struct pinned_op *row = find_pinned(op);

        assert_string_equal(op->admin.route, row->route);
        expect_shape(op, op->in, row->request);
        expect_shape(op, op->out, row->reply != NULL ? row->reply : "{}");
    }
    assert_int_equal(n, ARRAY_LEN(pinned));
}

/* Runs a task that does not wait, and checks the types in its answer. */
static void expect_answer(const struct service *service, const struct op *op, const char *region,
                          const char *expected) {
    struct arena arena;
    struct err err = {.code = OK};
    struct op_context context = {.op = op, .arena = &arena, .err = &err};
    struct task task = {.service = service, .context = &context, .arena = &arena, .err = &err};
    struct buf text;

    arena_init(&arena, LIMIT_ADMIN_ARENA);
    task.view = view_new(service->engine);
    task.in = arena_alloc(&arena, op->in->size);
    task.out = arena_alloc(&arena, op->out->size);
    for (size_t i = 0; i < op->in->n_fields; i++) {
        const char *name = op->in->fields[i].wire;

        *shape_member(op->in, task.in, name) = strcmp(name, "region") == 0 ? region : "";
    }
    assert_int_equal(op->admin.run(&task), OK);
    view_free(task.view);
    buf_init(&text, ROOM);
    shape_encode(op->out, task.out, &text);
    expect_types(&text, expected);
    buf_fini(&text);
    arena_fini(&arena);
}

/* A shape leaves out every member that the task does not set, so the shape alone cannot show that
 * zeros, false and empty texts are still sent. */
static void test_empty_answers_keep_their_members(void **state) {
    static const char *const peers[] = {"us-west-2"};
    static struct machine machine;

    machine_init(&machine, EAST);
    const struct service service = {
        .region = EAST, .engine = machine.engines[0], .regions = peer_names(peers, 1)};
    expect_answer(&service, &op_admin_list_regions, "",
                  "{region:s,regions:[{added:b,addresses:s,name:s,paused:b,removed:b}]}");
    expect_answer(&service, &op_admin_read_region_ties, peers[0],
                  "{is_home:b,links:n,next:s,notices:n,replicas:n}");
    expect_answer(&service, &op_admin_read_promotion_notices, peers[0], "{state:s}");
    machine_fini(&machine);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all),
        cmocka_unit_test(test_answers_keep_their_members),
        cmocka_unit_test(test_a_comparison_keeps_its_members),
        cmocka_unit_test(test_operations_keep_their_members),
        cmocka_unit_test(test_empty_answers_keep_their_members),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
