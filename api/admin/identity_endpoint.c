#include "api/admin/identity_endpoint.h"

#include "api/access/session_keys.h"
#include "api/admin/identity_regions.h"
#include "api/audit_shape.h"
#include "api/iam/apply/identity_export.h"
#include "api/iam/apply/identity_plan.h"
#include "api/iam/apply/identity_steps.h"
#include "api/iam/iam_shapes.h"
#include "api/operations/op.h"
#include "base/log.h"
#include "crypto/sigv4/credentials.h"
#include "model/json_text.h"
#include "storage/directory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_MAX = LIMIT_HTTP_BODY, ARENA_MAX = LIMIT_COMMAND, EVENT_CHANGES = 200 };

/* What an admin request keeps from its decision to the answer. */
struct work {
    struct arena arena;
    struct buf answer;
    unsigned tries; /* decisions that rested on what has changed since */
    /* Of a document. */
    const Redoubt__DirectoryChange *change; /* in the arena; NULL: it is so already */
    struct buf removed;                     /* accounts that go, a line each */
    char region[LIMIT_REGION_NAME + 1];     /* the last one that was asked for their secrets */
    /* Of a call. */
    const struct op *op;
    struct iam_request in;
    struct caller root;
    char account[LIMIT_ACCOUNT + 1];
    struct op_context context;
    struct err err;
};

static void work_free(void *at) {
    struct work *work = at;

    arena_fini(&work->arena);
    buf_fini(&work->answer);
    buf_fini(&work->removed);
    wipe_free(work);
}

/* Afresh: what an earlier try has left does not count. NULL: no memory. */
static struct work *work_begin(struct admin_request *admin) {
    struct work *work = admin->work;

    if (work == NULL) {
        work = wipe_calloc(1, sizeof(*work));
        if (work == NULL) {
            return NULL;
        }
        arena_init(&work->arena, ARENA_MAX);
        buf_init(&work->answer, ANSWER_MAX);
        buf_init(&work->removed, LIMIT_IDENTITY_DOCUMENT);
        admin->work = work;
        admin->work_free = work_free;
    }
    arena_fini(&work->arena);
    buf_reset(&work->answer);
    buf_reset(&work->removed);
    work->change = NULL;
    work->region[0] = '\0';
    return work;
}

/* `decide` sees the state of this moment, and answers or has a command proposed. */
static void in_view(struct admin_request *admin,
                    void (*decide)(struct admin_request *admin, struct work *work,
                                   const struct identity_ground *ground)) {
    const struct service *service = admin->service;
    struct work *work = work_begin(admin);
    struct view *view = work != NULL ? view_new(service->engine) : NULL;
    const struct identity_ground ground = {
        .view = view,
        .world = service->world,
        .keyring = service->keyring,
        .quotas = service->quotas != NULL ? service->quotas : &quotas_default,
        .region = service->region,
        .regions = service->regions,
        .now_ms = service->clock != NULL ? region_clock_date_ms(service->clock)
                                         : world_wall_ms(service->world)};

    if (view != NULL) {
        decide(admin, work, &ground);
    } else {
        admin_fail(admin, ERR_NO_MEMORY, "%s", errc_sentence(ERR_NO_MEMORY));
    }
    view_free(view);
}

/* The service's errors have other codes than this listener. */
static void refuse(struct admin_request *admin, enum errc code, const char *sentence) {
    if (code == ERR_NO_SUCH_ENTITY) {
        code = ERR_RESOURCE_NOT_FOUND;
    } else if (code == ERR_ENTITY_EXISTS) {
        code = ERR_RESOURCE_EXISTS;
    } else if (errc_http_status(code) < 500 && code != ERR_MALFORMED &&
               code != ERR_LIMIT_EXCEEDED) {
        code = ERR_INVALID_PARAMETER;
    }
    admin_fail(admin, code, "%s", sentence);
}

