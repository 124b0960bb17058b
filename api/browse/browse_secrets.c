/* BrowseSecrets, the operation behind the console's list (docs/reference/browse.md). The operation
 * is Redoubt's own, but it is signed and routed like a read of Secrets Manager. */
#include "api/browse/browse_scan.h"
#include "api/operations/next_token.h"
#include "api/secretsmanager/list_page.h"
#include "api/secretsmanager/op_group.h"

#include <string.h>

static const char *const state_names[] = {
#define X(symbol, name) [BROWSE_##symbol] = (name),
    BROWSE_STATES(X)
#undef X
        NULL};
static const char *const order_names[] = {
    [BROWSE_BY_NAME] = "name",           [BROWSE_BY_CHANGE] = "last-changed-date",
    [BROWSE_BY_REPLICAS] = "replicas",   [BROWSE_BY_ROTATION] = "rotation",
    [BROWSE_BY_RELEVANCE] = "relevance", NULL};

static const struct str_rule state_rule = {.values = state_names};
static const struct str_rule sort_by_rule = {.values = order_names};
static const struct str_rule sort_order_rule = {.values =
                                                    (const char *const[]){"asc", "desc", NULL}};
static const struct str_rule access_rule = {
    .values = (const char *const[]){"All", "Granted", "None", NULL}};
static const struct str_rule rotation_rule = {
    .values = (const char *const[]){"Scheduled", "Running", "Failing", "Overdue", "Unfinished",
                                    "AtPrimary", NULL}};

#define IN(X)                                                                                      \
    X(STR, prefix, "Prefix", F_NONE, 0, LIMIT_NAME, NULL)                                          \
    X(STR, search, "Search", F_NONE, 0, BROWSE_SEARCH_MAX, NULL)                                   \
    X(STR, tag, "Tag", F_NONE, 1, LIMIT_TAG_KEY + 1 + LIMIT_TAG_VALUE, NULL)                       \
    OP_OF(X, STR, state, "State", state_rule)                                                      \
    OP_OF(X, STR, sort_by, "SortBy", sort_by_rule)                                                 \
    OP_OF(X, STR, sort_order, "SortOrder", sort_order_rule)                                        \
    OP_PLAIN(X, BOOL, needs_counts, "IncludeCounts")                                               \
    X(INT, max_results, "MaxResults", F_NONE, 1, LIMIT_LIST_PAGE, NULL)                            \
    X(STR, next_token, "NextToken", F_NONE, 1, LIMIT_NEXT_TOKEN, NULL)

#define ENTRY(X)                                                                                   \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)                                                                                     \
    OP_PLAIN(X, STR, description, "Description")                                                   \
    OP_OF(X, LIST, tags, "Tags", op_tag_shape)                                                     \
    OP_PLAIN(X, TIME, changed, "LastChangedDate")                                                  \
    OP_PLAIN(X, TIME, deleted, "DeletedDate")                                                      \
    OP_PLAIN(X, STR, primary_region, "PrimaryRegion")                                              \
    OP_PLAIN(X, STR, group, "FailoverGroup")                                                       \
    OP_REPLICATION(X)                                                                              \
    OP_OF(X, LIST, copies, "CrossAccountReplicas", op_account_replica_shape)                       \
    OP_PLAIN(X, BOOL, hides_replicas, "ReplicasHidden")                                            \
    OP_OF(X, STR, rotation, "RotationState", rotation_rule)                                        \
    OP_PLAIN(X, TIME, next_rotation, "NextRotationDate")

#define FOLDER(X)                                                                                  \
    OP_NAME(X)                                                                                     \
    OP_PLAIN(X, INT, n_secrets, "SecretCount")                                                     \
    OP_PLAIN(X, INT, n_failing, "FailingCount")                                                    \
    OP_PLAIN(X, BOOL, has_folders, "HasFolders")

#define COUNT(X)                                                                                   \
    OP_OF(X, STR, state, "State", state_rule)                                                      \
    OP_PLAIN(X, INT, n_secrets, "SecretCount")

#define OUT(X)                                                                                     \
    OP_OF(X, STR, access, "Access", access_rule)                                                   \
    OP_OF(X, LIST, secrets, "SecretList", part_shape)                                              \
    OP_PLAIN(X, INT, n_matches, "MatchCount")                                                      \
    OP_PLAIN(X, INT, offset, "Offset")                                                             \
    OP_PLAIN(X, STR, next_token, "NextToken")                                                      \
    OP_PLAIN(X, STR, previous_token, "PreviousToken")                                              \
    OP_OF(X, LIST, counts, "Counts", count_shape)                                                  \
    OP_OF(X, LIST, folders, "Folders", folder_shape)                                               \
    OP_PLAIN(X, INT, n_folders, "FolderCount")                                                     \
    OP_PLAIN(X, BOOL, has_gaps, "Incomplete")

