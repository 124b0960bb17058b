/* Invites, lists and revokes machines (docs/machines.md). The command that invites a machine keeps
 * the invitation's secret, and sends only its digest. */
#include "api/access/authorize.h"
#include "api/admin/admin.h"
#include "api/admin/node_survey.h"
#include "api/iam/apply/identity_steps.h"
#include "api/identity_home.h"
#include "api/machine_lag.h"
#include "api/rolesanywhere/machine_trust.h"
#include "base/bytes.h"
#include "base/log.h"
#include "crypto/pki/pki_issue.h"
#include "model/secret_id.h"
#include "storage/directory_seal.h"

enum {
    MACHINES_MAX = 10000, /* in each account; an invitation counts them */
    PAGE_ROWS = 200,
    ROLE_NAME_MAX = 64,
    ID_LETTERS = 17,
    SEALED_MAX = 256,
    LIFETIME_MIN_S = 10,
    LIFETIME_MAX_S = 90 * 86400,
    INVITATION_MAX_S = 7 * 86400,
};

#define ONE_IN(X) IN_ACCOUNT(X) IN_TEXT(X, name, F_REQ, LIMIT_DIRECTORY_NAME)
#define INVITE_IN(X)                                                                               \
    ONE_IN(X)                                                                                      \
    IN_TEXT(X, role, F_REQ, ROLE_NAME_MAX)                                                         \
    IN_TEXT(X, first_region, F_REQ, LIMIT_REGION_NAME)                                             \
    IN_TEXT(X, ticket_sha256, F_REQ | F_UNTOLD, 2 * (int64_t)DIGEST_SIZE)                          \
    X(INT, lifetime, "lifetime", F_REQ, LIFETIME_MIN_S, LIFETIME_MAX_S, NULL)                      \
    X(INT, expires_in, "expires_in", F_REQ, 1, INVITATION_MAX_S, NULL)
#define LIST_IN(X) IN_ACCOUNT(X) IN_AFTER(X)
#define IN(X)      INVITE_IN(X) IN_AFTER(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(one, ONE_IN)
OP_IN_SUBSET(invite, INVITE_IN)
OP_IN_SUBSET(page, LIST_IN)

#define ROW(X)                                                                                     \
    OUT_MEMBER(X, STR, account)                                                                    \
    OUT_MEMBER(X, STR, name)                                                                       \
    OUT_MEMBER(X, STR, arn)                                                                        \
    OUT_MEMBER(X, STR, role)                                                                       \
    OUT_MEMBER(X, STR, state)                                                                      \
    OUT_MEMBER(X, STR, endpoint_state)                                                             \
    OUT_MEMBER(X, STR, endpoints)                                                                  \
    OUT_MEMBER(X, STR, authorities)                                                                \
    OUT_MEMBER(X, STR, address)                                                                    \
    OUT_MEMBER(X, INT, invited_ms)                                                                 \
    OUT_MEMBER(X, INT, enrolled_ms) OUT_MEMBER(X, INT, renewed_ms) OUT_MEMBER(X, INT, expires_ms)
OP_PART(ROW)

#define OUT(X) OUT_LIST(X, machines, part_shape) OUT_MEMBER(X, STR, next)
OP_OUT(OUT)

static enum errc check_name(struct task *task) {
    const struct in *in = task->in;

    if (!account_is_valid(in->account)) {
        return err_set(task->err, ERR_MALFORMED, "\"account\" must have twelve digits.");
    }
    return machine_name_is_valid(in->name)
               ? OK
               : err_set(task->err, ERR_INVALID_PARAMETER,
                         "A machine's name must have " MACHINE_NAME_RULE ".");
}

static const char *state_of(const Redoubt__Machine *machine, bool has_role, bool is_over) {
    if (!has_role) {
        return "role deleted";
    }
    if (!machine->has_enrolled_ms) {
        return is_over ? "invitation expired" : "invited";
    }
    return is_over ? "not renewed" : "enrolled";
}

