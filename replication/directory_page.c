/* Two kinds of pages. Changes: what lies behind a revision, in order of revision. Everything: in
 * order of name, where what the page leaves out between its names is not there; it ends at the
 * revision at which it began, and changes go on from there.
 *
 * A page has entries of the kinds that both regions know. Where more come to be known, what was
 * left out comes with everything, anew. */
#include "replication/directory_page.h"

#include "base/check.h"
#include "base/limits.h"
#include "replication/identities/sign_out_exchange.h"
#include "replication/wire.h"
#include "storage/directory_seal.h"
#include "storage/lives.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    DECODE_MAX = 16 * LIMIT_DIRECTORY_PAGE_BYTES, /* entries of many short texts */
    ASK_DECODE_MAX = 4096,
    FIRST_LEVEL = 6, /* of regions that say nothing of it */
};

enum errc directory_head(const struct view *view, const char *region, Redoubt__Directory **ret) {
    Redoubt__Directory *head = NULL;
    enum errc code = view_directory(view, &head);

    if (code == OK && head == NULL) {
        head = calloc(1, sizeof(*head));
        if (head == NULL) {
            return ERR_NO_MEMORY;
        }
        redoubt__directory__init(head);
        head->home = strdup(region);
        head->epoch = 1; /* as the first change writes it */
        code = head->home == NULL ? ERR_NO_MEMORY : OK;
    }
    if (code != OK) {
        redoubt__directory__free_unpacked(head, NULL);
        return code;
    }
    *ret = head;
    return OK;
}

/* --- the home's side --- */

struct change {
    uint64_t revision;
    struct directory_name name;
};

/* An answer in the making. Parts of a protobuf message that stand behind each other are one, so
 * each entry is written as soon as it is read. */
struct answering {
    const struct directory_eyes *eyes;
    struct buf *out;
    unsigned level; /* newer kinds are left out */
    size_t n;
    size_t begins; /* of `out` */
    enum errc code;
    uint64_t through;       /* changes up to this revision belong to the page */
    struct change *deleted; /* owned */
    size_t n_deleted;
    struct directory_name last;
    bool is_full;
};

/* An entry that borrows all but what a page has otherwise. */
struct loan {
    Redoubt__DirectoryEntry entry;
    union {
        Redoubt__AccessKey access_key;
        Redoubt__SessionKey session_key;
        Redoubt__Machine machine;
        Redoubt__WitnessKey witness_key;
        Redoubt__User user;
        Redoubt__Role role;
    } of;
};

/* What names entries of newer kinds is left out with them. */
static void lend(const Redoubt__DirectoryEntry *entry, unsigned level, struct loan *ret) {
    ret->entry = *entry;
    ret->entry.has_revision = false;
    ret->entry.has_epoch = false;
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY) {
        ret->of.access_key = *entry->access_key;
        ret->of.access_key.has_lifted =
            entry->access_key->has_lifted && level >= LEVEL_OF_HOME_MOVES;
        ret->entry.access_key = &ret->of.access_key;
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_SESSION_KEY) {
        ret->of.session_key = *entry->session_key;
        ret->entry.session_key = &ret->of.session_key;
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_MACHINE) {
        ret->of.machine = *entry->machine;
        ret->entry.machine = &ret->of.machine;
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_WITNESS_KEY) {
        ret->of.witness_key = *entry->witness_key;
        ret->entry.witness_key = &ret->of.witness_key;
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_USER &&
               level < directory_kind_level(DIRECTORY_GROUP)) {
        ret->of.user = *entry->user;
        ret->of.user.n_group_ids = 0;
        ret->entry.user = &ret->of.user;
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE &&
               level < directory_kind_level(DIRECTORY_INSTANCE_PROFILE)) {
        ret->of.role = *entry->role;
        ret->of.role.has_instance_profiles = false;
        ret->entry.role = &ret->of.role;
    }
}