/* --- a command, and again where it came too late --- */

/* Takes the proposal, which may be NULL for want of memory. */
static void propose(struct admin_request *admin, struct proposal *proposal, admin_fn *then) {
    if (admin->many == NULL) {
        admin->many = calloc(1, sizeof(struct proposal *));
    }
    if (admin->many != NULL) {
        proposal_free(admin->many[0]);
        admin->many[0] = proposal;
        admin->n_many = proposal != NULL ? 1 : 0;
    } else {
        proposal_free(proposal);
    }
    if (admin->n_many == 0) {
        admin_fail(admin, ERR_NO_MEMORY, "%s", errc_sentence(ERR_NO_MEMORY));
    } else {
        admin_propose_all(admin, then);
    }
}

/* True: it has happened. Else the admin request was answered, or `again` decides anew. */
static bool has_happened(struct admin_request *admin, admin_fn *again) {
    const struct proposal *proposal = admin->many[0];
    struct work *work = admin->work;
    enum errc code = proposal->code != OK ? proposal->code : (enum errc)proposal->result->code;

    if (code == ERR_OUTDATED && ++work->tries < LIMIT_OUTDATED) {
        admin_read(admin, again);
    } else if (code == ERR_NOT_LEADER) {
        admin_lead_again(admin);
    } else if (code == ERR_OUTCOME_UNKNOWN) {
        admin_fail(admin, code,
                   "The region has not confirmed it, and may have done it. Look how things stand, "
                   "then ask again.");
    } else if (code != OK) {
        bool has_sentence = proposal->code == OK && proposal->result->message != NULL;
        refuse(admin, code, has_sentence ? proposal->result->message : errc_sentence(code));
    }
    return code == OK;
}

/* --- apply --- */

static void reply_changes(struct admin_request *admin) {
    struct work *work = admin->work;

    admin_reply(admin, &work->answer);
}

static void plan(struct admin_request *admin);

/* For the audit trail: what the answer says, in as many events as it takes. */
static void record_changes(struct admin_request *admin) {
    const struct work *work = admin->work;
    struct buf *events = &admin->event.done;
    json_t *answer = NULL, *changes;
    struct err err;

    buf_init(events, LIMIT_AUDIT_EVENTS);
    if (json_text_parse(work->answer.data, work->answer.len, &answer, &err) != OK) {
        return;
    }
    changes = json_object_get(answer, "changes");
    for (size_t i = 0; i < json_array_size(changes); i++) {
        buf_append_str(events, i % EVENT_CHANGES == 0 ? "{\"changes\":[" : ",");
        (void)json_text_write(events, json_array_get(changes, i), JSON_COMPACT);
        if ((i + 1) % EVENT_CHANGES == 0 || i + 1 == json_array_size(changes)) {
            buf_append_str(events, "]}\n");
        }
    }
    json_decref(answer);
}

static void done(struct admin_request *admin) {
    const struct work *work = admin->work;

    if (has_happened(admin, plan)) {
        record_changes(admin);
        LOG_INFO("admin.identities",
                 F_U64("entries", work->change->n_puts + work->change->n_deletes));
        reply_changes(admin);
    }
}

/* The document was checked, and nothing speaks against it. */
static void carry_out(struct admin_request *admin) {
    const struct work *work = admin->work;

    if (work->change == NULL || admin_how_has(&admin->ask, "dry-run")) {
        reply_changes(admin);
    } else {
        propose(admin, proposal_new(COMMAND_DIRECTORY_CHANGE, &work->change->base), done);
    }
}

static void ask_for_secrets(struct admin_request *admin);

