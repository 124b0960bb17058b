#include "api/browse/browse_scan.h"

#include "storage/groups/group_role.h"
#include "storage/view_summaries.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* The efforts are in tenths of a microsecond. */
enum {
    EFFORT_ROW = 5,
    EFFORT_TEXT_BYTES = 32, /* searching so many bytes for one word costs one unit */
    EFFORT_RECORD = 40,
    EFFORT_SCRATCH_BYTES = 32, /* decisions and replica states cost as much as they allocate */
};

/* The state of one call of browse_scan_continue. */
struct turn {
    struct op_context *context;
    struct browse_scan *scan;
    const Redoubt__Groups *groups;
    uint64_t effort;
    uint64_t spent;
    enum errc code;
};

/* --- filters --- */

static bool contains(struct turn *turn, const char *text, const char *word) {
    if (text == NULL) {
        return false;
    }
    turn->spent += 1 + strlen(text) / EFFORT_TEXT_BYTES;
    return strcasestr(text, word) != NULL;
}

static bool has_word(struct turn *turn, const struct filter_subject *subject, const char *word) {
    bool has = contains(turn, subject->name, word) || contains(turn, subject->description, word);

    for (size_t i = 0; !has && i < subject->n_tags; i++) {
        has = contains(turn, subject->tag_keys[i], word) ||
              contains(turn, subject->tag_values[i], word);
    }
    return has;
}

/* Keys and values may contain "=" themselves, so `tag` is compared instead of being split. */
static bool has_tag(const struct filter_subject *subject, const char *tag) {
    for (size_t i = 0; i < subject->n_tags; i++) {
        const size_t len = strlen(subject->tag_keys[i]);

        if (strncmp(tag, subject->tag_keys[i], len) == 0 &&
            (tag[len] == '\0' ||
             (tag[len] == '=' && strcmp(tag + len + 1, subject->tag_values[i]) == 0))) {
            return true;
        }
    }
    return false;
}

static bool matches(struct turn *turn, const struct filter_subject *subject) {
    const struct browse_query *query = &turn->scan->query;
    bool is_match = browse_rights_reach(&turn->scan->rights, subject->name, false) &&
                    (query->tag == NULL || has_tag(subject, query->tag));

    for (size_t i = 0; is_match && i < query->n_words; i++) {
        is_match = has_word(turn, subject, query->words[i]);
    }
    return is_match;
}

/* --- sort keys --- */

/* An equal name comes first, and then names with more of the words. Short names break ties. */
static int64_t relevance_of(const struct browse_query *query, const char *name) {
    int64_t rank = query->n_words == 1 && strcmp(name, query->words[0]) == 0 ? 0 : 1;

    for (size_t i = 0; i < query->n_words; i++) {
        rank += strcasestr(name, query->words[i]) == NULL ? 1 : 0;
    }
    return rank * (LIMIT_NAME + 1) + (int64_t)strlen(name);
}

static int64_t replicas_key(const struct browse_facts *facts) {
    const bool ranks[] = {facts->is_in[BROWSE_REPLICA_FAILED], facts->has_pending_replica,
                          facts->is_in[BROWSE_REPLICATED], facts->is_in[BROWSE_REPLICA]};
    size_t rank = 0;

    while (rank < ARRAY_LEN(ranks) && !ranks[rank]) {
        rank++;
    }
    return (int64_t)rank;
}

static int64_t rotation_key(const Redoubt__Secret *secret, const struct browse_facts *facts) {
    if (facts->is_in[BROWSE_ROTATION_FAILING]) {
        return INT64_MIN;
    }
    if (facts->rotation == NULL) {
        return INT64_MAX;
    }
    return secret->rotation->enabled ? secret->rotation->next_rotation_ms : 0;
}

static int64_t key_of_name(const struct browse_query *query, const char *name) {
    return query->order == BROWSE_BY_RELEVANCE ? relevance_of(query, name) : 0;
}

static int64_t key_of(const struct browse_query *query, const Redoubt__Secret *secret,
                      const struct browse_facts *facts) {
    switch (query->order) {
    case BROWSE_BY_CHANGE:
        return secret->changed_ms;
    case BROWSE_BY_REPLICAS:
        return replicas_key(facts);
    case BROWSE_BY_ROTATION:
        return rotation_key(secret, facts);
    case BROWSE_BY_NAME:
    case BROWSE_BY_RELEVANCE:
        break;
    }
    return key_of_name(query, secret->name);
}

/* --- counts and the page --- */

static void close_folder(struct browse_scan *scan, struct arena *arena) {
    const size_t room = scan->open.n_failing > 0 ? ARRAY_LEN(scan->folders) : BROWSE_FOLDERS_MAX;

    if (scan->open.n_secrets == 0) {
        return;
    }
    scan->n_all_folders++;
    if (scan->n_folders < room) {
        scan->open.name = arena_strdup(arena, scan->open_name);
        scan->folders[scan->n_folders++] = scan->open;
    }
    scan->open = (struct browse_folder){.name = NULL};
}

/* The names of one folder are neighbours in the order of the scan. */
static void count(struct turn *turn, const char *name, const struct browse_facts *facts) {
    struct browse_scan *scan = turn->scan;
    const char *slash = strchr(name + strlen(scan->query.prefix), '/');

    for (size_t i = 0; i < BROWSE_N_STATES; i++) {
        scan->counts[i] += facts->is_in[i] ? 1 : 0;
    }
    if (slash == NULL) {
        return;
    }
    const size_t len = (size_t)(slash - name) + 1;
    if (strncmp(scan->open_name, name, len) != 0) {
        close_folder(scan, turn->context->arena);
        memcpy(scan->open_name, name, len);
        scan->open_name[len] = '\0';
    }
    scan->open.n_secrets++;
    scan->open.has_folders = scan->open.has_folders || strchr(slash + 1, '/') != NULL;
    scan->open.n_failing += facts->is_in[BROWSE_FAILING] ? 1 : 0;
}

