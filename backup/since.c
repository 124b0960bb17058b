#include "backup/since.h"

#include "backup/manifest.h"
#include "backup/series.h"
#include "crypto/digest.h"
#include "state/commands/command.h"
#include "state/commands/envelope.h"
#include "storage/directory.h"
#include "storage/incident.h"
#include "storage/sign_outs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SIGN_OUT "sign-out/"

enum {
    NOTES_MAX = 200 * 1000, /* limits the notes to about 20 MiB */
    PERMISSIONS = 16,
    KMS_NAME = sizeof("kms-key/") + LIMIT_ACCOUNT + 80,
};

/* A note records a change to one named item. */
struct note {
    char *name; /* owned */
    uint64_t place;
    bool is_there;                    /* the item was written rather than deleted */
    bool is_active;                   /* false for a disabled access key */
    bool is_new;                      /* the change created a KMS key */
    bool is_withdrawn;                /* see struct since_item */
    int64_t keys_ms;                  /* set for the record of a theft; see struct incident */
    uint8_t permissions[PERMISSIONS]; /* a digest of the item's permissions */
};

struct reading {
    struct note *notes;
    size_t n, room;
    uint64_t place;
    int64_t after_ms, now_ms;
    bool is_cut;
};

static int by_name(const void *left, const void *right) {
    const struct note *a = left, *b = right;
    const int order = strcmp(a->name, b->name);

    return order != 0 ? order : (a->place > b->place) - (a->place < b->place);
}

/* Keeps only the last recorded change of each item. `is_new` remains set if any of the item's
 * changes had it set. Only the reactivation of an access key clears `is_withdrawn`. */
static void condense(struct reading *reading) {
    size_t kept = 0;

    if (reading->n == 0) {
        return;
    }
    qsort(reading->notes, reading->n, sizeof(*reading->notes), by_name);
    for (size_t i = 0; i < reading->n; i++) {
        struct note *note = &reading->notes[i];
        if (kept > 0 && strcmp(reading->notes[kept - 1].name, note->name) == 0) {
            note->is_new = note->is_new || reading->notes[kept - 1].is_new;
            note->is_withdrawn =
                note->is_withdrawn || (!note->is_active && reading->notes[kept - 1].is_withdrawn);
            free(reading->notes[--kept].name);
        }
        reading->notes[kept++] = *note;
    }
    reading->n = kept;
}

static bool make_room(struct reading *reading) {
    size_t room = reading->room > 0 ? 2 * reading->room : 256;
    void *notes;

    if (reading->n < reading->room) {
        return true;
    }
    condense(reading);
    if (reading->n < reading->room / 2) {
        return true;
    }
    notes = room <= NOTES_MAX ? reallocarray(reading->notes, room, sizeof(*reading->notes)) : NULL;
    if (notes != NULL) {
        reading->notes = notes;
        reading->room = room;
    }
    return reading->n < reading->room;
}

static void add_note(struct reading *reading, const char *name, const struct note *note) {
    char *copy = make_room(reading) ? strdup(name) : NULL;

    if (copy == NULL) {
        reading->is_cut = true;
        return;
    }
    reading->notes[reading->n] = *note;
    reading->notes[reading->n].name = copy;
    reading->notes[reading->n++].place = reading->place++;
}

static void add_message(struct digest_stream *digest, const ProtobufCMessage *message) {
    const size_t len = message != NULL ? protobuf_c_message_get_packed_size(message) : 0;
    uint8_t *bytes = malloc(len + 1);

    if (message != NULL && bytes != NULL) {
        digest_stream_add(digest, bytes, protobuf_c_message_pack(message, bytes));
    }
    free(bytes);
}

static void add_policy(struct digest_stream *digest, const Redoubt__ManagedPolicy *policy) {
    for (size_t i = 0; i < policy->n_versions; i++) {
        if (policy->versions[i]->number == policy->default_version &&
            policy->versions[i]->document != NULL) {
            const char *document = policy->versions[i]->document;
            digest_stream_add(digest, document, strlen(document));
        }
    }
}