static enum errc write_entry(const struct directory_eyes *eyes,
                             const Redoubt__DirectoryEntry *entry, unsigned level,
                             struct buf *out) {
    Redoubt__DirectoryPage part = REDOUBT__DIRECTORY_PAGE__INIT;
    struct secret secret = {.data = NULL};
    struct directory_secret own;
    struct loan open;
    Redoubt__DirectoryEntry *put = &open.entry;
    enum errc code = OK;

    lend(entry, level, &open);
    /* A thief may have the key that seals this page, and must not learn the next one from it. */
    if (eyes->is_for_witness && entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_WITNESS_KEY &&
        entry->witness_key->is_pending) {
        open.of.witness_key.secret.len = 0;
    }
    if (directory_secret(put, &own) && own.sealed->len > 0) {
        CHECK((const void *)put->access_key == &open.of); /* the stored entry must not change */
        code = directory_secret_open(eyes->keyring, put, &secret);
        *own.sealed = (ProtobufCBinaryData){.data = secret.data, .len = secret.len};
    }
    if (code == OK) {
        part.puts = &put;
        part.n_puts = 1;
        (void)wire_append(out, &part.base);
    }
    secret_fini(&secret);
    return code;
}

static bool is_known(const struct answering *answering, const char *name) {
    const enum directory_kind kind = directory_kind_of(name);

    return kind != DIRECTORY_KINDS && directory_kind_level(kind) <= answering->level;
}

/* False: the page is full with it. */
static bool answer_entry(struct answering *answering, const Redoubt__DirectoryEntry *entry) {
    answering->code = write_entry(answering->eyes, entry, answering->level, answering->out);
    answering->n++;
    answering->is_full = answering->n == LIMIT_DIRECTORY_PAGE ||
                         answering->out->len - answering->begins >= LIMIT_DIRECTORY_PAGE_BYTES;
    return answering->code == OK && !answering->is_full;
}

static bool answer_name(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct answering *answering = arg;

    (void)snprintf(answering->last.text, sizeof(answering->last.text), "%s", name);
    return !is_known(answering, name) || answer_entry(answering, entry);
}

static bool answer_change(void *arg, uint64_t revision, const char *name) {
    struct answering *answering = arg;
    Redoubt__DirectoryEntry *entry = NULL;
    bool wants_more;

    if (revision > answering->through) {
        return false;
    }
    if (!is_known(answering, name)) {
        return true;
    }
    answering->code = view_directory_entry(answering->eyes->view, name, &entry);
    if (answering->code != OK || entry == NULL) {
        answering->code = answering->code == OK ? ERR_CORRUPT : answering->code;
        return false;
    }
    wants_more = answer_entry(answering, entry);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    if (answering->is_full) {
        answering->through = revision;
    }
    return wants_more;
}

static bool note_deletion(void *arg, uint64_t revision, const char *name) {
    struct answering *answering = arg;
    struct change *change;

    if (!is_known(answering, name)) {
        return true;
    }
    change = &answering->deleted[answering->n_deleted++];
    change->revision = revision;
    (void)snprintf(change->name.text, sizeof(change->name.text), "%s", name);
    if (answering->n_deleted < LIMIT_DIRECTORY_PAGE) {
        return true;
    }
    answering->through = revision;
    return false;
}

/* What went and came again is among the changes, or will be: the copy keeps it until then. */
static enum errc answer_deletions(struct answering *answering) {
    for (size_t i = 0; i < answering->n_deleted; i++) {
        Redoubt__DirectoryPage part = REDOUBT__DIRECTORY_PAGE__INIT;
        Redoubt__DirectoryEntry *entry = NULL;
        char *name = answering->deleted[i].name.text;
        enum errc code;
        if (answering->deleted[i].revision > answering->through) {
            break;
        }
        code = view_directory_entry(answering->eyes->view, name, &entry);
        if (code != OK) {
            return code;
        }
        if (entry == NULL) {
            part.deletes = &name;
            part.n_deletes = 1;
            (void)wire_append(answering->out, &part.base);
        }
        redoubt__directory_entry__free_unpacked(entry, NULL);
    }
    return OK;
}

static enum errc answer_changes(struct answering *answering, uint64_t behind) {
    const struct view *view = answering->eyes->view;
    enum errc code;

    answering->deleted = calloc(LIMIT_DIRECTORY_PAGE, sizeof(*answering->deleted));
    if (answering->deleted == NULL) {
        return ERR_NO_MEMORY;
    }
    code = view_each_directory_change(view, behind, true, note_deletion, answering);
    if (code == OK) {
        code = view_each_directory_change(view, behind, false, answer_change, answering);
    }
    if (code == OK) {
        code = answering->code;
    }
    if (code == OK) {
        code = answer_deletions(answering);
    }
    free(answering->deleted);
    return code;
}