static void offer(struct browse_scan *scan, int64_t key, const char *name) {
    const struct browse_query *query = &scan->query;
    const int order = query->after.is_set ? browse_compare(key, name, &query->after) : 0;

    if (!query->after.is_set || (query->is_descending ? order < 0 : order > 0)) {
        scan->n_later++;
        browse_window_offer(&scan->page, key, name);
    } else {
        scan->n_earlier++;
        browse_window_offer(&scan->earlier, key, name);
    }
}

/* --- the walk --- */

/* The facts of each secret get an arena of their own, which keeps the request's memory constant. */
static enum errc examine(struct turn *turn, struct summary_walk *walk) {
    struct browse_scan *scan = turn->scan;
    struct op_context context = *turn->context;
    Redoubt__Secret *secret = NULL;
    struct view_links links = {.n = 0};
    struct browse_facts facts = {.is_visible = false};
    struct arena scratch;
    enum errc code = summary_walk_secret(walk, &secret);

    arena_init(&scratch, LIMIT_REQUEST_ARENA);
    context.arena = &scratch;
    code = code == OK ? summary_walk_links(walk, &links) : code;
    code = code == OK
               ? browse_facts_of(&context, &scan->rights, turn->groups, secret, &links, &facts)
               : err_default(context.err, code);
    if (code == OK && facts.is_visible) {
        count(turn, secret->name, &facts);
        if (facts.is_in[scan->query.state]) {
            offer(scan, key_of(&scan->query, secret, &facts), secret->name);
        }
    }
    turn->spent += EFFORT_RECORD + scratch.used / EFFORT_SCRATCH_BYTES;
    arena_fini(&scratch);
    view_links_free(&links);
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

static bool needs_records(const struct browse_scan *scan) {
    const struct browse_query *query = &scan->query;

    return query->needs_counts || !scan->rights.lists_all || query->state != BROWSE_ALL ||
           (query->order != BROWSE_BY_NAME && query->order != BROWSE_BY_RELEVANCE);
}

static bool visit(void *arg, const struct filter_subject *subject, struct summary_walk *walk) {
    struct turn *turn = arg;
    struct browse_scan *scan = turn->scan;

    turn->spent += EFFORT_ROW;
    if (matches(turn, subject)) {
        if (needs_records(scan)) {
            turn->code = examine(turn, walk);
        } else {
            offer(scan, key_of_name(&scan->query, subject->name), subject->name);
        }
    }
    if (turn->code == OK && turn->spent < turn->effort) {
        return true;
    }
    scan->is_complete = false;
    (void)snprintf(scan->last, sizeof(scan->last), "%s", subject->name);
    return false;
}

enum errc browse_scan_continue(struct op_context *context, struct browse_scan *scan,
                               uint64_t effort) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const struct summary_range range = {.account = context->account,
                                        .prefix = scan->range,
                                        .after = scan->last,
                                        .region = context->region};
    enum errc code = view_groups(context->view, &groups);
    struct turn turn = {.context = context, .scan = scan, .groups = groups, .effort = effort};

    scan->is_complete = true;
    if (code == OK && browse_rights_reach(&scan->rights, scan->query.prefix, true)) {
        code = view_each_summary(context->view, &range, visit, &turn);
    }
    if (code != OK || turn.code != OK) {
        return code != OK ? err_default(context->err, code) : turn.code;
    }
    if (scan->is_complete) {
        close_folder(scan, context->arena);
        browse_window_sort(&scan->page);
        browse_window_sort(&scan->earlier);
    }
    return op_done(context);
}

/* --- the beginning --- */

static bool reaches_group(const struct op_context *context, const struct browse_scan *scan,
                          const Redoubt__Group *group) {
    const char *prefix = group->config->prefix;
    const size_t shared = strnlen(prefix, strlen(scan->query.prefix));

    return !group->is_leaving && strcmp(group->config->account, context->account) == 0 &&
           strncmp(prefix, scan->query.prefix, shared) == 0 &&
           browse_rights_reach(&scan->rights, prefix, true);
}

static enum errc find_gaps(struct op_context *context, struct browse_scan *scan) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_groups(context->view, &groups);

    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        const Redoubt__Group *group = groups->items[i];
        AUTO(group_log_release) Redoubt__GroupLog *log = NULL;

        if (reaches_group(context, scan, group)) {
            code = view_group_log(context->view, group->id, &log);
            scan->has_gaps = scan->has_gaps || !group->has_copy || group->has_rewind_to ||
                             log == NULL || log->pending > 0;
        }
    }
    return code == OK ? OK : err_default(context->err, code);
}

enum errc browse_scan_begin(struct op_context *context, struct browse_scan *scan,
                            size_t page_size) {
    const bool is_descending = scan->query.is_descending;

    /* The previous page begins after the position that precedes its first secret. */
    if (!browse_window_init(&scan->page, context->arena, page_size, is_descending) ||
        !browse_window_init(&scan->earlier, context->arena, page_size + 1, !is_descending)) {
        return op_no_memory(context);
    }
    scan->range = browse_rights_narrow(&scan->rights, context->arena, scan->query.prefix);
    return scan->range != NULL ? find_gaps(context, scan) : op_no_memory(context);
}
