/* WatchSecrets, the change feed (docs/reference/change-feed.md). The operation is Redoubt's own,
 * but it is signed and routed like a read of Secrets Manager. This file runs one pass of a request
 * (api/feed/watch_pass.h). */
#include "api/access/authorize.h"
#include "api/feed/feed_cursor.h"
#include "api/feed/watch_group.h"
#include "crypto/digest.h"
#include "model/secret_id.h"
#include "storage/lives.h"

#include <string.h>

static const struct str_rule secret_id_rule = {.min = 1, .max = LIMIT_SECRET_ID};
static const struct str_rule type_rule = {
    .values = (const char *const[]){"Value", "Deleted", "Metadata", NULL}};

#define IN(X)                                                                                      \
    X(STRS, ids, "SecretIdList", F_NONE, 1, WATCH_IDS_MAX, &secret_id_rule)                        \
    X(STR, prefix, "Prefix", F_NONE, 0, LIMIT_NAME, NULL)                                          \
    X(STR, cursor, "Cursor", F_UNTOLD, 1, FEED_CURSOR_MAX, NULL)                                   \
    X(INT, wait_s, "WaitSeconds", F_NONE, 0, WATCH_WAIT_MAX_S, NULL)

#define CHANGE(X)                                                                                  \
    OP_PLAIN(X, STR, id, "SecretId")                                                               \
    OP_OF(X, STR, type, "Type", type_rule)

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, changes, "Changes", part_shape)                                                 \
    OP_PLAIN(X, BOOL, reset, "Reset")                                                              \
    X(STR, cursor, "Cursor", F_UNTOLD, 0, SHAPE_NO_MAX, NULL)                                      \
    OP_PLAIN(X, INT, suggested_wait_s, "SuggestedWaitSeconds")                                     \
    OP_PLAIN(X, BOOL, roaming, "Roaming")

OP_IN(IN)
OP_PART(CHANGE)
OP_OUT(OUT)
OP_READS(in, out)

static const char *secret_at(const void *in, size_t index, char room[LIMIT_SECRET_ID + 1]) {
    const struct str_list *ids = &((const struct in *)in)->ids;

    return index < ids->n ? ids->items[index] : NULL;
}

const struct op op_secretsmanager_watch_secrets = {
    READS(secretsmanager, "WatchSecrets", in, out),
    .summary = "Wait until secrets change, and name them (not an operation of AWS)",
    .resource = RESOURCE_ANY,
    .is_free = true,
    .is_watch = true,
    .secret_at = secret_at,
    .errors = ERRS(ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST, ERR_INTERNAL_SERVICE),
};

unsigned watch_wait_ms(const void *in) {
    const struct in *request = in;

    if (request->cursor == NULL) {
        return 0;
    }
    return (unsigned)(request->wait_s.present ? request->wait_s.value : WATCH_WAIT_DEFAULT_S) *
           1000;
}

/* --- the selection --- */

struct watch {
    struct op_context *context;
    const struct in *in;
    struct watch_pass *pass;
    struct watch_scan scan;
    char selection[2 * DIGEST_SIZE + 1];
    uint64_t rights;
    struct group_position in_group; /* the position that this pass has reached */
};

static enum errc select_list(struct watch *watch) {
    struct op_context *context = watch->context;
    const struct str_list *ids = &watch->in->ids;
    struct watched_secret *secrets = arena_alloc(context->arena, ids->n * sizeof(*secrets));
    struct watch_key *keys = arena_alloc(context->arena, ids->n * sizeof(*keys));

    for (size_t i = 0; i < ids->n && !context->arena->failed; i++) {
        struct secret_id id;
        const enum errc code = secret_id_parse(ids->items[i], &id, context->err);

        if (code != OK) {
            return code;
        }
        const char *account = id.is_arn ? id.account : context->caller->account;
        keys[i] = watch_key_of(account, id.name, false);
        secrets[i] = (struct watched_secret){.id = ids->items[i],
                                             .account = arena_strdup(context->arena, account),
                                             .name = arena_strdup(context->arena, id.name),
                                             .suffix = arena_strdup(context->arena, id.suffix),
                                             .hash = keys[i].hash};
    }
    if (context->arena->failed) {
        return op_no_memory(context);
    }
    watch->scan.secrets = secrets;
    watch->scan.n_secrets = ids->n;
    watch->pass->keys = keys;
    watch->pass->n_keys = ids->n;
    for (size_t i = 0; i < ids->n; i++) {
        const enum errc code = watched_secret_authorize(context, &secrets[i]);

        if (code != OK) {
            return code;
        }
        keys[i].skips_metadata = secrets[i].sight == SIGHT_VALUE;
    }
    return OK;
}

/* Only a caller who may list secrets can learn names that the request does not contain. */
static enum errc select_prefix(struct watch *watch) {
    struct op_context *context = watch->context;
    const struct access_question list = {.action = "secretsmanager:ListSecrets"};
    const char *prefix = watch->in->prefix != NULL ? watch->in->prefix : "";
    struct watch_key *key = arena_alloc(context->arena, sizeof(*key));

