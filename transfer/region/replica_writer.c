#include "transfer/region/replica_writer.h"

#include "base/log.h"
#include "cluster/state/commands/secret_ops.h"
#include "crypto/digest.h"
#include "storage/lives.h"
#include "storage/vault.h"
#include "transfer/aws/service_secret.h"
#include "transfer/region/replica_mark.h"

#include <stdlib.h>
#include <string.h>

/* Days in which the service can still restore a replica that was removed: its least. */
enum { RECOVERY_DAYS = 7, TURNS = 2, AGAIN_FIRST_MS = 250, AGAIN_LAST_MS = 500 };

struct writing {
    const struct replica_write *write;
    const Redoubt__WireItem *item;
    Redoubt__Secret target;               /* of shallow copies: labelled versions with a value */
    Redoubt__Version **versions;          /* owned; its list */
    char wanted[REPLICA_FINGERPRINT + 1]; /* its fingerprint */
    struct moved_secret *first;           /* owned: as it was found; NULL: there was none */
    struct moved_secret *there;           /* owned; NULL: there is none */
    struct replica_mark mark;
    bool is_marked;
    bool was_ours;             /* at some look, or it was made */
    struct stages labels;      /* as they are there by now; borrows from `there` and the item */
    bool has_put;              /* since it was looked at */
    char key[REPLICA_KEY + 1]; /* that it has by its link, as its mark says it */
    bool is_last_turn;
    Redoubt__Verdict verdict;
    struct err *err;
};

static void writing_fini(struct writing *writing) {
    free(writing->versions);
    moved_secret_free(writing->first);
    moved_secret_free(writing->there);
}

/* The service has several errors for keys. The one for a key that it cannot find is known by its
 * words alone. */
static bool is_about_key(const struct writing *writing, enum errc code) {
    return code == ERR_ENCRYPTION_FAILURE ||
           (code == ERR_INVALID_PARAMETER &&
            strstr(writing->err->message, "invalid KMS key") != NULL);
}

/* The secret's own matter: its link fails, and others go on. */
static enum errc judge_error(struct writing *writing, const char *operation, enum errc code) {
    if (service_ends_all(code)) {
        return code;
    }
    writing->verdict = is_about_key(writing, code) ? REDOUBT__VERDICT__VERDICT_KEY_UNUSABLE
                       : code == ERR_RESOURCE_NOT_FOUND
                           ? REDOUBT__VERDICT__VERDICT_CHANGED_THERE /* deleted since the look */
                           : REDOUBT__VERDICT__VERDICT_DENIED_THERE;
    LOG_WARN("cloud.refused", F_STR("region", service_client_region(writing->write->client)),
             F_STR("secret", writing->item->name), F_STR("operation", operation),
             F_STR("reason", writing->err->message));
    return OK;
}

/* A change that is tried again because its answer was lost may be refused for being done already:
 * the look behind it tells, and there is another turn. */
static enum errc judge_change(struct writing *writing, const char *operation, enum errc code) {
    const bool may_be_done = code == ERR_INVALID_PARAMETER || code == ERR_INVALID_REQUEST ||
                             code == ERR_RESOURCE_EXISTS || code == ERR_RESOURCE_NOT_FOUND;

    return may_be_done && !writing->is_last_turn ? OK : judge_error(writing, operation, code);
}

/* One change. Nothing is done once there is a verdict. Takes `in`. */
static enum errc change(struct writing *writing, const char *operation, json_t *in) {
    enum errc code;

    if (writing->verdict != 0) {
        json_decref(in);
        return OK;
    }
    code = service_do(writing->write->client, operation, in, writing->err);
    return code == OK ? OK : judge_change(writing, operation, code);
}

/* --- what is there --- */

static bool is_ours(const struct writing *writing) {
    return writing->is_marked && strcmp(writing->mark.region, writing->write->region) == 0 &&
           strcmp(writing->mark.account, writing->item->account) == 0 &&
           strcmp(writing->mark.suffix, writing->item->suffix) == 0;
}

static enum errc look(struct writing *writing) {
    json_t *answer = NULL;
    enum errc code =
        service_call(writing->write->client, "DescribeSecret",
                     json_pack("{s:s}", "SecretId", writing->item->name), &answer, writing->err);