/* The asker may have changes from a time that was lost. */
static bool went_back_behind(const Redoubt__Directory *head, const Redoubt__DirectoryPlace *place) {
    return place != NULL && place->epoch == head->epoch &&
           gaps_have(head->gaps, head->n_gaps, place->revision);
}

static unsigned level_or_first(protobuf_c_boolean has, uint32_t level) {
    return has ? level : FIRST_LEVEL;
}

/* Can this place be gone on from? Entries of all kinds up to `level` came with it. */
static bool is_continuable(const Redoubt__Directory *head, const Redoubt__DirectoryPlace *place,
                           unsigned level) {
    return place != NULL && place->epoch == head->epoch && place->revision <= head->revision &&
           place->revision >= head->forgotten && !went_back_behind(head, place) &&
           level_or_first(place->has_level, place->level) >= level;
}

/* This region's store is a new one, and has nothing of what was copied from the former one. */
static bool is_of_former_store(const Redoubt__Directory *head,
                               const Redoubt__DirectoryPlace *place) {
    return place != NULL && place->epoch == head->epoch && place->revision > 0 &&
           place->revision < head->began;
}

static enum errc answer_page(const struct directory_eyes *eyes, const Redoubt__Directory *head,
                             const Redoubt__DirectoryAsk *ask, bool has_all_kinds,
                             Redoubt__DirectoryPage *end, struct buf *out) {
    const unsigned asker = level_or_first(ask->has_level, ask->level);
    const Redoubt__DirectoryPlace *place = ask->place;
    struct answering answering = {.eyes = eyes,
                                  .out = out,
                                  .level = asker < end->level ? asker : end->level,
                                  .begins = out->len,
                                  .through = head->revision};
    const bool is_anew = !is_continuable(head, place, answering.level);
    const char *after = is_anew ? "" : place->after;
    Redoubt__DirectoryPlace to = REDOUBT__DIRECTORY_PLACE__INIT;
    enum errc code;

    to.has_epoch = true;
    to.epoch = head->epoch;
    to.has_revision = true;
    to.has_level = answering.level > FIRST_LEVEL; /* nodes of that level do not know the member */
    to.level = answering.level;
    answering.level = has_all_kinds ? UINT_MAX : answering.level;
    if (after != NULL) {
        code = view_each_directory_entry(eyes->view, "", after, answer_name, &answering);
        code = code == OK ? answering.code : code;
        to.revision = is_anew ? head->revision : place->revision;
        to.after = answering.is_full ? answering.last.text : NULL;
    } else {
        code = answer_changes(&answering, place->revision);
        to.revision = answering.through;
    }
    if (code != OK) {
        return code;
    }
    end->has_anew = is_anew;
    end->anew = is_anew;
    end->has_went_back = end->went_back = went_back_behind(head, place);
    end->to = &to;
    (void)wire_append(out, &end->base);
    return OK;
}

/* The answer has an empty page, because an answer of the home is not valid without a page. */
static void answer_news(const struct directory_eyes *eyes, const Redoubt__Directory *head,
                        Redoubt__DirectoryPage end, struct buf *out) {
    Redoubt__DirectoryPlace to = REDOUBT__DIRECTORY_PLACE__INIT;
    Redoubt__DirectoryPlace reached;
    char setting[LIMIT_REGION_NAME + 1];

    to.has_epoch = to.has_revision = true;
    to.epoch = head->epoch;
    end.to = &to;
    if (directory_awaits_setting(head, eyes->region, eyes->setting)) {
        (void)snprintf(setting, sizeof(setting), "%s", eyes->setting);
        end.home = setting;
    } else if (directory_reached(head, eyes->region, &reached)) {
        end.reached = &reached;
        end.has_began = eyes->setting != NULL && strcmp(eyes->setting, eyes->region) == 0;
        end.began = head->began;
    }
    (void)wire_append(out, &end.base);
}

/* Returns true if this region must send pages although it is not the home, because the new home may
 * still need its identities. The flag `handed_over` normally says so. The flag stays unset in a
 * move's source that had already reached the move's epoch through a concurrent move. Such a source
 * sends pages until it has copied from the new home. */
static bool is_handing_over(const Redoubt__Directory *head, const char *region) {
    const Redoubt__DirectoryMove *move = directory_move(head);

    return head->handed_over ||
           (move != NULL && strcmp(move->source, region) == 0 && head->place == NULL);
}