static void secrets_answered(struct admin_request *admin) {
    const struct work *work = admin->work;
    char account[LIMIT_ACCOUNT + 1] = "";

    if (identity_secrets_answered(admin, account) != OK) {
        admin_fail(admin, ERR_UNAVAILABLE,
                   "The region %s does not say whether an account that is to go has secrets "
                   "there. Try again when it does.",
                   work->region);
    } else if (account[0] != '\0') {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "accounts.%s: Cannot delete an account that has secrets. There are some in the "
                   "region %s.",
                   account, work->region);
    } else {
        ask_for_secrets(admin);
    }
}

/* Of accounts that go, region by region. */
static void ask_for_secrets(struct admin_request *admin) {
    struct work *work = admin->work;

    if (work->change == NULL || work->removed.len == 1 ||
        !identity_secrets_ask(admin, work->region, &work->removed, secrets_answered)) {
        carry_out(admin);
    }
}

static enum errc make_plan(struct admin_request *admin, const struct identity_ground *ground,
                           struct work *work, Redoubt__DirectoryChange **ret, struct err *err) {
    const char *document = admin->ask.document != NULL ? admin->ask.document : "";
    unsigned how = (admin_how_has(&admin->ask, "prune") ? IDENTITY_PRUNE : 0U) |
                   (admin_how_has(&admin->ask, "exact") ? IDENTITY_PRUNE | IDENTITY_PART : 0U) |
                   (admin_how_has(&admin->ask, "new") ? IDENTITY_NEW : 0U);
    struct pending_changes *pending = pending_changes_new();
    enum errc code = pending == NULL ? err_default(err, ERR_NO_MEMORY)
                                     : identity_home_check(admin->service, err);

    if (code == OK) {
        code = identity_plan(ground, document, strlen(document), how, pending, &work->answer,
                             &work->removed, err);
    }
    if (code == OK && pending_changes_command(pending, ground->now_ms, &work->arena, ret) != OK) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    pending_changes_free(pending);
    return code;
}

static void plan_in_view(struct admin_request *admin, struct work *work,
                         const struct identity_ground *ground) {
    Redoubt__DirectoryChange *command = NULL;
    struct err err;
    enum errc code;

    buf_append_str(&work->answer, "{\"changes\":");
    code = make_plan(admin, ground, work, &command, &err);
    admin->event.is_nothing =
        admin_how_has(&admin->ask, "dry-run") || (code == OK && command == NULL);
    buf_printf(&work->answer, ",\"done\":%s}",
               admin_how_has(&admin->ask, "dry-run") ? "false" : "true");
    buf_append_u8(&work->removed, '\0'); /* it is a text from here on */
    work->change = command;
    if (code != OK) {
        refuse(admin, code, err.message);
    } else if (work->answer.failed || work->removed.failed) {
        admin_fail(admin, ERR_NO_MEMORY, "%s", errc_sentence(ERR_NO_MEMORY));
    } else {
        ask_for_secrets(admin);
    }
}

static void plan(struct admin_request *admin) {
    in_view(admin, plan_in_view);
}

void identity_apply_run(struct admin_request *admin) {
    admin_read(admin, plan);
}

/* --- export --- */

static void export_in_view(struct admin_request *admin, struct work *work,
                           const struct identity_ground *ground) {
    const struct admin_ask *ask = &admin->ask;
    const struct identity_choice choice = {
        .account = ask->account[0] != '\0' ? ask->account : NULL,
        .entry = ask->secret[0] != '\0' ? ask->secret : NULL,
        .after = ask->after,
    };
    enum errc code = identity_export(ground->view, &choice, &work->answer);

    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    } else {
        reply_changes(admin);
    }
}

static void export_page(struct admin_request *admin) {
    in_view(admin, export_in_view);
}

void identity_export_run(struct admin_request *admin) {
    admin_read(admin, export_page);
}

/* --- call --- */