    if (writing->first == NULL) {
        writing->first = writing->there;
    } else {
        moved_secret_free(writing->there);
    }
    writing->there = NULL;
    writing->is_marked = false;
    writing->labels.n = 0;
    if (code == ERR_RESOURCE_NOT_FOUND) {
        return OK;
    }
    if (code != OK) {
        return judge_error(writing, "DescribeSecret", code);
    }
    writing->there = service_secret_read(answer);
    json_decref(answer);
    if (writing->there == NULL) {
        return err_default(writing->err, ERR_NO_MEMORY);
    }
    writing->is_marked = replica_mark_read(writing->there->record, &writing->mark);
    if (is_ours(writing) && !writing->was_ours) {
        writing->was_ours = true;
        memcpy(writing->key, writing->mark.key, sizeof(writing->key));
    }
    labels_load(writing->there->record, &writing->labels);
    return OK;
}

/* Until what was done can be seen, which may take the service a moment. `is_whole`: until all of it
 * can; else until the secret is there. */
static enum errc look_again(struct writing *writing, bool is_whole,
                            char found[REPLICA_FINGERPRINT + 1]) {
    enum errc code = look(writing);
    bool is_seen = false;

    for (uint64_t wait_ms = AGAIN_FIRST_MS; code == OK && writing->verdict == 0; wait_ms *= 2) {
        if (writing->there != NULL) {
            replica_fingerprint(writing->there->record, found);
            is_seen = !is_whole || strcmp(found, writing->wanted) == 0;
        }
        if (is_seen || wait_ms > AGAIN_LAST_MS) {
            break;
        }
        (void)service_pace_sleep(wait_ms, NULL);
        code = look(writing);
    }
    return code;
}

static bool has_strange_version(const struct writing *writing) {
    const Redoubt__Secret *there = writing->there->record, *ours = writing->item->secret;

    for (size_t i = 0; ours != NULL && i < there->n_versions; i++) {
        if (there->versions[i]->n_stages > 0 &&
            version_find(ours, there->versions[i]->id) == NULL) {
            return true;
        }
    }
    return false;
}

/* Since it was written last, by somebody else, and not to what it is to be. In the midst of a
 * change of ours only a version that the primary does not know tells that. */
static bool is_changed(const struct writing *writing) {
    char found[REPLICA_FINGERPRINT + 1];

    if (writing->mark.fingerprint[0] == '\0') {
        return has_strange_version(writing);
    }
    replica_fingerprint(writing->there->record, found);
    return strcmp(found, writing->mark.fingerprint) != 0 && strcmp(found, writing->wanted) != 0;
}

/* No link has this generation. */
enum { COPY_GENERATION = 0 };

static void judge_copy(struct writing *writing) {
    char found[REPLICA_FINGERPRINT + 1];

    if (is_ours(writing) && writing->mark.generation == COPY_GENERATION) {
        return; /* only half of it has come */
    }
    replica_fingerprint(writing->there->record, found);
    if (strcmp(writing->wanted, found) == 0 && !writing->there->record->has_deletion_ms) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_STALE;
    } else if (!writing->item->force) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_NAME_TAKEN;
    }
}

/* The replica has this change, or at least a part of a later one, which this region may have lost.
 */
static bool is_up_to_date(const struct writing *writing) {
    const struct replica_mark *mark = &writing->mark;
    const Redoubt__WireItem *item = writing->item;
    const bool is_later = mark->generation > item->generation ||
                          (mark->generation == item->generation && mark->revision > item->revision);
    const bool is_same = mark->generation == item->generation && mark->revision == item->revision;

    return is_ours(writing) && !writing->there->record->has_deletion_ms &&
           (is_later || (is_same && mark->fingerprint[0] != '\0' && !is_changed(writing)));
}

static void say_up_to_date(struct writing *writing, Redoubt__ItemVerdict *ret) {
    const struct replica_mark *mark = &writing->mark;

    writing->verdict = REDOUBT__VERDICT__VERDICT_STALE;
    ret->has_have_generation = true;
    ret->have_generation = mark->generation;
    if (mark->fingerprint[0] != '\0') {
        ret->has_have_revision = true;
        ret->have_revision = mark->revision;
    } else {
        ret->has_part_revision = true;
        ret->part_revision = mark->revision;
    }
}

