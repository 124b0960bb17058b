#include "api/admin/secret_restore_endpoint.h"

#include "api/restore/import_plan.h"
#include "api/restore/restore_plan.h"
#include "api/service_event.h"
#include "crypto/digest.h"
#include "model/secret_id.h"
#include "replication/wire.h"
#include "storage/vault.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Secrets that are looked at before the worker goes on with its other exchanges. */
enum { TURN = 16 };

/* The admin request's own, from the document to the answer. */
struct restore_work {
    struct wire_memory memory;
    Redoubt__PastSecrets *past; /* owned, in `memory` */
    struct view *view;          /* owned: the region as it is, while the commands are made */
    struct restore_commands commands;
    size_t ends[RESTORE_ROWS]; /* of each row's commands, among all of them */
    struct restore_page page;
    enum restore_outcome done[RESTORE_ROWS]; /* also where a later command was refused */
    bool has_made_key;
};

static void work_free(void *arg) {
    struct restore_work *work = arg;

    redoubt__past_secrets__free_unpacked(work->past, &work->memory.allocator);
    restore_commands_fini(&work->commands);
    view_free(work->view);
    free(work);
}

/* --- what is asked --- */

static bool text_is(const char *text, size_t most) {
    return text != NULL && text[0] != '\0' && strlen(text) <= most;
}

static bool is_import(const struct admin_request *admin) {
    return strcmp(admin->row->path, SECRET_IMPORT_PATH) == 0;
}

/* Only a secret of another place may have none. */
static bool suffix_is_whole(const struct admin_request *admin, const char *suffix) {
    return suffix == NULL || suffix[0] == '\0' ? is_import(admin)
                                               : strlen(suffix) == LIMIT_ARN_SUFFIX;
}

static bool versions_are_whole(const Redoubt__Secret *secret) {
    for (size_t i = 0; i < secret->n_versions; i++) {
        if (!text_is(secret->versions[i]->id, LIMIT_TOKEN) ||
            secret->versions[i]->n_stages > LIMIT_STAGES_MOST) {
            return false;
        }
    }
    for (size_t i = 0; i < secret->n_tags; i++) {
        if (secret->tags[i]->key == NULL) {
            return false;
        }
    }
    return secret->n_versions <= LIMIT_VERSIONS;
}

/* What the plan takes for granted; the rest is for the commands to judge. */
static bool is_whole(const struct admin_request *admin, const Redoubt__PastSecret *past) {
    const Redoubt__Secret *secret = past->secret;

    if (past->account == NULL || strcmp(past->account, admin->ask.account) != 0 || secret == NULL ||
        !text_is(secret->name, LIMIT_NAME) || !suffix_is_whole(admin, secret->suffix) ||
        !versions_are_whole(secret) ||
        (secret->replica_of != NULL && secret->replica_of->region == NULL)) {
        return false;
    }
    for (size_t i = 0; i < past->n_values; i++) {
        if (past->values[i]->version_id == NULL ||
            past->values[i]->plaintext.len > LIMIT_VALUE_MOST) {
            return false;
        }
    }
    for (size_t i = 0; i < past->n_links; i++) {
        if (past->links[i]->region == NULL) {
            return false;
        }
    }
    return true;
}

static enum errc read_document(const struct admin_request *admin, struct restore_work *work) {
    const char *text = admin->ask.document != NULL ? admin->ask.document : "";
    const size_t len = strlen(text);
    uint8_t *bytes = wipe_malloc(len + 1);
    size_t n = 0;
    bool is_good = bytes != NULL && base64_decode(text, len, bytes, &n);

    wire_memory_init(&work->memory, LIMIT_PEER_DECODE);
    if (is_good) {
        work->past = redoubt__past_secrets__unpack(&work->memory.allocator, n, bytes);
    }
    wipe_free(bytes);
    is_good = work->past != NULL && work->past->n_secrets <= RESTORE_ROWS;
    for (size_t i = 0; is_good && i < work->past->n_secrets; i++) {
        is_good = is_whole(admin, work->past->secrets[i]);
    }
    return is_good ? OK : ERR_MALFORMED;
}

/* --- what is done --- */

static int64_t now_of(const struct service *service) {
    return service->clock != NULL ? region_clock_date_ms(service->clock)
                                  : world_wall_ms(service->world);
}

