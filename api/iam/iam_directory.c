#include "api/iam/iam_directory.h"

#include "api/operations/pending_changes.h"
#include "model/aws_policies.h"
#include "model/partition.h"
#include "state/commands/directory_level.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct iam_change {
    Redoubt__DirectoryChange message;
    Redoubt__DirectoryExpected *expected[LIMIT_DIRECTORY_CHANGES];
    Redoubt__DirectoryEntry *puts[LIMIT_DIRECTORY_CHANGES];
    char *deletes[LIMIT_DIRECTORY_CHANGES];
    Redoubt__GroupCount *counts[1];
};

/* --- entries in the arena --- */

Redoubt__DirectoryEntry *iam_copy(struct op_context *context,
                                  const Redoubt__DirectoryEntry *entry) {
    ProtobufCAllocator allocator = op_allocator(context->arena);
    size_t len = redoubt__directory_entry__get_packed_size(entry);
    uint8_t *packed = arena_alloc(context->arena, len);

    if (packed == NULL) {
        return NULL;
    }
    (void)redoubt__directory_entry__pack(entry, packed);
    return redoubt__directory_entry__unpack(&allocator, len, packed);
}

/* --- a change --- */

struct iam_change *iam_change_new(struct op_context *context) {
    struct iam_change *change = arena_alloc(context->arena, sizeof(*change));

    if (change != NULL) {
        redoubt__directory_change__init(&change->message);
        change->message.expected = change->expected;
        change->message.puts = change->puts;
        change->message.deletes = change->deletes;
        change->message.counts = change->counts;
    }
    return change;
}

static enum errc expect(struct op_context *context, struct iam_change *change, const char *name,
                        const Redoubt__DirectoryEntry *entry) {
    Redoubt__DirectoryExpected *expected = arena_alloc(context->arena, sizeof(*expected));

    CHECK(change->message.n_expected < LIMIT_DIRECTORY_CHANGES);
    if (expected == NULL) {
        return op_no_memory(context);
    }
    redoubt__directory_expected__init(expected);
    expected->name = arena_strdup(context->arena, name);
    expected->has_revision = entry != NULL;
    expected->revision = entry != NULL ? entry->revision : 0;
    change->expected[change->message.n_expected++] = expected;
    return expected->name != NULL ? OK : op_no_memory(context);
}

enum errc iam_read(struct op_context *context, struct iam_change *change, enum directory_kind kind,
                   const char *name, Redoubt__DirectoryEntry **ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name full;
    enum errc code;

    *ret = NULL;
    if (!directory_name(&full, kind, context->account, name)) {
        return OK;
    }
    code = pending_changes_read(context->pending, context->view, full.text, &entry);
    if (code != OK) {
        return err_default(context->err, code);
    }
    code = change != NULL ? expect(context, change, full.text, entry) : OK;
    if (entry != NULL) {
        *ret = iam_copy(context, entry);
        redoubt__directory_entry__free_unpacked(entry, NULL);
        code = *ret == NULL ? op_no_memory(context) : code;
    }
    return code;
}

void iam_put(struct iam_change *change, Redoubt__DirectoryEntry *entry) {
    CHECK(change->message.n_puts < change->message.n_expected);
    entry->has_revision = false; /* the state machine gives it another */
    entry->has_epoch = false;
    change->puts[change->message.n_puts++] = entry;
}

void iam_delete(struct iam_change *change, const Redoubt__DirectoryEntry *entry) {
    struct directory_name name;

    CHECK(directory_name_of(&name, entry));
    for (size_t i = 0; i < change->message.n_expected; i++) {
        if (strcmp(change->expected[i]->name, name.text) == 0) {
            change->deletes[change->message.n_deletes++] = change->expected[i]->name;
            return;
        }
    }
    CHECK(false); /* it was not read for this change */
}

enum errc iam_count_member(struct op_context *context, struct iam_change *change,
                           Redoubt__DirectoryEntry *group, int by) {
    Redoubt__GroupCount *count;
    struct directory_name name;

    if (context->pending != NULL) {
        group->group->has_members = true;
        group->group->members += (uint32_t)by;
        iam_put(change, group);
        return OK;
    }
    CHECK(change->message.n_counts == 0 && directory_name_of(&name, group));
    count = arena_alloc(context->arena, sizeof(*count));
    if (count == NULL) {
        return op_no_memory(context);
    }
    redoubt__group_count__init(count);
    count->name = arena_strdup(context->arena, name.text);
    count->id = group->group->id;
    count->has_by = true;
    count->by = by;
    change->counts[change->message.n_counts++] = count;
    return op_done(context);
}

/* An entry comes that was not there under another name either. */
static bool makes_one(const struct iam_change *change) {
    size_t n_new = 0;

    for (size_t i = 0; i < change->message.n_expected; i++) {
        n_new += change->expected[i]->has_revision ? 0 : 1;
    }
    return n_new > 0 && change->message.n_puts > 0 && change->message.n_deletes == 0;
}

static enum errc require_level(struct op_context *context, unsigned needed, bool in_all_regions) {
    char region[LIMIT_REGION_NAME + 1];
    unsigned level = 0;
    enum errc code;

    if (needed <= command_levels.oldest) {
        return OK;
    }
    code = view_level(context->view, &level);
    if (code != OK) {
        return err_default(context->err, code);
    }
    (void)snprintf(region, sizeof(region), "%s", context->region);
    if (level >= needed &&
        (!in_all_regions || !peer_regions_find_below(context->regions, needed, region, &level))) {
        return OK;
    }
    return err_set(context->err, ERR_UNAVAILABLE,
                   "Region %s is at level %u, but this operation needs level %u in all regions. "
                   "Upgrade all nodes of that region, then run: redoubt node raise-level",
                   region, level, needed);
}