    if (key == NULL) {
        return op_no_memory(context);
    }
    if (prefix[0] != '\0' && !op_is_made_of(prefix, WORD_CHARACTERS "/+=.@-!")) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "Prefix must be the beginning of a secret's name. It can have letters, "
                       "digits and the characters /_+=.@-! but no wildcards.");
    }
    *key = watch_key_of(context->caller->account, prefix, true);
    watch->scan.prefix = prefix;
    watch->pass->keys = key;
    watch->pass->n_keys = 1;
    const enum errc code = authorize(context, &list);
    return code == OK ? watch_rights_of(context, &watch->rights) : code;
}

/* The order of the ids does not matter, so their digests are added up. */
static void describe_selection(struct watch *watch) {
    const struct str_list *ids = &watch->in->ids;
    uint8_t sum[DIGEST_SIZE] = {0}, one[DIGEST_SIZE];

    if (!ids->present) { /* the NUL sets a prefix apart from a list with that name */
        digest_sha256(watch->scan.prefix, strlen(watch->scan.prefix) + 1, sum);
    }
    for (size_t i = 0; i < ids->n; i++) {
        digest_sha256(ids->items[i], strlen(ids->items[i]), one);
        for (size_t k = 0; k < sizeof(sum); k += sizeof(uint64_t)) {
            put_le64(sum + k, get_le64(sum + k) + get_le64(one + k));
        }
    }
    hex_encode(sum, sizeof(sum), watch->selection);
}

/* One secret that the caller may not see refuses the whole request, so the cursor never passes a
 * change that was withheld. A removed secret has lost the tags and the policy that gave access, but
 * its removal is still reported. */
static enum errc check_sights(struct watch *watch) {
    const struct watch_scan *scan = &watch->scan;

    for (size_t i = 0; i < scan->n_secrets; i++) {
        struct watched_secret *secret = &scan->secrets[i];

        if (secret->sight == SIGHT_NONE && (!secret->has_removal || scan->walk.is_lost)) {
            /* Later secrets have overwritten the message of the refusal. */
            const enum errc code = watched_secret_authorize(watch->context, secret);
            return code != OK ? code : ERR_ACCESS_DENIED;
        }
    }
    return OK;
}

/* --- the cursor --- */

static struct feed_scope scope_of(struct watch *watch) {
    if (watch->selection[0] == '\0') {
        describe_selection(watch);
    }
    return (struct feed_scope){.region = watch->context->region,
                               .account = watch->context->caller->account,
                               .selection = watch->selection};
}

static uint64_t own_issuer(const struct watch *watch) {
    const char *region = watch->context->region;

    return fnv1a(FNV1A_START, region, strlen(region));
}

/* Leaves the progress without a source if the cursor is not from this region's history. */
static enum errc take_own_position(struct watch *watch, const struct feed_cursor *cursor) {
    Redoubt__Moment moment = REDOUBT__MOMENT__INIT;
    Redoubt__Lives *lives = NULL;
    const enum errc code = view_lives(watch->context->view, &lives);

    moment.life = cursor->life;
    moment.index = cursor->index;
    /* The client may have read values that a restore to a later position has discarded. */
    watch->scan.walk.needs_anchor = cursor->life != lives_present(lives);
    if (code == OK && lives_have(lives != NULL ? lives->items : NULL,
                                 lives != NULL ? lives->n_items : 0, &moment)) {
        watch->pass->progress.source = WATCH_FROM_REGION;
        watch->pass->progress.position = cursor->index;
    }
    redoubt__lives__free_unpacked(lives, NULL);
    return code;
}

static enum errc read_cursor(struct watch *watch) {
    const struct feed_scope scope = scope_of(watch);
    const char *text = watch->in->cursor;
    struct group_cursor cursor = {.issuer = own_issuer(watch)};
    const enum errc code =
        strlen(text) == GROUP_CURSOR_TEXT - 1
            ? group_cursor_open(watch->context, &scope, text, &cursor)
            : feed_cursor_open(watch->context->keyring, &scope, text, &cursor.local);

    if (code != OK) {
        return code == ERR_INVALID_NEXT_TOKEN ? OK : code;
    }
    const bool is_own = cursor.issuer == own_issuer(watch);

    watch->pass->progress =
        (struct watch_progress){.source = is_own ? WATCH_FROM_NOWHERE : WATCH_FROM_GROUP_LOG,
                                .rights = cursor.local.rights,
                                .in_group = cursor.position,
                                .is_roaming = cursor.is_roaming || !is_own};
    return is_own ? take_own_position(watch, &cursor.local) : OK;
}

static enum errc find_own_position(const struct watch *watch, struct feed_cursor *ret) {
    const struct view *view = watch->context->view;
    Redoubt__Lives *lives = NULL;
    const enum errc code = view_lives(view, &lives);

    *ret = (struct feed_cursor){
        .life = lives_present(lives), .index = watch->scan.walk.position, .rights = watch->rights};
    redoubt__lives__free_unpacked(lives, NULL);
    return code == OK && watch->pass->outcome == WATCH_RESET ? view_applied(view, &ret->index)
                                                             : code;
}