/* Adds the parts of a trust anchor, a profile or a revocation list that decide about access. */
static void add_anywhere(struct digest_stream *digest, const Redoubt__DirectoryEntry *entry) {
    enum directory_kind kind;
    const Redoubt__AnywhereResource *resource = directory_anywhere_resource(entry, &kind);

    if (resource == NULL) {
        return;
    }
    digest_stream_add(digest, &resource->enabled, sizeof(resource->enabled));
    if (kind == DIRECTORY_TRUST_ANCHOR) {
        Redoubt__TrustAnchor anchor = *entry->trust_anchor;

        anchor.resource = NULL;
        add_message(digest, &anchor.base);
    } else if (kind == DIRECTORY_ANYWHERE_PROFILE) {
        Redoubt__AnywhereProfile profile = *entry->anywhere_profile;

        profile.resource = NULL;
        add_message(digest, &profile.base);
    } else {
        const ProtobufCBinaryData *data = &entry->revocation_list->data;

        digest_stream_add(digest, data->data, data->len);
    }
}

/* The digest covers only the permissions, so that changes to tags and dates are not reported. */
static struct note note_of(const Redoubt__DirectoryEntry *entry) {
    struct digest_stream *digest = digest_stream_new();
    struct note note = {.is_there = true, .is_active = true};
    uint8_t sum[DIGEST_SIZE];

    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY) {
        note.is_active = entry->access_key->active;
        note.is_withdrawn = !note.is_active;
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_USER) {
        add_message(digest, entry->user->permissions ? &entry->user->permissions->base : NULL);
        for (size_t i = 0; i < entry->user->n_group_ids; i++) {
            digest_stream_add(digest, entry->user->group_ids[i], strlen(entry->user->group_ids[i]));
        }
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_GROUP) {
        add_message(digest, entry->group->permissions ? &entry->group->permissions->base : NULL);
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE) {
        add_message(digest, entry->role->permissions ? &entry->role->permissions->base : NULL);
        if (entry->role->trust_policy != NULL) {
            digest_stream_add(digest, entry->role->trust_policy, strlen(entry->role->trust_policy));
        }
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_POLICY) {
        add_policy(digest, entry->policy);
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_SETTINGS) {
        add_message(digest, &entry->settings->base);
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_INCIDENT) {
        note.keys_ms = entry->incident->keys_ms;
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_MACHINE) {
        digest_stream_add(digest, entry->machine->id, strlen(entry->machine->id));
        digest_stream_add(digest, &entry->machine->enrolled_ms,
                          sizeof(entry->machine->enrolled_ms));
    }
    add_anywhere(digest, entry);
    digest_stream_end(digest, sum);
    digest_stream_free(digest);
    memcpy(note.permissions, sum, sizeof(note.permissions));
    return note;
}

static void note_directory(struct reading *reading, Redoubt__DirectoryEntry **puts, size_t n_puts,
                           char **deletes, size_t n_deletes) {
    struct directory_name name;

    for (size_t i = 0; i < n_puts; i++) {
        if (directory_name_of(&name, puts[i])) {
            const struct note note = note_of(puts[i]);
            add_note(reading, name.text, &note);
        }
    }
    for (size_t i = 0; i < n_deletes; i++) {
        add_note(reading, deletes[i], &(struct note){.is_there = false});
    }
}

static void note_key(struct reading *reading, const char *account, const char *id,
                     const struct note *note) {
    char name[KMS_NAME];

    (void)snprintf(name, sizeof(name), "kms-key/%s/%s", account != NULL ? account : "",
                   id != NULL ? id : "");
    add_note(reading, name, note);
}

static void note_put_key(struct reading *reading, const char *account, const Redoubt__Key *key,
                         bool is_new) {
    const struct note note = {.is_there = true, .is_active = true, .is_new = is_new};

    if (key != NULL && is_new) {
        note_key(reading, account, key->id, &note);
    }
}