/* Whose the access key is that the request names. */
static enum errc find_owner(const struct view *view, struct work *work) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    enum errc code = OK;

    if (directory_name(&name, DIRECTORY_ACCESS_KEY, "", work->in.key_id)) {
        code = view_directory_entry(view, name.text, &entry);
    }
    if (code != OK) {
        return err_default(&work->err, code);
    }
    if (entry == NULL) {
        return err_set(&work->err, ERR_NO_SUCH_ENTITY, "The Access Key with id %s cannot be found.",
                       work->in.key_id);
    }
    (void)snprintf(work->account, sizeof(work->account), "%s", entry->access_key->account);
    if (entry->access_key->user != NULL) {
        work->in.user = arena_strdup(&work->arena, entry->access_key->user);
    }
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return work->arena.failed ? err_default(&work->err, ERR_NO_MEMORY) : OK;
}

static enum errc read_call(const struct admin_request *admin, const struct identity_ground *ground,
                           struct work *work) {
    const char *document = admin->ask.document != NULL ? admin->ask.document : "";
    const char *account = admin->ask.account;
    enum errc code;

    work->op = op_find(AWS_IAM, admin->ask.how);
    work->in = (struct iam_request){.user = NULL};
    if (work->op == NULL || work->op->in->size != sizeof(work->in)) {
        return err_set(&work->err, ERR_MALFORMED, "how: an operation of IAM");
    }
    code = shape_decode(work->op->in, (const uint8_t *)document, strlen(document), ground->quotas,
                        &work->arena, &work->in, &work->err);
    if (code == OK && account[0] == '\0' && work->in.key_id != NULL) {
        return find_owner(ground->view, work);
    }
    if (code == OK && strspn(account, "0123456789") != LIMIT_ACCOUNT) {
        return err_set(&work->err, ERR_MALFORMED, "account: twelve digits");
    }
    (void)snprintf(work->account, sizeof(work->account), "%s", account);
    return code;
}

static bool is_one(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    *(bool *)arg = true;
    return false;
}

/* An account is there once it has a name, an identity, a secret, or a key in this node's file. */
static enum errc account_exists(const struct service *service, const struct view *view,
                                const char *account, bool *ret) {
    static const enum directory_kind kinds[] = {DIRECTORY_USER, DIRECTORY_ROLE, DIRECTORY_POLICY};
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    uint64_t secrets = 0;
    enum errc code = OK;

    *ret = service->credentials != NULL && credentials_have_account(service->credentials, account);
    if (!*ret && directory_name(&name, DIRECTORY_ACCOUNT, "", account)) {
        code = view_directory_entry(view, name.text, &entry);
        *ret = entry != NULL;
        redoubt__directory_entry__free_unpacked(entry, NULL);
    }
    for (size_t i = 0; i < ARRAY_LEN(kinds) && code == OK && !*ret; i++) {
        CHECK(directory_prefix(&name, kinds[i], account));
        code = view_each_directory_entry(view, name.text, "", is_one, ret);
    }
    if (code == OK && !*ret) {
        code = view_secret_count(view, account, &secrets);
        *ret = secrets > 0;
    }
    return code;
}

/* A mistyped account would otherwise begin to be, with a key that works. */
static enum errc check_account(const struct admin_request *admin, const struct view *view,
                               struct work *work) {
    bool exists = false;
    enum errc code = account_exists(admin->service, view, work->account, &exists);

    if (code != OK) {
        return err_default(&work->err, code);
    }
    return exists ? OK
                  : err_set(&work->err, ERR_NO_SUCH_ENTITY,
                            "There is no account %s. To add it: redoubt account create %s",
                            work->account, work->account);
}

/* For the audit trail: what is asked for, as if the API had been asked. */
static void record_call(struct admin_request *admin, enum errc code) {
    const struct work *work = admin->work;
    struct admin_event *event = &admin->event;

    if (work->op == NULL) {
        return;
    }
    event->op = work->op;
    event->is_nothing = work->op->class == OP_READ;
    event->account = work->account[0] != '\0' ? work->account : NULL;
    buf_fini(&event->asked);
    buf_init(&event->asked, LIMIT_AUDIT_EVENTS);
    if (code == OK) {
        audit_shape_write(&event->asked, work->op->in, &work->in);
    }
}