#define FIELD_OF_FOLDER(...) OP_FIELD(struct folder, __VA_ARGS__)
#define FIELD_OF_COUNT(...)  OP_FIELD(struct count, __VA_ARGS__)

OP_IN(IN)
OP_PART(ENTRY)
DECLARE_SHAPE_STRUCT(folder, FOLDER)
OP_SHAPE(folder, struct folder, FIELD_OF_FOLDER, FOLDER)
DECLARE_SHAPE_STRUCT(count, COUNT)
OP_SHAPE(count, struct count, FIELD_OF_COUNT, COUNT)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_secretsmanager_browse_secrets = {
    READS(secretsmanager, "BrowseSecrets", in, out),
    .summary = "The secrets that the caller may list, with folders and counts (not an operation of "
               "AWS)",
    .resource = RESOURCE_ANY,
    .is_free = true,
    .errors = ERRS(ERR_INVALID_PARAMETER, ERR_INVALID_NEXT_TOKEN, ERR_INTERNAL_SERVICE),
};

struct browse {
    struct out *out;
    struct next_token_scope scope;
    struct list_turns turns;
    struct browse_scan scan;
};

/* --- the reply --- */

static enum errc seal(struct op_context *context, const struct browse *browse,
                      const struct list_position *position, const char **ret) {
    char *token = arena_alloc(context->arena, NEXT_TOKEN_TEXT);

    *ret = token;
    return token != NULL
               ? next_token_seal(context->keyring, &browse->scope, position, token, context->err)
               : op_no_memory(context);
}