/* Whether what is there may be overwritten; else there is a verdict. */
static void judge(struct writing *writing, Redoubt__ItemVerdict *ret) {
    const Redoubt__WireItem *item = writing->item;
    const bool is_deleted = writing->there->record->has_deletion_ms;

    if (writing->write->is_copy) {
        judge_copy(writing);
        return;
    }
    if (writing->is_marked && strcmp(writing->mark.region, writing->write->region) != 0) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_OTHER_PRIMARY; /* force or not */
    } else if (is_ours(writing) && gaps_have(item->gaps, item->n_gaps, writing->mark.revision)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_LOST_CHANGE; /* newer force has no gaps */
    } else if (is_up_to_date(writing)) {
        say_up_to_date(writing, ret);
    } else if (item->force) {
        return;
    } else if (!writing->is_marked) {
        writing->verdict = !writing->write->was_there ? REDOUBT__VERDICT__VERDICT_NAME_TAKEN
                           : is_deleted               ? REDOUBT__VERDICT__VERDICT_CHANGED_THERE
                                                      : REDOUBT__VERDICT__VERDICT_PROMOTED;
    } else if (!is_ours(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_OTHER_ARN;
    } else if (is_changed(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE;
    } else if (writing->mark.generation < item->generation) {
        return; /* of a link that is over: what was removed comes back */
    } else if (is_deleted) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE;
    }
}

/* --- changes --- */

static json_t *value_of(const struct writing *writing, const char *id, const char **ret_member) {
    for (size_t i = 0; i < writing->item->n_values; i++) {
        const Redoubt__WireValue *value = writing->item->values[i];
        struct buf text;
        json_t *json;
        if (strcmp(value->version_id, id) != 0) {
            continue;
        }
        if (value->kind == REDOUBT__VALUE_KIND__VALUE_STRING) {
            *ret_member = "SecretString";
            return json_stringn((const char *)value->plaintext.data, value->plaintext.len);
        }
        *ret_member = "SecretBinary";
        buf_init(&text, LIMIT_VALUE_MOST * 2);
        base64_encode(&text, value->plaintext.data, value->plaintext.len);
        json = json_stringn((const char *)text.data, text.len);
        buf_fini(&text);
        return json;
    }
    return NULL;
}

/* For a tag of the item's replica. */
static void write_mark(const struct writing *writing, uint64_t revision, const char *found,
                       char out[REPLICA_MARK]) {
    const uint64_t generation =
        writing->write->is_copy ? COPY_GENERATION : writing->item->generation;
    struct replica_mark mark = {.generation = generation, .revision = revision};

    (void)snprintf(mark.region, sizeof(mark.region), "%s", writing->write->region);
    (void)snprintf(mark.account, sizeof(mark.account), "%s", writing->item->account);
    (void)snprintf(mark.suffix, sizeof(mark.suffix), "%s", writing->item->suffix);
    (void)snprintf(mark.fingerprint, sizeof(mark.fingerprint), "%s", found);
    memcpy(mark.key, writing->key, sizeof(mark.key));
    replica_mark_write(&mark, out);
}

static enum errc mark(struct writing *writing, const char *found) {
    char text[REPLICA_MARK];

    if (writing->write->is_copy) {
        return found[0] != '\0' && writing->is_marked
                   ? change(writing, "UntagResource",
                            json_pack("{s:s,s:[s]}", "SecretId", writing->item->name, "TagKeys",
                                      REPLICA_TAG))
                   : OK;
    }
    write_mark(writing, writing->item->revision, found, text);
    return change(writing, "TagResource",
                  json_pack("{s:s,s:[{s:s,s:s}]}", "SecretId", writing->item->name, "Tags", "Key",
                            REPLICA_TAG, "Value", text));
}

/* --- others, in the midst of a change --- */

static const Redoubt__Tag *tag_of(const Redoubt__Secret *secret, const char *key) {
    for (size_t i = 0; i < secret->n_tags; i++) {
        if (strcmp(secret->tags[i]->key, key) == 0) {
            return secret->tags[i];
        }
    }
    return NULL;
}

static bool has_tag(const Redoubt__Secret *secret, const Redoubt__Tag *tag) {
    const Redoubt__Tag *known = tag_of(secret, tag->key);

    return known != NULL && strcmp(known->value, tag->value) == 0;
}