static enum errc answer(const struct directory_eyes *eyes, const Redoubt__DirectoryAsk *ask,
                        struct buf *out) {
    Redoubt__DirectoryPage end = REDOUBT__DIRECTORY_PAGE__INIT;
    char region[LIMIT_REGION_NAME + 1]; /* protobuf-c has no const members */
    Redoubt__Directory *head = NULL;
    unsigned level = 0;
    enum errc code = view_level(eyes->view, &level);

    if (code == OK) {
        /* A new region has no level until its first command. If it answered with the oldest level,
         * its peers would cache that level and refuse newer IAM changes. */
        code = level > 0 ? directory_head(eyes->view, eyes->region, &head) : ERR_UNAVAILABLE;
    }
    if (code == OK && ask->has_deactivations && ask->deactivations != head->deactivations) {
        code = view_deactivations(eyes->view, &end.deactivations);
    }
    if (code != OK) {
        redoubt__directory__free_unpacked(head, NULL);
        return code;
    }
    end.has_level = true;
    end.level = level > FIRST_LEVEL ? level : FIRST_LEVEL;
    (void)snprintf(region, sizeof(region), "%s", eyes->region);
    end.region = region;
    end.home = head->home;
    end.has_epoch = true;
    end.epoch = head->epoch;
    end.has_revision = true;
    end.revision = is_of_former_store(head, ask->place) ? 0 : head->revision;
    end.move = directory_move(head) != NULL ? head->move : NULL;
    end.has_is_grouped = end.is_grouped = head->is_grouped;
    end.before_move = end.move != NULL ? head->reached : NULL;
    if (ask->wants_no_entries) {
        answer_news(eyes, head, end, out);
        code = sign_out_answer_add(eyes->view, head, ask, out);
    } else if (strcmp(head->home, region) == 0 && head->is_waiting) {
        code = ERR_UNAVAILABLE; /* a restored home still has to get its last changes back */
    } else if (strcmp(head->home, region) == 0 || is_handing_over(head, region)) {
        code = answer_page(eyes, head, ask, false, &end, out);
    } else {
        (void)wire_append(out, &end.base);
    }
    redoubt__deactivations__free_unpacked(end.deactivations, NULL);
    redoubt__directory__free_unpacked(head, NULL);
    return code == OK && out->failed ? ERR_NO_MEMORY : code;
}

enum errc directory_ask_answer(const struct directory_eyes *eyes, const uint8_t *ask, size_t len,
                               struct buf *out) {
    struct wire_memory memory;
    Redoubt__DirectoryAsk *question;
    enum errc code = ERR_MALFORMED;

    wire_memory_init(&memory, ASK_DECODE_MAX);
    question = redoubt__directory_ask__unpack(&memory.allocator, len, ask);
    if (question != NULL && question->to_region != NULL &&
        strcmp(question->to_region, eyes->region) == 0) {
        code = answer(eyes, question, out);
    }
    redoubt__directory_ask__free_unpacked(question, &memory.allocator);
    return code;
}

enum errc directory_page_write(const struct directory_eyes *eyes,
                               const Redoubt__DirectoryPlace *place, struct buf *out) {
    Redoubt__DirectoryPage end = REDOUBT__DIRECTORY_PAGE__INIT;
    Redoubt__DirectoryAsk ask = REDOUBT__DIRECTORY_ASK__INIT;
    Redoubt__DirectoryPlace from = REDOUBT__DIRECTORY_PLACE__INIT;
    Redoubt__Directory *head = NULL;
    enum errc code = directory_head(eyes->view, eyes->region, &head);

    if (code != OK) {
        return code;
    }
    ask.has_level = end.has_level = end.has_epoch = end.has_revision = from.has_level = true;
    ask.level = end.level = from.level = LEVEL_OF_IDENTITY_GROUP;
    end.has_is_grouped = end.is_grouped = true;
    end.region = (char *)(uintptr_t)eyes->region;
    end.home = head->home;
    end.epoch = from.epoch = head->epoch;
    end.revision = head->revision;
    if (place != NULL) {
        from.revision = place->revision;
        from.after = place->after;
        ask.place = &from;
    }
    /* The members of a group have equal copies. An entry of a later level exists only if all of
     * them have that level. */
    code = answer_page(eyes, head, &ask, true, &end, out);
    redoubt__directory__free_unpacked(head, NULL);
    return code == OK && out->failed ? ERR_NO_MEMORY : code;
}