/* The operation's own words, from its reply. */
static void reply_call(struct admin_request *admin, enum errc code, const void *out) {
    struct work *work = admin->work;

    if (code != OK) {
        refuse(admin, code, work->err.message);
        return;
    }
    if (work->op->out != NULL) {
        buf_init(&admin->event.done, LIMIT_AUDIT_EVENTS);
        audit_shape_write(&admin->event.done, work->op->out, out);
        buf_append_u8(&admin->event.done, '\n');
        shape_encode(work->op->out, out, &work->answer);
    } else {
        buf_append_str(&work->answer, "{}");
    }
    admin_reply(admin, &work->answer);
}

static void call(struct admin_request *admin);

static void called(struct admin_request *admin) {
    struct work *work = admin->work;
    struct iam_reply out = {.name = NULL};

    if (has_happened(admin, call)) {
        LOG_INFO("admin.identities", F_STR("operation", work->op->name),
                 F_STR("account", work->account));
        reply_call(admin,
                   work->op->reply != NULL
                       ? work->op->reply(&work->context, &work->in, admin->many[0]->result, &out)
                       : OK,
                   &out);
    }
}

static void call_in_view(struct admin_request *admin, struct work *work,
                         const struct identity_ground *ground) {
    struct op_command command = {.message = NULL};
    struct iam_reply out = {.name = NULL};
    enum errc code = read_call(admin, ground, work);

    record_call(admin, code);
    if (code == OK && work->op->class == OP_WRITE) {
        code = identity_home_check(admin->service, &work->err);
        code = code == OK ? check_account(admin, ground->view, work) : code;
    }
    if (code != OK) {
        refuse(admin, code, work->err.message);
        return;
    }
    work->root = (struct caller){
        .kind = CALLER_ROOT, .account = work->account, .arn = "", .user_id = work->account};
    work->context = identity_context(ground, &work->root, &work->arena, &work->err);
    work->context.op = work->op;
    if (work->op->class == OP_READ) {
        code = work->op->read(&work->context, &work->in, &out);
        reply_call(admin, code, &out);
        return;
    }
    code = work->op->prepare(&work->context, &work->in, &command);
    if (code != OK) {
        refuse(admin, code, work->err.message);
        return;
    }
    work->context.made = command.made;
    work->context.view = NULL; /* it ends here */
    propose(admin, proposal_new(command.type, command.message), called);
}

static void call(struct admin_request *admin) {
    in_view(admin, call_in_view);
}

void identity_call_run(struct admin_request *admin) {
    admin_read(admin, call);
}

/* --- the end of all sessions --- */

static void end_sessions(struct admin_request *admin);

static void sessions_ended(struct admin_request *admin) {
    struct work *work = admin->work;

    if (has_happened(admin, end_sessions)) {
        LOG_INFO("admin.sessions_ended");
        buf_append_str(&work->answer, "{\"done\":true}");
        admin_reply(admin, &work->answer);
    }
}

static void end_in_view(struct admin_request *admin, struct work *work,
                        const struct identity_ground *ground) {
    const struct session_keys_maker maker = {ground->region, ground->keyring, ground->world};
    struct proposal *proposal = NULL;
    struct err err;
    enum errc code = identity_home_check(admin->service, &err);

    if (code == OK) {
        code = session_keys_replace(&maker, ground->view, ground->now_ms, &proposal);
        code = code != OK ? err_default(&err, code) : OK;
    }
    if (code != OK) {
        refuse(admin, code, err.message);
    } else {
        propose(admin, proposal, sessions_ended);
    }
}

static void end_sessions(struct admin_request *admin) {
    in_view(admin, end_in_view);
}

void identity_end_sessions_run(struct admin_request *admin) {
    admin_read(admin, end_sessions);
}