/* The row borrows from `machine`. */
static enum errc describe(struct op_context *context, const Redoubt__Machine *machine,
                          struct part *ret) {
    const int64_t expires_ms = machine->has_enrolled_ms
                                   ? machine->renewed_ms + machine->lifetime_seconds * 1000LL
                                   : machine->invitation_ends_ms;
    AUTO(identity_entry_release) Redoubt__DirectoryEntry *role = NULL;
    struct directory_name name;
    const enum errc code = directory_name(&name, DIRECTORY_ROLE, machine->account, machine->role)
                               ? view_directory_entry(context->view, name.text, &role)
                               : OK;
    const bool has_role = role != NULL && strcmp(role->role->id, machine->role_id) == 0;

    *ret = (struct part){.account = machine->account,
                         .name = machine->name,
                         .arn = machine_arn_of(context, machine),
                         .role = machine->role,
                         .state = state_of(machine, has_role, context->now_ms >= expires_ms),
                         .address = machine->address,
                         .endpoints = machine->endpoints,
                         .authorities = machine->authorities,
                         .invited_ms = op_int(machine->invited_ms),
                         .enrolled_ms = {machine->has_enrolled_ms != 0, machine->enrolled_ms},
                         .renewed_ms = {machine->has_renewed_ms != 0, machine->renewed_ms},
                         .expires_ms = op_int(expires_ms)};
    return code == OK ? op_done(context) : code;
}

static enum errc changed(struct task *task) {
    const struct part *row = task->out;

    LOG_INFO("admin.identities", F_STR("operation", task->context->op->name),
             F_STR("account", row->account), F_STR("machine", row->name));
    return OK;
}

/* Proposes the change, and replies with the machine's row. */
static enum errc propose(struct task *task, struct iam_change *change,
                         const Redoubt__Machine *machine) {
    struct op_command command = {.message = NULL};
    enum errc code = describe(task->context, machine, task->out);

    task->record.account = machine->account;
    code = code == OK ? iam_propose(task->context, change, NULL, &command) : code;
    return code == OK ? task_propose(task, command.type, command.message, changed) : code;
}

/* --- InviteMachine --- */

static enum errc no_role(struct op_context *context, const struct in *in) {
    (void)err_set(context->err, ERR_RESOURCE_NOT_FOUND,
                  "The account %s has no role named %s. To create it, add --secret with the name "
                  "of a secret that the machine may read.",
                  in->account, in->role);
    return ERR_RESOURCE_NOT_FOUND;
}

/* IAM passes no role across accounts. Only an administrator who can act as any account's root user
 * may therefore invite a machine into another account. */
static enum errc may_pass_role(struct op_context *context, const struct in *in, bool is_home) {
    struct access_question question = {.action = op_admin_change_identities.iam_action,
                                       .op = &op_admin_change_identities};
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code;

    if (context->caller->is_restricted) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Credentials from GetSessionToken or GetFederationToken cannot invite a "
                       "machine, because its access would outlast them. Use an access key, a role "
                       "or a login.");
    }
    if (strcmp(in->account, context->caller->account) != 0) {
        code = admin_target(context, NULL, &question.target);
        return code == OK ? authorize(context, &question) : code;
    }
    context->account = in->account;
    code = iam_read(context, NULL, DIRECTORY_ROLE, in->role, &entry);
    /* A new role may not have reached this region yet. The home checks the request again. */
    if (code != OK || (entry == NULL && !is_home)) {
        return code;
    }
    const Redoubt__Role *role = entry != NULL ? entry->role : NULL;

    question = (struct access_question){
        .action = "iam:PassRole",
        .target = {.arn = iam_arn(context, in->account, "role", role != NULL ? role->path : "/",
                                  role != NULL ? role->name : in->role),
                   .tags = role != NULL ? role->tags : NULL,
                   .n_tags = role != NULL ? role->n_tags : 0}};
    code = question.target.arn != NULL ? authorize(context, &question) : op_no_memory(context);
    return code == OK && role == NULL ? no_role(context, in) : code;
}

/* The leader does not learn who has signed a forwarded request, so the permission is checked by
 * the nodes that verify the signature. */
static enum errc check_invite(struct task *task) {
    const struct in *in = task->in;
    uint8_t digest[DIGEST_SIZE];
    enum errc code = check_name(task);

    if (code == OK &&
        (!region_name_is_valid(in->first_region) || !in->lifetime.present ||
         !in->expires_in.present ||
         !hex_decode(in->ticket_sha256, strlen(in->ticket_sha256), digest, sizeof(digest)))) {
        code = err_set(task->err, ERR_MALFORMED,
                       "An invitation needs \"lifetime\", \"expires_in\", a region's name in "
                       "\"first_region\", and 64 hexadecimal digits in \"ticket_sha256\".");
    }
    if (code != OK || task->via != VIA_SIGNATURE) {
        return code;
    }
    struct view *view = view_new(task->service->engine);
    struct op_context context = *task->context;
    struct identity_home home;