static void write_arn(const struct admin_request *admin, size_t i, char out[ARN_MAX]) {
    const struct restore_work *work = admin->work;
    const struct restore_row *row = &work->page.rows[i];

    secret_arn(out, ARN_MAX, admin->service->region, row->account, row->name, row->suffix);
}

/* For the record of a request whose end is not known: each of these may have come back. */
static void name_secrets(struct admin_request *admin) {
    const struct restore_work *work = admin->work;
    struct buf *asked = &admin->event.asked;
    const char *comma = "";
    char arn[ARN_MAX];

    admin->event.account = admin->ask.account;
    buf_init(asked, ADMIN_ANSWER_MAX);
    buf_append_str(asked, "{\"secretIdList\":[");
    for (size_t i = 0; i < work->page.n; i++) {
        if (work->ends[i] > (i == 0 ? 0 : work->ends[i - 1])) {
            write_arn(admin, i, arn);
            buf_printf(asked, "%s\"%s\"", comma, arn);
            comma = ",";
        }
    }
    buf_append_str(asked, "]}");
}

/* The secrets that have come back, or are changed: an event for each. */
static void record(struct admin_request *admin) {
    const struct restore_work *work = admin->work;
    struct buf *done = &admin->event.done;
    char arn[ARN_MAX];

    buf_fini(&admin->event.asked);
    buf_init(done, ADMIN_ANSWER_MAX);
    for (size_t i = 0; i < work->page.n; i++) {
        if (work->done[i] != RESTORE_UNCHANGED) {
            write_arn(admin, i, arn);
            buf_printf(done, "{\"arn\":\"%s\",\"outcome\":\"%s\"}\n", arn,
                       restore_outcome_name(work->done[i]));
        }
    }
    admin->event.is_nothing = done->len == 0;
}

static void tell_rotation(struct admin_request *admin, size_t i, const Redoubt__Result *result) {
    char arn[ARN_MAX];
    struct rotation_event event = {
        .account = admin->ask.account, .arn = arn, .time_ms = now_of(admin->service)};

    if (result->ended_rotation != NULL) {
        write_arn(admin, i, arn);
        rotation_event_end(result->ended_rotation, &event);
        service_event_rotation(&admin->event.events, admin->service, &event);
    }
}

/* The first refusal among a secret's commands. */
static void look_at_row(struct admin_request *admin, struct restore_work *work, size_t i) {
    struct restore_row *row = &work->page.rows[i];
    const enum restore_outcome planned = row->outcome;

    for (size_t k = i == 0 ? 0 : work->ends[i - 1]; k < work->ends[i]; k++) {
        const Redoubt__Result *result = admin->many[k]->result;
        tell_rotation(admin, i, result);
        if (result->code == OK) {
            work->done[i] = planned;
        } else if (row->outcome != RESTORE_REFUSED) {
            row->outcome = RESTORE_REFUSED;
            (void)snprintf(row->note, sizeof(row->note), "%s",
                           result->message != NULL ? result->message
                                                   : errc_sentence((enum errc)result->code));
        }
    }
}

static void answer(struct admin_request *admin) {
    struct restore_work *work = admin->work;

    for (size_t i = 0; i < admin->n_many; i++) {
        const struct proposal *proposal = admin->many[i];
        if (proposal->code != OK) {
            /* Whoever asks again gets what is left. */
            const enum errc code = admin->is_committed                ? ERR_OUTCOME_UNKNOWN
                                   : proposal->code == ERR_NOT_LEADER ? ERR_UNAVAILABLE
                                                                      : proposal->code;
            admin_fail(admin, code, "%s", errc_sentence(code));
            return;
        }
    }
    buf_init(&admin->event.events, LIMIT_AUDIT_EVENTS);
    for (size_t i = 0; i < work->page.n; i++) {
        look_at_row(admin, work, i);
    }
    record(admin);
    admin_reply_json(admin, &restore_page_json, &work->page);
}

static void plan_page(struct admin_request *admin);

static void read_state(struct admin_request *admin) {
    if (!is_import(admin) || admin_needs_level(admin, COMMAND_SECRET_IMPORT)) {
        admin_read(admin, plan_page);
    }
}