static const char *described(const Redoubt__Secret *secret) {
    return secret->description != NULL ? secret->description : "";
}

/* What was not there at first and is not to be there either, somebody else has made. */
static bool is_strange(const struct writing *writing) {
    const Redoubt__Secret *target = &writing->target, *there = writing->there->record;
    const Redoubt__Secret *first = writing->first != NULL ? writing->first->record : target;

    for (size_t i = 0; i < there->n_versions; i++) {
        const char *id = there->versions[i]->id;
        if (version_find(target, id) == NULL && version_find(first, id) == NULL) {
            return true;
        }
    }
    for (size_t i = 0; i < there->n_tags; i++) {
        const Redoubt__Tag *tag = there->tags[i];
        if (strcmp(tag->key, REPLICA_TAG) != 0 && !has_tag(target, tag) && !has_tag(first, tag)) {
            return true;
        }
    }
    return strcmp(described(there), described(target)) != 0 &&
           strcmp(described(there), described(first)) != 0;
}

/* What they have done stays. The mark is that of a change which is done, so that the next try finds
 * out too; where somebody has taken it off, the secret is theirs. */
static enum errc meet_others(struct writing *writing) {
    enum errc code = OK;

    if (writing->verdict != 0 || writing->write->is_copy) {
        return OK;
    }
    if (writing->there == NULL) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE;
    } else if (writing->was_ours && !is_ours(writing)) {
        writing->verdict = writing->is_marked ? REDOUBT__VERDICT__VERDICT_OTHER_PRIMARY
                                              : REDOUBT__VERDICT__VERDICT_PROMOTED;
    } else if (is_strange(writing)) {
        code = mark(writing, writing->wanted);
        writing->verdict =
            writing->verdict == 0 ? REDOUBT__VERDICT__VERDICT_CHANGED_THERE : writing->verdict;
    }
    return code;
}

/* --- making it --- */

/* A call makes it, and there is nothing to be added. */
static bool is_single(const struct writing *writing) {
    const Redoubt__Secret *target = &writing->target;

    return writing->write->protect == NULL &&
           (target->n_versions == 0 ||
            (target->n_versions == 1 && target->versions[0]->n_stages == 1));
}

/* The mark says from the first moment on whose it is. A copy has it until it is whole. */
static json_t *first_tags(const struct writing *writing) {
    json_t *tags = json_array();
    char text[REPLICA_MARK];

    if (!writing->write->is_copy || !is_single(writing)) {
        write_mark(writing, 0, "", text);
        (void)json_array_append_new(tags,
                                    json_pack("{s:s,s:s}", "Key", REPLICA_TAG, "Value", text));
    }
    for (size_t i = 0; i < writing->target.n_tags; i++) {
        const Redoubt__Tag *tag = writing->target.tags[i];
        if (strcmp(tag->key, REPLICA_TAG) != 0) { /* of an imported secret */
            (void)json_array_append_new(
                tags, json_pack("{s:s,s:s}", "Key", tag->key, "Value", tag->value));
        }
    }
    return tags;
}

static enum errc create(struct writing *writing, Redoubt__ItemVerdict *ret) {
    const Redoubt__WireItem *item = writing->item;
    /* A secret that has to be protected first is created without a value. */
    const Redoubt__Version *current =
        writing->write->protect == NULL ? version_labelled(&writing->target, STAGE_CURRENT) : NULL;
    const char *key = kms_key_or_default(item->kms_key_id);
    const char *description = writing->target.description;
    const char *member = NULL;
    json_t *value = current != NULL ? value_of(writing, current->id, &member) : NULL;
    char token[LIMIT_TOKEN + 1], found[REPLICA_FINGERPRINT + 1];
    json_t *in;
    enum errc code;