static enum errc write_cursor(struct watch *watch, struct out *out) {
    struct op_context *context = watch->context;
    const struct watch_scan *scan = &watch->scan;
    const struct feed_scope scope = scope_of(watch);
    const bool is_reset = watch->pass->outcome == WATCH_RESET;
    const bool has_own_position = is_reset || !scan->reads_group_log || scan->walk.is_complete;
    struct group_cursor cursor = {.issuer = has_own_position ? own_issuer(watch) : 0,
                                  .position = watch->in_group,
                                  .is_roaming = watch->pass->progress.is_roaming};
    char *text = arena_alloc(context->arena, GROUP_CURSOR_TEXT);
    enum errc code = text != NULL ? find_own_position(watch, &cursor.local) : ERR_NO_MEMORY;

    if (code == OK && has_own_position) {
        code = watch_group_advance(scan, is_reset, &cursor.position);
    }
    out->cursor = text;
    if (code != OK || cursor.position.group == 0) {
        return code == OK
                   ? feed_cursor_seal(context->keyring, context->world, &scope, &cursor.local, text)
                   : code;
    }
    return group_cursor_seal(context, &scope, &cursor, text);
}

/* --- the outcome --- */

static enum watch_outcome outcome_of(const struct watch *watch) {
    const struct watch_scan *scan = &watch->scan;
    const struct watch_pass *pass = watch->pass;
    const bool has_other_rights = watch->rights != pass->progress.rights;
    const bool is_answered = scan->n_found > 0 || pass->must_answer || pass->is_due;

    if (scan->walk.is_lost || (has_other_rights && pass->is_first) ||
        (pass->progress.is_roaming && is_answered && watch_group_has_lost(scan, watch->in_group))) {
        return WATCH_RESET;
    }
    /* A hidden change may have caused this pass. The reset for new rights therefore waits until the
     * request would be answered anyway. */
    if (scan->n_found > 0) {
        return has_other_rights ? WATCH_RESET : WATCH_CHANGES;
    }
    if (pass->must_answer || (pass->is_due && scan->walk.is_complete)) {
        return has_other_rights ? WATCH_RESET : WATCH_EMPTY;
    }
    if (scan->is_unconfirmed) {
        return pass->is_majority_late ? WATCH_RESET : WATCH_UNCONFIRMED;
    }
    return scan->walk.is_complete ? WATCH_IDLE : WATCH_BEHIND;
}

static enum errc write_reply(struct watch *watch, struct out *out) {
    const struct watch_scan *scan = &watch->scan;
    const size_t n = watch->pass->outcome == WATCH_CHANGES ? scan->n_found : 0;
    struct part *changes = arena_alloc(watch->context->arena, (n + 1) * sizeof(*changes));

    if (changes == NULL) {
        return op_no_memory(watch->context);
    }
    for (size_t i = 0; i < n; i++) {
        const enum recent_kind kind = scan->found[i].kind;

        changes[i] = (struct part){.id = scan->found[i].id,
                                   .type = kind == RECENT_VALUE      ? "Value"
                                           : kind == RECENT_METADATA ? "Metadata"
                                                                     : "Deleted"};
    }
    out->changes = (struct shape_list){.present = true, .items = changes, .n = n};
    out->reset = op_bool(watch->pass->outcome == WATCH_RESET);
    out->suggested_wait_s = op_int(watch->pass->suggested_wait_s);
    out->roaming = (struct opt_bool){.present = watch->pass->progress.is_roaming, .value = true};
    return write_cursor(watch, out);
}

/* Sets the outcome. The position stays as it is after an error. */
static enum errc scan_changes(struct watch *watch) {
    struct watch_progress *progress = &watch->pass->progress;
    struct recent_walk *walk = &watch->scan.walk;
    enum errc code = progress->source == WATCH_FROM_NOWHERE && watch->in->cursor != NULL
                         ? read_cursor(watch)
                         : OK;

    walk->position = progress->position;
    walk->is_lost = progress->source == WATCH_FROM_NOWHERE;
    watch->in_group = progress->in_group;
    if (code == OK && !walk->is_lost) {
        code = progress->source == WATCH_FROM_REGION
                   ? watch_scan_run(&watch->scan)
                   : watch_group_scan(&watch->scan, &watch->in_group);
    }
    watch->pass->outcome = outcome_of(watch);
    code = code == OK ? check_sights(watch) : code;
    if (code == OK && watch->pass->outcome >= WATCH_IDLE) {
        progress->source = walk->is_complete ? WATCH_FROM_REGION : progress->source;
        progress->position = walk->position;
        progress->in_group = watch->in_group;
    }
    return code;
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct watch watch = {
        .context = context, .in = in, .pass = context->watch, .scan = {.context = context}};

    if (in->ids.present && in->prefix != NULL) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "Either 'SecretIdList' or 'Prefix' may be provided, but not both.");
    }
    enum errc code = in->ids.present ? select_list(&watch) : select_prefix(&watch);
    code = code == OK ? scan_changes(&watch) : code;
    return code == OK && watch.pass->outcome < WATCH_IDLE ? write_reply(&watch, out) : code;
}