    context.view = view;
    code = view != NULL ? identity_home_find(task->service, &home) : ERR_NO_MEMORY;
    code = code == OK ? may_pass_role(&context, in, home.region[0] == '\0') : code;
    view_free(view);
    return code;
}

static bool count_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    return ++*(size_t *)arg < MACHINES_MAX;
}

/* An invitation that has not been used may be replaced. */
static enum errc check_room(struct task *task, const Redoubt__DirectoryEntry *former) {
    const struct in *in = task->in;
    struct directory_name prefix;
    size_t n = 0;

    if (former != NULL && former->machine->has_enrolled_ms) {
        (void)err_set(task->err, ERR_RESOURCE_EXISTS, "The machine %s is enrolled already.",
                      former->machine->name);
        return err_advise(task->err, ADVICE_MACHINE_ENROLLED, task->service->region,
                          "machine revoke %s --account %s", former->machine->name, in->account);
    }
    if (former != NULL) {
        return OK;
    }
    CHECK(directory_prefix(&prefix, DIRECTORY_MACHINE, in->account));
    const enum errc code = view_each_directory_entry(task->view, prefix.text, "", count_entry, &n);

    return code == OK && n >= MACHINES_MAX
               ? err_set(task->err, ERR_LIMIT_EXCEEDED,
                         "The account %s has %d machines, which is the limit. Revoke the machines "
                         "and invitations that are no longer needed.",
                         in->account, MACHINES_MAX)
               : code;
}

/* *ret is a copy of `entry` with a new authority key, in the arena. */
static enum errc add_authority(struct op_context *context, Redoubt__DirectoryEntry *entry,
                               Redoubt__DirectoryEntry **ret) {
    struct secret *key = op_new_secret(context->arena, PKI_AUTHORITY_KEY);
    AUTO(buf_fini) struct buf sealed;

    buf_init(&sealed, SEALED_MAX);
    if (key == NULL) {
        return ERR_NO_MEMORY;
    }
    world_random(context->world, key->data, key->len);
    const enum errc code = directory_secret_seal(
        context->keyring, directory_kind_level(DIRECTORY_MACHINE), entry, key, &sealed);

    if (code != OK) {
        return code;
    }
    entry->machine->has_authority = true;
    entry->machine->authority = (ProtobufCBinaryData){.len = sealed.len, .data = sealed.data};
    *ret = iam_copy(context, entry);
    return *ret != NULL ? OK : ERR_NO_MEMORY;
}

static enum errc new_entry(struct task *task, const Redoubt__Role *role,
                           Redoubt__DirectoryEntry **ret) {
    const struct in *in = task->in;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__Machine machine = REDOUBT__MACHINE__INIT;
    uint8_t digest[DIGEST_SIZE];

    CHECK(hex_decode(in->ticket_sha256, strlen(in->ticket_sha256), digest, sizeof(digest)));
    machine.account = op_lend(in->account);
    machine.name = op_lend(in->name);
    machine.id = op_new_id(task->context, "AMCH", ID_LETTERS);
    machine.role = role->name;
    machine.role_id = role->id;
    machine.region = op_lend(in->first_region);
    machine.has_lifetime_seconds = machine.has_invited_ms = true;
    machine.has_invitation_ends_ms = machine.has_ticket_digest = true;
    machine.lifetime_seconds = (uint32_t)in->lifetime.value;
    machine.invited_ms = task->context->now_ms;
    machine.invitation_ends_ms = machine.invited_ms + in->expires_in.value * 1000;
    machine.ticket_digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_MACHINE;
    entry.machine = &machine;
    return machine.id != NULL ? add_authority(task->context, &entry, ret) : ERR_NO_MEMORY;
}

static enum errc invite_machine(struct task *task) {
    struct op_context *context = task->context;
    const struct in *in = task->in;
    struct iam_change *change = iam_change_new(context);
    Redoubt__DirectoryEntry *role = NULL, *former = NULL, *entry = NULL;

    context->account = in->account;
    enum errc code = change != NULL
                         ? task_require_level(task, directory_kind_level(DIRECTORY_MACHINE),
                                              "Inviting a machine")
                         : ERR_NO_MEMORY;