    if (current != NULL && value == NULL) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_NEED_VALUES;
        return OK;
    }
    moved_random_id(token);
    replica_key(key, writing->key);
    in = json_pack("{s:s,s:s*,s:s*,s:s,s:o}", "Name", item->name, "KmsKeyId", key, "Description",
                   description != NULL && description[0] != '\0' ? description : NULL,
                   "ClientRequestToken", current != NULL ? current->id : token, "Tags",
                   first_tags(writing));
    if (value != NULL && json_object_set_new(in, member, value) != 0) {
        json_decref(in);
        return err_default(writing->err, ERR_NO_MEMORY);
    }
    code = service_do(writing->write->client, "CreateSecret", in, writing->err);
    if (code != OK && code != ERR_RESOURCE_EXISTS) {
        return judge_error(writing, "CreateSecret", code);
    }
    const bool is_made = code == OK;
    if (!is_made) {
        writing->key[0] = '\0';
    }
    code = look_again(writing, false, found);
    if (code == OK && writing->verdict == 0 && writing->there != NULL && !is_made) {
        judge(writing, ret); /* somebody else was faster */
        return OK;
    }
    writing->was_ours = true;
    return code == OK ? meet_others(writing) : code;
}

/* A version that the service had before may be there without labels: moving them finds out. */
static enum errc put_version(struct writing *writing, const Redoubt__Version *version) {
    const char *member = NULL;
    json_t *value = value_of(writing, version->id, &member);
    json_t *labels, *in;

    if (value == NULL) {
        return OK;
    }
    labels = json_array();
    for (size_t i = 0; i < version->n_stages; i++) {
        (void)json_array_append_new(labels, json_string(version->stages[i]));
    }
    in = json_pack("{s:s,s:s,s:o}", "SecretId", writing->item->name, "ClientRequestToken",
                   version->id, "VersionStages", labels);
    if (json_object_set_new(in, member, value) != 0) {
        json_decref(in);
        return err_default(writing->err, ERR_NO_MEMORY);
    }
    writing->has_put = true;
    return change(writing, "PutSecretValue", in);
}

/* The current one first: nobody reads an older value on the way. */
static enum errc put_versions(struct writing *writing) {
    enum errc code = OK;

    writing->has_put = false;
    for (int turn = 0; turn < 2; turn++) {
        for (size_t i = 0; code == OK && i < writing->target.n_versions; i++) {
            const Redoubt__Version *version = writing->target.versions[i];
            const bool is_current = version_carries(version, STAGE_CURRENT);
            if (is_current == (turn == 0) &&
                version_find(writing->there->record, version->id) == NULL) {
                code = put_version(writing, version);
            }
        }
    }
    if (code == OK && writing->has_put && writing->verdict == 0) {
        code = look(writing);
        code = code == OK ? meet_others(writing) : code;
    }
    return code;
}

/* `to` NULL: the label goes. */
static enum errc move_label(struct writing *writing, const char *label, const char *to) {
    const char *at = stages_find(&writing->labels, label);
    struct err ignored;
    enum errc code;

    if (writing->verdict != 0 || (to == NULL ? at == NULL : at != NULL && strcmp(at, to) == 0)) {
        return OK;
    }
    code =
        service_do(writing->write->client, "UpdateSecretVersionStage",
                   json_pack("{s:s,s:s,s:s*,s:s*}", "SecretId", writing->item->name, "VersionStage",
                             label, "RemoveFromVersionId", at, "MoveToVersionId", to),
                   writing->err);
    if (to != NULL && version_find(writing->there->record, to) == NULL &&
        (code == ERR_RESOURCE_NOT_FOUND || code == ERR_INVALID_PARAMETER)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_NEED_VALUES;
        return OK;
    }
    if (code != OK) {
        return judge_change(writing, "UpdateSecretVersionStage", code);
    }
    return stages_update(&writing->labels, label, at, to, LIMIT_STAGES_MOST, &ignored) == OK
               ? OK
               : err_default(writing->err, ERR_NO_MEMORY);
}

static enum errc move_labels(struct writing *writing) {
    const Redoubt__Version *current = version_labelled(&writing->target, STAGE_CURRENT);
    enum errc code = current != NULL ? move_label(writing, STAGE_CURRENT, current->id) : OK;

    for (size_t i = 0; i < writing->target.n_versions; i++) {
        const Redoubt__Version *version = writing->target.versions[i];
        for (size_t k = 0; code == OK && k < version->n_stages; k++) {
            code = move_label(writing, version->stages[k], version->id);
        }
    }
    for (size_t i = writing->labels.n; code == OK && i > 0; i--) {
        const char *label = writing->labels.items[i - 1].label;
        if (version_labelled(&writing->target, label) == NULL) {
            code = move_label(writing, label, NULL);
        }
    }
    return code;
}