/* --- the copy's side --- */

void directory_ask_write(struct buf *out, const char *to, const Redoubt__DirectoryPlace *place,
                         unsigned level) {
    Redoubt__DirectoryAsk ask = REDOUBT__DIRECTORY_ASK__INIT;
    Redoubt__DirectoryPlace copy = REDOUBT__DIRECTORY_PLACE__INIT;
    char region[LIMIT_REGION_NAME + 1];

    (void)snprintf(region, sizeof(region), "%s", to);
    ask.to_region = region;
    ask.has_level = true;
    ask.level = level;
    if (place != NULL) {
        copy = *place;
        ask.place = &copy;
    }
    (void)wire_append(out, &ask.base);
}

void directory_ask_write_news(struct buf *out, const char *to, const Redoubt__Directory *head,
                              unsigned level) {
    Redoubt__DirectoryAsk more = REDOUBT__DIRECTORY_ASK__INIT;

    /* A home below level 9 answers with a page. The cursor keeps that page short. */
    directory_ask_write(out, to, head != NULL && strcmp(head->home, to) == 0 ? head->place : NULL,
                        level);
    more.has_wants_no_entries = more.wants_no_entries = true;
    (void)wire_append(out, &more.base);
}

void directory_ask_add_deactivations(struct buf *out, const Redoubt__Directory *head) {
    Redoubt__DirectoryAsk more = REDOUBT__DIRECTORY_ASK__INIT;

    more.has_deactivations = true;
    more.deactivations = head->deactivations;
    (void)wire_append(out, &more.base);
}

static bool page_is_whole(const Redoubt__DirectoryPage *page, const char *from) {
    if (page->region == NULL || strcmp(page->region, from) != 0 || page->home == NULL ||
        strlen(page->home) > LIMIT_REGION_NAME || !page->has_epoch || !page->has_revision) {
        return false;
    }
    if (page->to == NULL) {
        return strcmp(page->home, from) != 0;
    }
    for (size_t i = 0; i < page->n_puts; i++) {
        if (!directory_entry_is_whole(page->puts[i])) {
            return false;
        }
    }
    return page->to->has_epoch && page->to->epoch == page->epoch && page->to->has_revision &&
           page->n_puts <= LIMIT_DIRECTORY_PAGE && page->n_deletes <= LIMIT_DIRECTORY_PAGE;
}

enum errc directory_answer_read(struct directory_answer *answer, const char *from,
                                const uint8_t *data, size_t len) {
    wire_memory_init(&answer->memory, DECODE_MAX);
    answer->page = redoubt__directory_page__unpack(&answer->memory.allocator, len, data);
    return answer->page != NULL && page_is_whole(answer->page, from) ? OK : ERR_MALFORMED;
}

void directory_page_place(const Redoubt__DirectoryPage *page, Redoubt__IdentityPart *part) {
    part->has_since = part->has_since && !page->anew;
    FIELD_SET(part, is_first, page->anew || part->from == NULL);
    FIELD_SET(part, is_last, page->to->after == NULL && page->to->revision == page->revision);
    part->to = page->to;
}

unsigned directory_page_level(const Redoubt__DirectoryPage *page) {
    return level_or_first(page->has_level, page->level);
}

void directory_answer_fini(struct directory_answer *answer) {
    if (answer->page != NULL) {
        redoubt__directory_page__free_unpacked(answer->page, &answer->memory.allocator);
        answer->page = NULL;
    }
}

/* Under our own root key from here on. */
static enum errc seal_again(struct keyring *keyring, unsigned level,
                            struct directory_answer *answer, Redoubt__DirectoryEntry *entry) {
    ProtobufCAllocator *allocator = &answer->memory.allocator;
    struct secret open = {.data = NULL};
    struct directory_secret own;
    struct buf sealed;
    uint8_t *data;
    enum errc code;

    if (!directory_secret(entry, &own) || own.sealed->len == 0) {
        return OK;
    }
    open = (struct secret){.data = own.sealed->data, .len = own.sealed->len}; /* borrowed */
    buf_init(&sealed, LIMIT_DIRECTORY_ENTRY);
    code = directory_secret_seal(keyring, level, entry, &open, &sealed);
    data = code == OK ? allocator->alloc(allocator->allocator_data, sealed.len) : NULL;
    if (data != NULL) {
        memcpy(data, sealed.data, sealed.len);
        allocator->free(allocator->allocator_data, own.sealed->data);
        *own.sealed = (ProtobufCBinaryData){.data = data, .len = sealed.len};
    } else if (code == OK) {
        code = ERR_NO_MEMORY;
    }
    buf_fini(&sealed);
    return code;
}