    code = code == OK ? iam_read(context, change, DIRECTORY_ROLE, in->role, &role) : code;
    code = code == OK && role == NULL ? no_role(context, in) : code;
    code = code == OK ? machine_role_check(role->role, ERR_INVALID_REQUEST, task->err) : code;
    code = code == OK ? iam_read(context, change, DIRECTORY_MACHINE, in->name, &former) : code;
    code = code == OK ? check_room(task, former) : code;
    code = code == OK ? new_entry(task, role->role, &entry) : code;
    if (code != OK) {
        return code;
    }
    iam_put(change, entry);
    return propose(task, change, entry->machine);
}

const struct op op_admin_invite_machine = {
    ADMIN_OP(WRITE, "InviteMachine", "POST /v1/machines/invite", FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "Let one machine enrol for a role. It also needs `iam:PassRole` "
               "([machines.md](machines.md))",
    .in = &invite_shape,
    .out = &part_shape,
    .admin.site = RUNS_AT_HOME,
    .admin.needs_audit_sink = true,
    .admin.check = check_invite,
    .admin.run = invite_machine,
};

/* --- RevokeMachine --- */

static enum errc revoke_machine(struct task *task) {
    const struct in *in = task->in;
    struct iam_change *change = iam_change_new(task->context);
    Redoubt__DirectoryEntry *entry = NULL;

    task->context->account = in->account;
    const enum errc code =
        change != NULL ? iam_read(task->context, change, DIRECTORY_MACHINE, in->name, &entry)
                       : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    if (entry == NULL) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                       "The account %s has no machine named %s. See `redoubt machine list`.",
                       in->account, in->name);
    }
    iam_delete(change, entry);
    return propose(task, change, entry->machine);
}

const struct op op_admin_revoke_machine = {
    ADMIN_OP(WRITE, "RevokeMachine", "POST /v1/machines/revoke", FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "End a machine's invitation, certificates and sessions, and return its last state",
    .in = &one_shape,
    .out = &part_shape,
    .admin.site = RUNS_AT_HOME,
    .admin.check = check_name,
    .admin.run = revoke_machine,
};

/* --- ListMachines --- */

struct listing {
    struct task *task;
    const struct public_endpoint *endpoint;
    const char *last; /* the name of the last entry in the list */
    enum errc code;
};

static bool list_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct listing *listing = arg;
    struct op_context *context = listing->task->context;
    struct out *out = listing->task->out;
    struct part *rows = out->machines.items;

    if (out->machines.n == PAGE_ROWS) {
        out->next = listing->last;
        return false;
    }
    const Redoubt__DirectoryEntry *copy = iam_copy(context, entry);

    listing->last = arena_strdup(context->arena, name);
    listing->code =
        copy != NULL ? describe(context, copy->machine, &rows[out->machines.n]) : ERR_NO_MEMORY;
    rows[out->machines.n++].endpoint_state = machine_lag_of(listing->endpoint, entry->machine);
    return listing->code == OK;
}

static enum errc list_machines(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    struct listing listing = {.task = task, .endpoint = admin_public_endpoint(task)};
    struct directory_name prefix = {.text = "machine/"};

    if (in->account[0] != '\0' && (!account_is_valid(in->account) ||
                                   !directory_prefix(&prefix, DIRECTORY_MACHINE, in->account))) {
        return err_set(task->err, ERR_MALFORMED, "\"account\" must have twelve digits.");
    }
    if (in->after[0] != '\0' && (strlen(in->after) > LIMIT_DIRECTORY_NAME ||
                                 strncmp(in->after, prefix.text, strlen(prefix.text)) != 0)) {
        return admin_bad_cursor(task);
    }
    enum errc code = listing.endpoint != NULL
                         ? admin_list_new(task, &out->machines, &part_shape, PAGE_ROWS)
                         : ERR_NO_MEMORY;

    if (code == OK) {
        code = view_each_directory_entry(task->view, prefix.text, in->after, list_entry, &listing);
    }
    return code == OK ? listing.code : code;
}

const struct op op_admin_list_machines = {
    ADMIN_OP(READ, "ListMachines", "POST /v1/machines/list", FOR_ADMINISTRATORS),
    .summary = "List the invited and enrolled machines, a page at a time",
    .in = &page_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.run = list_machines,
};