static enum errc change_tags(struct writing *writing) {
    const Redoubt__Secret *there = writing->there->record, *target = &writing->target;
    json_t *gone = json_array(), *wanted = json_array();
    enum errc code = OK;

    for (size_t i = 0; i < there->n_tags; i++) {
        const char *key = there->tags[i]->key;
        if (strcmp(key, REPLICA_TAG) != 0 && tag_of(target, key) == NULL) {
            (void)json_array_append_new(gone, json_string(key));
        }
    }
    for (size_t i = 0; i < target->n_tags; i++) {
        const Redoubt__Tag *tag = target->tags[i];
        if (strcmp(tag->key, REPLICA_TAG) != 0 && !has_tag(there, tag)) {
            (void)json_array_append_new(
                wanted, json_pack("{s:s,s:s}", "Key", tag->key, "Value", tag->value));
        }
    }
    if (json_array_size(gone) > 0) {
        code = change(writing, "UntagResource",
                      json_pack("{s:s,s:O}", "SecretId", writing->item->name, "TagKeys", gone));
    }
    if (code == OK && json_array_size(wanted) > 0) {
        code = change(writing, "TagResource",
                      json_pack("{s:s,s:O}", "SecretId", writing->item->name, "Tags", wanted));
    }
    json_decref(gone);
    json_decref(wanted);
    return code;
}

static enum errc change_description(struct writing *writing) {
    const char *target = described(&writing->target);
    char token[LIMIT_TOKEN + 1];

    moved_random_id(token);
    return strcmp(described(writing->there->record), target) == 0
               ? OK
               : change(writing, "UpdateSecret",
                        json_pack("{s:s,s:s,s:s}", "SecretId", writing->item->name, "Description",
                                  target, "ClientRequestToken", token));
}

/* Once its link asks for another key. Until then the key may be whichever somebody there has chosen
 * for the replica. */
static enum errc change_key(struct writing *writing) {
    const char *key = kms_key_or_default(writing->item->kms_key_id);
    char wanted[REPLICA_KEY + 1], token[LIMIT_TOKEN + 1];
    enum errc code;

    replica_key(key, wanted);
    if (writing->write->is_copy || strcmp(writing->key, wanted) == 0) {
        return OK;
    }
    /* A link that names no key leaves a secret that it overwrites under the key that it has. */
    if (key == NULL && writing->key[0] == '\0') {
        memcpy(writing->key, wanted, sizeof(wanted));
        return OK;
    }
    moved_random_id(token);
    code =
        service_do(writing->write->client, "UpdateSecret",
                   json_pack("{s:s,s:s,s:s}", "SecretId", writing->item->name, "KmsKeyId",
                             key != NULL ? key : VAULT_DEFAULT_ALIAS, "ClientRequestToken", token),
                   writing->err);
    if (code != OK) {
        return judge_error(writing, "UpdateSecret", code);
    }
    memcpy(writing->key, wanted, sizeof(wanted));
    return OK;
}

/* --- the whole --- */

/* Versions without labels are the service's to forget. */
static bool make_target(struct writing *writing) {
    const Redoubt__Secret *secret = writing->item->secret;

    writing->target = *secret;
    writing->versions = calloc(secret->n_versions + 1, sizeof(*writing->versions));
    writing->target.versions = writing->versions;
    writing->target.n_versions = 0;
    for (size_t i = 0; writing->versions != NULL && i < secret->n_versions; i++) {
        if (secret->versions[i]->has_kind && secret->versions[i]->n_stages > 0) {
            writing->versions[writing->target.n_versions++] = secret->versions[i];
        }
    }
    replica_fingerprint(&writing->target, writing->wanted);
    return writing->versions != NULL;
}

typedef enum errc step_fn(struct writing *writing);

static enum errc protect(struct writing *writing) {
    const struct replica_write *write = writing->write;
    const enum errc code = write->protect != NULL ? write->protect(write->arg, writing->err) : OK;

    return code == OK ? OK : judge_error(writing, "PutResourcePolicy", code);
}

static enum errc make_equal(struct writing *writing) {
    static step_fn *const steps[] = {protect, put_versions, move_labels, change_description,
                                     change_tags};
    enum errc code = OK;