static void note_rotation(struct reading *reading, const Redoubt__RotationEnd *end) {
    char name[sizeof("secret//") + LIMIT_ACCOUNT + LIMIT_NAME];

    if (end->failure == NULL && end->ref != NULL && end->ref->name != NULL) {
        (void)snprintf(name, sizeof(name), "secret/%s/%s",
                       end->ref->account != NULL ? end->ref->account : "", end->ref->name);
        add_note(reading, name, &(struct note){.is_there = true});
    }
}

static void note_sign_outs(struct reading *reading, const Redoubt__SignOutsMerge *merge) {
    char name[sizeof(SIGN_OUT) + SIGN_OUT_IDENTITY_MAX];

    for (size_t i = 0; i < merge->n_rows; i++) {
        Redoubt__SignOuts *row = merge->rows[i];

        sign_outs_expire(&row->records, reading->now_ms);
        if (row->records.len > 0 && row->identity != NULL) {
            struct sign_out all = {.began_ms = 0};
            const bool is_withdrawn =
                sign_outs_find(&row->records, SIGN_OUT_ALL, SIGN_OUT_ALL, &all) &&
                all.began_ms > reading->after_ms;

            (void)snprintf(name, sizeof(name), SIGN_OUT "%s", row->identity);
            add_note(reading, name, &(struct note){.is_there = true, .is_withdrawn = is_withdrawn});
        }
    }
}

static void note_identities(struct reading *reading, const Redoubt__GroupReceive *receive) {
    const Redoubt__IdentityPart *part = receive->n_items > 0 ? receive->items[0]->identities : NULL;

    if (part != NULL) {
        note_directory(reading, part->puts, part->n_puts, part->deletes, part->n_deletes);
    }
}

static void note_command(void *arg, uint16_t type, const ProtobufCMessage *message,
                         int64_t date_ms) {
    struct reading *reading = arg;
    const Redoubt__DirectoryChange *change = (const Redoubt__DirectoryChange *)message;
    const Redoubt__DirectoryCopy *copy = (const Redoubt__DirectoryCopy *)message;
    const Redoubt__KeyCreate *create = (const Redoubt__KeyCreate *)message;
    const Redoubt__KeyPut *put = (const Redoubt__KeyPut *)message;
    const Redoubt__KeyPurge *purge = (const Redoubt__KeyPurge *)message;

    if (type == COMMAND_DIRECTORY_CHANGE) {
        note_directory(reading, change->puts, change->n_puts, change->deletes, change->n_deletes);
    } else if (type == COMMAND_DIRECTORY_COPY) {
        note_directory(reading, copy->puts, copy->n_puts, copy->deletes, copy->n_deletes);
    } else if (type == COMMAND_GROUP_RECEIVE) {
        note_identities(reading, (const Redoubt__GroupReceive *)message);
    } else if (type == COMMAND_KEY_CREATE) {
        note_put_key(reading, create->account, create->key, true);
    } else if (type == COMMAND_KEY_PUT) {
        note_put_key(reading, put->account, put->key, !put->has_from_revision);
    } else if (type == COMMAND_KEY_PURGE) {
        note_key(reading, purge->account, purge->key_id, &(struct note){.is_there = false});
    } else if (type == COMMAND_ROTATION_END) {
        note_rotation(reading, (const Redoubt__RotationEnd *)message);
    } else if (type == COMMAND_SIGN_OUTS_MERGE) {
        note_sign_outs(reading, (const Redoubt__SignOutsMerge *)message);
    }
}

static bool is_of_interest(uint16_t type) {
    return type == COMMAND_DIRECTORY_CHANGE || type == COMMAND_DIRECTORY_COPY ||
           type == COMMAND_GROUP_RECEIVE || type == COMMAND_KEY_CREATE || type == COMMAND_KEY_PUT ||
           type == COMMAND_KEY_PURGE || type == COMMAND_ROTATION_END ||
           type == COMMAND_SIGN_OUTS_MERGE;
}