/* The first secret of an account makes it. */
static void make_key(struct admin_request *admin) {
    const struct service *service = admin->service;
    struct restore_work *work = admin->work;
    Redoubt__KeyCreate create = REDOUBT__KEY_CREATE__INIT;
    struct err err;
    enum errc code = work->has_made_key ? err_default(&err, ERR_INTERNAL_SERVICE)
                                        : vault_new_key(service->keyring, service->world,
                                                        admin->ask.account, &create.key, &err);

    if (code != OK) {
        admin_fail(admin, code, "%s", err.message);
        return;
    }
    work->has_made_key = true;
    create.account = admin->ask.account;
    create.alias = (char *)(uintptr_t)VAULT_DEFAULT_ALIAS;
    admin_propose(admin, COMMAND_KEY_CREATE, &create.base, read_state);
    redoubt__key__free_unpacked(create.key, NULL);
}

/* *ret_is_done: all have been looked at. */
static enum errc plan_turn(struct admin_request *admin, bool *ret_is_done, struct err *err) {
    const struct service *service = admin->service;
    struct restore_work *work = admin->work;
    struct lockout_checker lockouts = {.region = service->region,
                                       .principals.credentials = service->credentials};
    const struct restore_context context = {
        .view = work->view,
        .keyring = service->keyring,
        .region = service->region,
        .quotas = service->quotas != NULL ? service->quotas : &quotas_default,
        .world = service->world,
        .regions = service->regions,
        .lockouts = &lockouts,
        .now_ms = now_of(service),
        .is_dry_run = admin_how_has(&admin->ask, SECRET_RESTORE_DRY_RUN),
        .takes_namesake = admin_how_has(&admin->ask, SECRET_RESTORE_NAMESAKE),
        .forces_links = admin->ask.force,
    };
    enum errc code = OK;

    for (int i = 0; code == OK && i < TURN && work->page.n < work->past->n_secrets; i++) {
        const size_t at = work->page.n++;
        code = (is_import(admin) ? import_plan : restore_plan)(
            &context, work->past->secrets[at], &work->commands, &work->page.rows[at], err);
        work->ends[at] = work->commands.n;
    }
    lockout_checker_fini(&lockouts);
    *ret_is_done = work->page.n == work->past->n_secrets;
    return code;
}

static void propose(struct admin_request *admin) {
    struct restore_work *work = admin->work;

    view_free(work->view);
    work->view = NULL;
    if (work->commands.n == 0) {
        answer(admin);
        return;
    }
    admin->many = work->commands.items;
    admin->n_many = work->commands.n;
    work->commands = (struct restore_commands){.items = NULL};
    name_secrets(admin);
    admin_propose_all(admin, answer);
}

static void go_on(struct admin_request *admin) {
    bool is_done;
    struct err err;
    enum errc code = plan_turn(admin, &is_done, &err);

    if (code == ERR_RESOURCE_NOT_FOUND) {
        make_key(admin);
    } else if (code != OK) {
        admin_fail(admin, code, "%s", err.message);
    } else if (is_done) {
        propose(admin);
    } else {
        admin_pause(admin, go_on);
    }
}

static void plan_page(struct admin_request *admin) {
    struct restore_work *work = admin->work;

    restore_commands_fini(&work->commands);
    view_free(work->view);
    work->page.n = 0;
    work->view = view_new(admin->service->engine);
    if (work->view == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else {
        go_on(admin);
    }
}

void secret_restore_run(struct admin_request *admin) {
    struct restore_work *work = calloc(1, sizeof(*work));

    if (work == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    if (admin->work != NULL) { /* this node leads once more */
        admin->work_free(admin->work);
    }
    admin->work = work;
    admin->work_free = work_free;
    admin->event.is_nothing = admin_how_has(&admin->ask, SECRET_RESTORE_DRY_RUN);
    if (!admin_needs_how(admin, SECRET_RESTORE_DRY_RUN " " SECRET_RESTORE_NAMESAKE)) {
        return;
    }
    if (!account_is_valid(admin->ask.account) || read_document(admin, work) != OK) {
        admin_fail(admin, ERR_MALFORMED,
                   "document: secrets of the account, as redoubt backup "
                   "restore-secret and redoubt import write them");
        return;
    }
    read_state(admin);
}