    if (writing->there->record->has_deletion_ms) {
        code =
            change(writing, "RestoreSecret", json_pack("{s:s}", "SecretId", writing->item->name));
    }
    if (code == OK && writing->verdict == 0) {
        code = change_key(writing); /* one that cannot be used leaves no half of a change */
    }
    if (code == OK && (!is_ours(writing) || writing->mark.fingerprint[0] != '\0')) {
        code = mark(writing, "");
    }
    for (size_t i = 0; code == OK && writing->verdict == 0 && i < ARRAY_LEN(steps); i++) {
        code = steps[i](writing);
    }
    return code;
}

/* What was made of it is looked at before it is called done: somebody else may have been at it. */
static enum errc write_all(struct writing *writing) {
    char found[REPLICA_FINGERPRINT + 1] = "";
    enum errc code = OK;

    for (int turn = 0; code == OK && writing->verdict == 0 && writing->there != NULL &&
                       turn < TURNS && strcmp(found, writing->wanted) != 0;
         turn++) {
        writing->is_last_turn = turn + 1 == TURNS;
        code = make_equal(writing);
        if (code == OK && writing->verdict == 0) {
            code = look_again(writing, true, found);
            code = code == OK ? meet_others(writing) : code;
        }
    }
    if (code == OK && writing->verdict == 0) {
        writing->is_last_turn = true;
        code = mark(writing, writing->wanted);
    }
    if (code == OK && writing->verdict == 0 && strcmp(found, writing->wanted) != 0) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE;
    }
    return code;
}

static enum errc upsert(struct writing *writing, Redoubt__ItemVerdict *ret) {
    enum errc code =
        make_target(writing) ? look(writing) : err_default(writing->err, ERR_NO_MEMORY);

    if (code == OK && writing->verdict == 0 && writing->there != NULL) {
        judge(writing, ret);
    }
    if (code == OK && writing->verdict == 0 && writing->there == NULL &&
        writing->write->was_there && !writing->item->force) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE; /* deleted for good */
    }
    if (code == OK && writing->verdict == 0 && writing->there == NULL) {
        code = create(writing, ret);
    }
    if (code == OK && writing->verdict == 0) {
        code = write_all(writing);
    }
    if (code == OK && writing->verdict == 0) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_APPLIED;
        ret->has_have_generation = ret->has_have_revision = true;
        ret->have_generation = writing->item->generation;
        ret->have_revision = writing->item->revision;
    }
    return code;
}

/* The link is over. What somebody else has changed since is theirs from now on. */
static enum errc remove_replica(struct writing *writing) {
    enum errc code = look(writing);
    bool is_left;

    if (code == OK && writing->verdict == 0 && writing->there != NULL && is_ours(writing) &&
        writing->mark.generation <= writing->item->generation &&
        !writing->there->record->has_deletion_ms) {
        is_left = is_changed(writing);
        if (is_left) {
            LOG_WARN("cloud.left", F_STR("region", service_client_region(writing->write->client)),
                     F_STR("secret", writing->item->name),
                     F_STR("detail", "somebody has changed the replica there, so it stays"));
        }
        code = is_left ? change(writing, "UntagResource",
                                json_pack("{s:s,s:[s]}", "SecretId", writing->item->name, "TagKeys",
                                          REPLICA_TAG))
                       : change(writing, "DeleteSecret",
                                json_pack("{s:s,s:i}", "SecretId", writing->item->name,
                                          "RecoveryWindowInDays", RECOVERY_DAYS));
    }
    writing->verdict = REDOUBT__VERDICT__VERDICT_APPLIED;
    return code;
}

enum errc replica_write(const struct replica_write *write, Redoubt__ItemVerdict *ret,
                        struct err *err) {
    struct writing writing = {.write = write, .item = write->item, .err = err};
    enum errc code = OK;

    redoubt__item_verdict__init(ret);
    if (write->item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT && write->item->secret != NULL) {
        code = upsert(&writing, ret);
    } else if (write->item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE) {
        code = remove_replica(&writing);
    } else {
        writing.verdict = REDOUBT__VERDICT__VERDICT_APPLIED; /* nobody there wants to know it */
    }
    ret->has_verdict = true;
    ret->verdict = writing.verdict;
    writing_fini(&writing);
    return code;
}