/* Some kinds of entries are newer than some regions, which would go on without them. What is there
 * can change and go all the same: a right may have to be taken away now. */
static enum errc check_level(struct op_context *context, const struct iam_change *change) {
    return require_level(context, directory_change_level(&change->message), makes_one(change));
}

enum errc iam_require_level(struct op_context *context, unsigned level) {
    return require_level(context, level, true);
}

enum errc iam_check_policy_known(struct op_context *context, const char *arn) {
    const struct aws_policy *policy = aws_policy_find(arn);

    return policy != NULL ? require_level(context, aws_policy_level(policy), true) : OK;
}

enum errc iam_propose(struct op_context *context, struct iam_change *change, const void *made,
                      struct op_command *ret) {
    for (size_t i = 0; i < change->message.n_puts; i++) {
        const size_t max = directory_entry_max(change->puts[i]);

        if (redoubt__directory_entry__get_packed_size(change->puts[i]) > max) {
            return err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                           "The entity and its policies together are larger than %zu bytes.", max);
        }
    }
    if (context->arena->failed) {
        return op_no_memory(context);
    }
    change->message.has_now_ms = true;
    change->message.now_ms = context->now_ms;
    *ret = (struct op_command){
        .type = COMMAND_DIRECTORY_CHANGE, .message = &change->message.base, .made = made};
    return check_level(context, change);
}

/* --- names --- */

const char *iam_arn(struct op_context *context, const char *account, const char *word,
                    const char *path, const char *name) {
    return arena_printf(context->arena, "arn:%s:iam::%s:%s%s%s", op_partition(context), account,
                        word, path, name);
}

static char *in_partition(struct op_context *context, const char *partition, const char *arn) {
    const char *rest = arn_behind_partition(arn);

    return rest != NULL ? arena_printf(context->arena, "arn:%s:%s", partition, rest)
                        : arena_strdup(context->arena, arn);
}

char *iam_arn_stored(struct op_context *context, const char *arn) {
    return in_partition(context, PARTITION_OF_MOST, arn);
}

const char *iam_arn_shown(struct op_context *context, const char *arn) {
    return in_partition(context, op_partition(context), arn);
}

void *iam_with_room(struct op_context *context, const void *items, size_t n) {
    void **out = arena_alloc(context->arena, (n + 1) * sizeof(void *));

    if (out != NULL && n > 0) {
        memcpy(out, items, n * sizeof(void *));
    }
    return out;
}

void iam_drop(void *items, size_t *n, size_t at) {
    char *hole = (char *)items + at * sizeof(void *);

    (*n)--;
    memmove(hole, hole + sizeof(void *), (*n - at) * sizeof(void *));
}

size_t iam_text_index(char *const *texts, size_t n, const char *text) {
    size_t i = 0;

    while (i < n && strcmp(texts[i], text) != 0) {
        i++;
    }
    return i;
}

/* --- pages --- */

static enum errc bad_marker(struct op_context *context, const char *marker) {
    return err_set(context->err, ERR_VALIDATION, "Invalid Marker: %s", marker);
}

size_t iam_max_items(const struct iam_request *in) {
    return in->max_items.present ? (size_t)in->max_items.value : LIMIT_IAM_PAGE;
}

enum errc iam_span(struct op_context *context, const struct iam_request *in, size_t n,
                   struct iam_reply *reply, struct iam_span *ret) {
    size_t max = iam_max_items(in);
    unsigned long from = 0;
    char *end;

    if (in->marker != NULL) {
        from = strtoul(in->marker, &end, 10);
        if (in->marker[0] < '0' || in->marker[0] > '9' || *end != '\0') {
            return bad_marker(context, in->marker);
        }
    }
    from = from < n ? from : n;
    *ret = (struct iam_span){.from = from, .n = n - from < max ? n - from : max};
    reply->is_truncated = (struct opt_bool){.present = true, .value = from + ret->n < n};
    if (reply->is_truncated.value) {
        reply->marker = arena_printf(context->arena, "%zu", from + ret->n);
    }
    return OK;
}

/* A walk under way. */
struct walker {
    struct op_context *context;
    const struct iam_walk *walk;
    size_t used;  /* of the arena, at the start */
    size_t seen;  /* entries */
    size_t shown; /* of them */
    struct directory_name last;
    bool has_more;
};

static bool walk_on(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct walker *walker = arg;
    struct op_context *context = walker->context;

    if (walker->shown == walker->walk->max || walker->seen == LIMIT_LIST_SCAN ||
        context->arena->used - walker->used > LIMIT_LIST_BYTES) {
        walker->has_more = true;
        return false;
    }
    walker->seen++;
    walker->shown += walker->walk->show(context, walker->walk->arg, entry) ? 1 : 0;
    (void)snprintf(walker->last.text, sizeof(walker->last.text), "%s", name);
    return !context->arena->failed;
}

enum errc iam_walk(struct op_context *context, const struct iam_walk *walk, const char **ret_last) {
    struct walker walker = {.context = context, .walk = walk, .used = context->arena->used};
    struct directory_name prefix;
    struct directory_name after = {.text = ""};
    enum errc code;

    *ret_last = NULL;
    CHECK(directory_prefix(&prefix, walk->kind, context->account));
    if (walk->after != NULL && !directory_name(&after, walk->kind, context->account, walk->after)) {
        return bad_marker(context, walk->after);
    }
    code = view_each_directory_entry(context->view, prefix.text, after.text, walk_on, &walker);
    if (code != OK) {
        return err_default(context->err, code);
    }
    if (walker.has_more) {
        *ret_last = arena_strdup(context->arena, walker.last.text + strlen(prefix.text));
    }
    return op_done(context);
}