/* --- walking the log --- */

struct walk {
    const struct since_reader *reader;
    int64_t after_ms;
    int64_t date_ms;         /* the date of the most recent entry that has one */
    bool is_restored_series; /* in this series, entries count whatever their dates */
};

/* Commands that this release cannot decode are ignored. */
static void note_entry(const struct walk *walk, const struct core_entry *entry) {
    struct envelope envelope;
    size_t at = 0, used;

    while (at < entry->len &&
           envelope_next(entry->data + at, entry->len - at, &envelope, &used) == OK) {
        if (walk->reader->wants(envelope.type)) {
            ProtobufCMessage *message =
                protobuf_c_message_unpack(command_kind_find(envelope.type)->descriptor, NULL,
                                          envelope.payload_len, envelope.payload);
            if (message != NULL) {
                walk->reader->each(walk->reader->arg, envelope.type, message, walk->date_ms);
                protobuf_c_message_free_unpacked(message, NULL);
            }
        }
        at += used;
    }
}

static size_t note_part(void *arg, const struct series_part *part) {
    struct walk *walk = arg;

    for (size_t i = 0; i < part->n; i++) {
        if (part->dates_ms[i] != 0) {
            walk->date_ms = part->dates_ms[i];
        }
        if (part->entries[i].type == CORE_COMMAND &&
            (walk->is_restored_series || walk->date_ms > walk->after_ms)) {
            note_entry(walk, &part->entries[i]);
        }
    }
    return part->n;
}

static bool take_first(void *arg, const char *name) {
    *(uint64_t *)arg = strtoull(name, NULL, 16);
    return false;
}

/* Reads the rest of the log series that was restored, and then all later series. Later series exist
 * if the log had a gap, or if the region was restored before. */
enum errc since_each_command(const struct since_options *options, const struct since_reader *reader,
                             struct err *err) {
    struct walk walk = {.reader = reader, .after_ms = options->moment_ms};
    struct repository *repository = options->repository;
    struct name_list list;
    uint64_t next;
    enum errc code = name_list_read(repository, SERIES_FOLDER, &list, err);

    for (size_t i = 0; code == OK && i < list.n; i++) {
        const int order = strcmp(list.names[i], options->series);
        char folder[TARGET_NAME];
        uint64_t from = options->index + 1;
        if (order < 0) {
            continue;
        }
        if (order > 0) {
            from = 0;
            (void)snprintf(folder, sizeof(folder), SERIES_FOLDER "%s/", list.names[i]);
            code = repository_list(repository, folder, take_first, &from, err);
        }
        walk.is_restored_series = order == 0;
        walk.date_ms = options->moment_ms;
        if (code == OK && from > 0) {
            code = series_read(repository, list.names[i], from, note_part, &walk, &next, err);
        }
    }
    name_list_free(&list);
    return code;
}

/* --- comparing with the restored state --- */

/* Classifies a change that the restore undoes. Returns SINCE_KINDS, which is not a valid kind, if
 * the change need not be reported. */
static enum since_kind judge_entry(const struct view *view, const struct note *note) {
    const enum directory_kind kind = directory_kind_of(note->name);
    Redoubt__DirectoryEntry *entry = NULL;
    enum since_kind judged = SINCE_KINDS;
    struct note was;

    if (kind == DIRECTORY_INCIDENT) {
        return note->keys_ms > incident_keys_ms(view) ? SINCE_REKEYED : SINCE_KINDS;
    }
    if (kind == DIRECTORY_ACCOUNT || kind == DIRECTORY_GROUP_ID ||
        kind == DIRECTORY_INSTANCE_PROFILE || kind == DIRECTORY_WITNESS_KEY ||
        view_directory_entry(view, note->name, &entry) != OK || entry == NULL) {
        return SINCE_KINDS;
    }
    was = note_of(entry);
    if (kind == DIRECTORY_SESSION_KEY) {
        judged = note->is_there ? SINCE_KINDS : SINCE_SESSIONS;
    } else if (!note->is_there) {
        judged = was.is_active ? SINCE_DELETED : SINCE_KINDS;
    } else if (was.is_active && !note->is_active) {
        judged = SINCE_DISABLED;
    } else if (memcmp(was.permissions, note->permissions, PERMISSIONS) != 0) {
        judged = SINCE_CHANGED;
    }
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return judged;
}