/* The secret may have changed since the scan has passed it, so it is authorized again. */
static enum errc add_entry(struct op_context *context, struct browse *browse,
                           const Redoubt__Groups *groups, const char *name, struct part *entries) {
    Redoubt__Secret *secret = NULL;
    struct view_links links = {.n = 0};
    struct browse_facts facts = {.is_visible = false};
    const struct op_summary *shown = &facts.described;
    enum errc code = view_secret_labelled(context->view, context->account, name, &secret);

    if (code != OK || secret == NULL) {
        return code != OK ? err_default(context->err, code) : OK;
    }
    code = view_links(context->view, context->account, name, &links);
    code = code == OK
               ? browse_facts_of(context, &browse->scan.rights, groups, secret, &links, &facts)
               : err_default(context->err, code);
    view_links_free(&links);
    if (code == OK && facts.is_visible) {
        code = op_summary(context, secret, &facts.described);
        entries[browse->out->secrets.n++] = (struct part){
            .arn = shown->arn,
            .name = shown->name,
            .description = shown->description,
            .tags = shown->tags,
            .changed = shown->changed,
            .deleted = shown->deleted,
            .primary_region = shown->primary_region,
            .group = facts.group != NULL ? arena_strdup(context->arena, facts.group) : NULL,
            .replication = shown->replication,
            .copies = shown->account_replicas,
            .hides_replicas = {.present = facts.hides_replicas, .value = true},
            .rotation = facts.rotation,
            .next_rotation = shown->next_rotation};
    }
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

static enum errc write_page(struct op_context *context, struct browse *browse) {
    /* Authorizing a secret allocates about as much of the arena as its entry does, so this limit is
     * higher than the limit on the size of a list's page. */
    const size_t arena_end = context->arena->used + (size_t)4 * LIMIT_LIST_BYTES;
    const struct browse_scan *scan = &browse->scan;
    struct part *entries = arena_alloc(context->arena, scan->page.room * sizeof(*entries));
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct out *out = browse->out;
    size_t n = 0;
    enum errc code = entries != NULL ? view_groups(context->view, &groups) : ERR_NO_MEMORY;

    if (code != OK) {
        return err_default(context->err, code);
    }
    out->secrets = (struct shape_list){.present = true, .items = entries};
    out->n_matches = op_int(scan->n_earlier + scan->n_later);
    out->offset = op_int(scan->n_earlier);
    for (; code == OK && n < scan->page.n && context->arena->used < arena_end; n++) {
        code = add_entry(context, browse, groups, scan->page.items[n]->name, entries);
    }
    if (code == OK && (int64_t)n < scan->n_later) {
        code = seal(context, browse, scan->page.items[n - 1], &out->next_token);
    }
    if (code == OK && scan->earlier.n == scan->earlier.room) {
        code =
            seal(context, browse, scan->earlier.items[scan->earlier.n - 1], &out->previous_token);
    }
    return code;
}

static enum errc write_counts(struct op_context *context, const struct browse_scan *scan,
                              struct out *out) {
    struct count *counts = arena_alloc(context->arena, BROWSE_N_STATES * sizeof(*counts));
    struct folder *folders = arena_alloc(context->arena, (scan->n_folders + 1) * sizeof(*folders));

    if (counts == NULL || folders == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; i < BROWSE_N_STATES; i++) {
        counts[i] = (struct count){.state = state_names[i], .n_secrets = op_int(scan->counts[i])};
    }
    for (size_t i = 0; i < scan->n_folders; i++) {
        folders[i] = (struct folder){.name = scan->folders[i].name,
                                     .n_secrets = op_int(scan->folders[i].n_secrets),
                                     .n_failing = op_int(scan->folders[i].n_failing),
                                     .has_folders = op_bool(scan->folders[i].has_folders)};
    }
    out->counts = (struct shape_list){.present = true, .items = counts, .n = BROWSE_N_STATES};
    out->folders = (struct shape_list){.present = true, .items = folders, .n = scan->n_folders};
    out->n_folders = op_int(scan->n_all_folders);
    return OK;
}

static enum errc take_turn(struct op_context *context, void *arg) {
    struct browse *browse = arg;
    struct browse_scan *scan = &browse->scan;
    enum errc code = browse_scan_continue(context, scan, list_turns_effort(&browse->turns));

    if (code == OK && !scan->is_complete) {
        if (context->is_last_turn) {
            return err_set(context->err, ERR_UNAVAILABLE,
                           "There are too many secrets to examine within the time for one request. "
                           "Choose a folder with Prefix, or narrow the list with Search or Tag.");
        }
        return list_turns_continue(context, &browse->turns, (struct op_turn){take_turn, browse});
    }
    list_turns_end(&browse->turns);
    code = code == OK ? write_page(context, browse) : code;
    if (code == OK && scan->query.needs_counts) {
        code = write_counts(context, scan, browse->out);
    }
    browse->out->has_gaps = op_bool(scan->has_gaps);
    return code == OK ? op_done(context) : code;
}

/* --- the request --- */

/* The shape has admitted only the names of the list. An absent member means the first. */
static unsigned index_of(const char *const *names, const char *name) {
    unsigned i = 0;

    while (name != NULL && strcmp(names[i], name) != 0) {
        i++;
    }
    return i;
}

static enum errc read_words(struct op_context *context, const char *search,
                            struct browse_query *query) {
    for (search += strspn(search, " "); search[0] != '\0'; search += strspn(search, " ")) {
        const size_t len = strcspn(search, " ");

        if (query->n_words == BROWSE_WORDS_MAX) {
            return err_set(context->err, ERR_INVALID_PARAMETER,
                           "The search has more than %d words. Leave some of them out.",
                           BROWSE_WORDS_MAX);
        }
        query->words[query->n_words++] = arena_strndup(context->arena, search, len);
        search += len;
    }
    return op_done(context);
}

static enum errc read_query(struct op_context *context, const struct in *in,
                            struct browse *browse) {
    struct browse_query *query = &browse->scan.query;
    const char *search = in->search != NULL ? in->search : "";

    *query = (struct browse_query){.prefix = in->prefix != NULL ? in->prefix : "",
                                   .tag = in->tag,
                                   .state = (enum browse_state)index_of(state_names, in->state),
                                   .order = (enum browse_order)index_of(order_names, in->sort_by),
                                   .is_descending = in->sort_order != NULL &&
                                                    strcmp(in->sort_order, "desc") == 0,
                                   .needs_counts = in->needs_counts.value};
    browse->scope = (struct next_token_scope){
        .operation = "BrowseSecrets",
        .account = context->account,
        .region = context->region,
        .query =
            arena_printf(context->arena, "%d,%d,%d,%zu,%zu:%s%s%s", (int)query->state,
                         (int)query->order, (int)query->is_descending, strlen(query->prefix),
                         strlen(search), query->prefix, search, in->tag != NULL ? in->tag : "")};
    const enum errc code = read_words(context, search, query);

    if (code != OK || in->next_token == NULL) {
        return code;
    }
    return next_token_open(context->keyring, &browse->scope, in->next_token, &query->after,
                           context->err);
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct browse *browse = arena_alloc(context->arena, sizeof(*browse));

    if (browse == NULL) {
        return op_no_memory(context);
    }
    /* A request that is signed for another member of a failover group cannot be answered by this
     * region, which lacks that member's other secrets and the states of its replicas. */
    if (op_is_for_other_member(context)) {
        return err_default(context->err, ERR_REGION_UNREACHABLE);
    }
    const struct browse_rights *rights = &browse->scan.rights;
    const size_t page_size =
        in->max_results.present ? (size_t)in->max_results.value : LIMIT_LIST_PAGE;
    enum errc code = read_query(context, in, browse);

    code = code == OK ? browse_rights_of(context, &browse->scan.rights) : code;
    if (code != OK || (!rights->lists_all && rights->n_granted == 0)) {
        out->access = "None";
        return code;
    }
    out->access = rights->lists_all ? "All" : "Granted";
    browse->out = out;
    code = browse_scan_begin(context, &browse->scan, page_size);
    return code == OK ? take_turn(context, browse) : code;
}