enum errc directory_answer_seal(struct keyring *keyring, unsigned level,
                                struct directory_answer *answer) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < answer->page->n_puts; i++) {
        code = seal_again(keyring, level, answer, answer->page->puts[i]);
    }
    return code;
}

/* What is here, and between the names of a page, and not in it. */
struct sweep {
    Redoubt__DirectoryCopy *copy;
    size_t at; /* in its puts, which are in order of name */
    const char *until;
    struct directory_name *names; /* owned: what the copy's deletions point to */
    char **deletes;               /* owned */
    bool is_full;
};

static bool sweep_name(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct sweep *sweep = arg;
    struct directory_name put;
    int order = 1;

    (void)entry;
    if (sweep->until != NULL && strcmp(name, sweep->until) > 0) {
        return false;
    }
    while (sweep->at < sweep->copy->n_puts &&
           directory_name_of(&put, sweep->copy->puts[sweep->at]) &&
           (order = strcmp(put.text, name)) < 0) {
        sweep->at++;
    }
    if (sweep->at < sweep->copy->n_puts && order == 0) {
        return true;
    }
    (void)snprintf(sweep->names[sweep->copy->n_deletes].text, sizeof(put.text), "%s", name);
    sweep->deletes[sweep->copy->n_deletes] = sweep->names[sweep->copy->n_deletes].text;
    sweep->copy->n_deletes++;
    sweep->is_full = sweep->copy->n_deletes == LIMIT_DIRECTORY_PAGE;
    return !sweep->is_full;
}

/* Where too much goes at once, the page ends there, and what it had behind comes again. */
static enum errc sweep_range(const struct directory_eyes *eyes, const char *after,
                             struct sweep *sweep) {
    Redoubt__DirectoryCopy *copy = sweep->copy;
    enum errc code;

    sweep->names = calloc(LIMIT_DIRECTORY_PAGE, sizeof(*sweep->names));
    sweep->deletes = calloc(LIMIT_DIRECTORY_PAGE, sizeof(*sweep->deletes));
    if (sweep->names == NULL || sweep->deletes == NULL) {
        return ERR_NO_MEMORY;
    }
    copy->deletes = sweep->deletes;
    copy->n_deletes = 0;
    sweep->until = copy->to->after;
    code = view_each_directory_entry(eyes->view, "", after, sweep_name, sweep);
    if (code == OK && sweep->is_full) {
        copy->to->after = copy->deletes[copy->n_deletes - 1];
        copy->n_puts = sweep->at;
    }
    return code;
}

enum errc directory_answer_take(const struct directory_eyes *eyes, const Redoubt__Directory *head,
                                struct directory_answer *answer, struct proposal **ret) {
    const Redoubt__DirectoryPage *page = answer->page;
    const Redoubt__DirectoryPlace *place = head->place;
    Redoubt__DirectoryCopy copy = REDOUBT__DIRECTORY_COPY__INIT;
    Redoubt__DirectoryPlace to = *page->to;
    struct sweep sweep = {.copy = &copy};
    unsigned level = 0;
    enum errc code = view_level(eyes->view, &level);

    *ret = NULL;
    if (place == NULL && !page->anew) {
        return ERR_MALFORMED;
    }
    copy.home = head->home;
    copy.from = head->place;
    copy.to = &to;
    copy.has_revision = true;
    copy.revision = head->revision;
    copy.puts = page->puts;
    copy.n_puts = page->n_puts;
    copy.deletes = page->deletes;
    copy.n_deletes = page->n_deletes;
    code = code == OK ? directory_answer_seal(eyes->keyring, level, answer) : code;
    if (code == OK && (page->anew || place->after != NULL)) {
        code = sweep_range(eyes, page->anew ? "" : place->after, &sweep);
    } else if (code == OK && to.revision == place->revision) {
        return OK; /* nothing has changed */
    }
    if (code == OK) {
        *ret = proposal_new(COMMAND_DIRECTORY_COPY, &copy.base);
        code = *ret == NULL ? ERR_NO_MEMORY : OK;
    }
    free(sweep.names);
    free(sweep.deletes);
    return code;
}