/* Splits "KIND/ACCOUNT/REST" and returns REST. */
static const char *split(const char *name, char ret_account[LIMIT_ACCOUNT + 1]) {
    const char *account = strchr(name, '/') + 1;
    const size_t len = strcspn(account, "/");

    (void)snprintf(ret_account, LIMIT_ACCOUNT + 1, "%.*s", (int)len, account);
    return account + len + (account[len] == '/' ? 1 : 0);
}

static enum since_kind judge(const struct view *view, const struct note *note) {
    const bool is_key = strncmp(note->name, "kms-key/", strlen("kms-key/")) == 0;
    char account[LIMIT_ACCOUNT + 1];
    Redoubt__Secret *secret = NULL;
    Redoubt__Key *key = NULL;
    const char *rest;
    bool was_there;

    if (directory_kind_of(note->name) != DIRECTORY_KINDS) {
        return judge_entry(view, note);
    }
    if (strncmp(note->name, SIGN_OUT, strlen(SIGN_OUT)) == 0) {
        return SINCE_SIGNED_OUT;
    }
    rest = split(note->name, account);
    if (is_key) {
        was_there = view_key(view, account, rest, &key) == OK && key != NULL;
        redoubt__key__free_unpacked(key, NULL);
        return was_there && !note->is_there                   ? SINCE_KEY_DELETED
               : !was_there && note->is_new && note->is_there ? SINCE_KEY_MADE
                                                              : SINCE_KINDS;
    }
    was_there = view_secret(view, account, rest, &secret) == OK && secret != NULL;
    redoubt__secret__free_unpacked(secret, NULL);
    return was_there ? SINCE_ROTATED : SINCE_KINDS;
}

static int by_kind(const void *left, const void *right) {
    const struct since_item *a = left, *b = right;

    return a->kind != b->kind ? (int)a->kind - (int)b->kind : strcmp(a->name, b->name);
}

static enum errc judge_all(struct reading *reading, struct engine *engine, struct since *ret,
                           struct err *err) {
    struct view *view = view_new(engine);

    condense(reading);
    ret->items = calloc(reading->n + 1, sizeof(*ret->items));
    if (view == NULL || ret->items == NULL) {
        view_free(view);
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < reading->n; i++) {
        const enum since_kind kind = judge(view, &reading->notes[i]);
        if (kind != SINCE_KINDS) {
            ret->items[ret->n++] =
                (struct since_item){kind, reading->notes[i].name, reading->notes[i].is_withdrawn};
            reading->notes[i].name = NULL;
        }
    }
    view_free(view);
    qsort(ret->items, ret->n, sizeof(*ret->items), by_kind);
    return OK;
}

enum errc since_read(const struct since_options *options, struct since *ret, struct err *err) {
    struct reading reading = {.after_ms = options->moment_ms, .now_ms = options->now_ms};
    const struct since_reader reader = {
        .wants = is_of_interest, .each = note_command, .arg = &reading};
    struct err why;
    enum errc code, judged;

    *ret = (struct since){.n = 0};
    code = since_each_command(options, &reader, err);
    judged = judge_all(&reading, options->engine, ret, &why);
    ret->is_cut = reading.is_cut;
    for (size_t i = 0; i < reading.n; i++) {
        free(reading.notes[i].name);
    }
    free(reading.notes);
    return code != OK || judged == OK ? code : err_set(err, why.code, "%s", why.message);
}

void since_free(struct since *since) {
    for (size_t i = 0; i < since->n; i++) {
        free(since->items[i].name);
    }
    free(since->items);
    *since = (struct since){.n = 0};
}
