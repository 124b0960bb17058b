/* The AWS calls that read and change a replica (replica_writing.h). */
#include "transfer/region/replica_writing.h"

#include "base/log.h"
#include "crypto/digest.h"
#include "state/commands/secret_ops.h"
#include "storage/origin.h"
#include "storage/vault.h"
#include "transfer/aws/service_lag.h"
#include "transfer/aws/service_secret.h"

#include <stdio.h>
#include <string.h>

uint64_t writing_now_ms(const struct writing *writing) {
    return world_mono_ms(writing->write->world);
}

/* AWS reports an unknown or disabled KMS key as InvalidParameterException, so the message text is
 * checked. */
static bool is_about_key(const struct writing *writing, enum errc code) {
    return code == ERR_ENCRYPTION_FAILURE ||
           (code == ERR_INVALID_PARAMETER &&
            (strstr(writing->err->message, "invalid KMS key") != NULL ||
             strstr(writing->err->message, "KMS key is disabled") != NULL));
}

/* We do not know which error AWS returns for too many tags, so it is inferred from the tag
 * count. */
static bool is_about_tags(const struct writing *writing, const char *operation, enum errc code) {
    const Redoubt__Secret *there = writing->there != NULL ? writing->there->record : NULL;
    const bool is_full = writing->target.n_tags >= LIMIT_TAGS ||
                         (there != NULL && !writing->is_marked && there->n_tags >= LIMIT_TAGS);

    return is_full && !writing->write->is_copy &&
           (strcmp(operation, "CreateSecret") == 0 || strcmp(operation, "TagResource") == 0) &&
           (code == ERR_INVALID_PARAMETER || code == ERR_LIMIT_EXCEEDED || code == ERR_VALIDATION);
}

enum errc writing_refuse(struct writing *writing, const char *operation, enum errc code) {
    if (service_ends_all(code)) {
        return code;
    }
    if (is_about_key(writing, code)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_KEY_UNUSABLE;
    } else if (is_about_tags(writing, operation, code)) {
        const struct err cause = *writing->err;
        writing->verdict = REDOUBT__VERDICT__VERDICT_TOO_MANY_TAGS;
        (void)err_set(writing->err, code,
                      "AWS allows %d tags, and the replica needs one of them for %s: %.600s",
                      LIMIT_TAGS, REPLICA_TAG, cause.message);
    } else {
        writing->verdict = code == ERR_LIMIT_EXCEEDED ? REDOUBT__VERDICT__VERDICT_QUOTA_THERE
                                                      : REDOUBT__VERDICT__VERDICT_DENIED_THERE;
    }
    LOG_WARN("cloud.refused", F_STR("region", service_client_region(writing->write->client)),
             F_STR("secret", writing->item->name), F_STR("operation", operation),
             F_STR("reason", writing->err->message));
    return OK;
}

/* After a lost response or a stale read we may repeat a change that is already applied, and AWS may
 * refuse it. Such an error is therefore only saved in `writing->doubted`. Replication of the secret
 * fails only if later attempts are refused too. */
static enum errc judge_change(struct writing *writing, const char *operation, enum errc code) {
    const bool may_be_done = code == ERR_INVALID_PARAMETER || code == ERR_INVALID_REQUEST ||
                             code == ERR_RESOURCE_EXISTS || code == ERR_RESOURCE_NOT_FOUND;

    if (code == OK) {
        return OK;
    }
    if (!may_be_done || is_about_key(writing, code) || is_about_tags(writing, operation, code)) {
        return writing_refuse(writing, operation, code);
    }
    if (writing->doubted_operation == NULL) {
        writing->doubted_operation = operation;
        writing->doubted = *writing->err;
    }
    return OK;
}

/* Evaluates the result of a change without which the attempt cannot continue. */
static enum errc judge_required(struct writing *writing, const char *operation, enum errc code) {
    const enum errc judged = judge_change(writing, operation, code);

    if (code != OK && judged == OK && writing->verdict == 0) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_LATER;
    }
    return judged;
}

bool writing_is_ours(const struct writing *writing) {
    return writing->is_marked && strcmp(writing->mark.region, writing->write->region) == 0 &&
           strcmp(writing->mark.account, writing->item->account) == 0 &&
           strcmp(writing->mark.suffix, writing->item->suffix) == 0;
}

bool writing_may_lag(const struct writing *writing) {
    return writing->read_ms < writing->memo->written_ms + writing->write->lag_ms;
}

/* Returns true if the last read is stale, because its REPLICA_TAG is older than the one that we
 * last wrote. A missing tag may instead have been removed by somebody else, so it indicates a stale
 * read only if no read has shown the tag yet, or shortly after our last write. */
static bool is_behind(const struct writing *writing) {
    const struct replica_memo *memo = writing->memo;
    const struct replica_progress found = {.generation = writing->mark.generation,
                                           .revision = writing->mark.revision,
                                           .is_complete = writing->mark.fingerprint[0] != '\0'};

    if (!memo->has_mark || writing->read_ms >= memo->written_ms + SERVICE_LAG_MAX_MS) {
        return false;
    }
    if (writing->write->is_copy) {
        return writing->there == NULL;
    }
    if (writing->is_marked && writing->mark.epoch_ms > memo->epoch_ms) {
        return false; /* a later primary of the secret's failover group has written the mark */
    }
    if (!writing_is_ours(writing)) {
        return memo->is_unseen || writing_may_lag(writing);
    }
    return replica_progress_is_before(&found, &memo->mark) ||
           (memo->is_reopened && found.is_complete);
}

/* A replica that an earlier primary of the secret's failover group has written counts as this
 * region's own, with a generation below that of every link. */
static void inherit_mark(struct writing *writing) {
    const Redoubt__WireItem *item = writing->item;
    struct replica_mark *mark = &writing->mark;

    if (writing->is_marked && strcmp(mark->region, writing->write->region) != 0 &&
        strcmp(mark->account, item->account) == 0 && strcmp(mark->suffix, item->suffix) == 0 &&
        (mark->epoch_ms != 0 || feeders_have(item->feeders, item->n_feeders, mark->region)) &&
        sender_is_later(item->epoch_ms, writing->write->region, mark->epoch_ms, mark->region)) {
        (void)snprintf(mark->region, sizeof(mark->region), "%s", writing->write->region);
        mark->generation = mark->revision = 0;
    }
}

enum errc writing_look(struct writing *writing) {
    enum errc code;

    writing->read_ms = writing_now_ms(writing);
    moved_secret_free(writing->there);
    code = service_secret_describe(writing->write->client, writing->item->name, &writing->there,
                                   writing->err);
    writing->is_marked = writing->has_changed = false;
    writing->labels.n = 0;
    if (code != OK && code != ERR_RESOURCE_NOT_FOUND) {
        return writing_refuse(writing, "DescribeSecret", code);
    }
    if (writing->there != NULL) {
        writing->is_marked = replica_mark_read(writing->there->record, &writing->mark);
        inherit_mark(writing);
        labels_load(writing->there->record, &writing->labels);
    }
    if (is_behind(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_LATER;
    } else if (writing_is_ours(writing)) {
        writing->memo->is_unseen = false;
        if (!writing->was_ours) {
            writing->was_ours = true;
            memcpy(writing->key, writing->mark.key, sizeof(writing->key));
        }
    }
    return OK;
}

/* Takes ownership of `in`. A call without a response is recorded as a write: it may have worked. */
static enum errc request(struct writing *writing, const char *operation, json_t *in) {
    const enum errc code = service_do(writing->write->client, operation, in, writing->err);

    writing->has_changed = true;
    if (code == OK || service_ends_all(code)) {
        writing->memo->has_written = true;
        writing->memo->written_ms = writing_now_ms(writing);
    }
    return code;
}

enum errc writing_change(struct writing *writing, const char *operation, json_t *in) {
    if (writing->verdict != 0) {
        json_decref(in);
        return OK;
    }
    return judge_change(writing, operation, request(writing, operation, in));
}

enum errc writing_require(struct writing *writing, const char *operation, json_t *in) {
    if (writing->verdict != 0) {
        json_decref(in);
        return OK;
    }
    return judge_required(writing, operation, request(writing, operation, in));
}

static const Redoubt__WireValue *find_value(const struct writing *writing, const char *id) {
    for (size_t i = 0; i < writing->item->n_values; i++) {
        if (strcmp(writing->item->values[i]->version_id, id) == 0) {
            return writing->item->values[i];
        }
    }
    return NULL;
}

static json_t *value_of(const struct writing *writing, const char *id, const char **ret_member) {
    const Redoubt__WireValue *value = find_value(writing, id);
    struct buf text;
    json_t *json;

    if (value == NULL) {
        return NULL;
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

/* A REMOVE item carries no revision, so the revision in the existing mark tag is kept. */
static uint64_t marked_revision(const struct writing *writing) {
    return writing->item->secret != NULL ? writing->item->revision : writing->mark.revision;
}

static void write_mark(const struct writing *writing, const char *found, char out[REPLICA_MARK]) {
    const uint64_t generation =
        writing->write->is_copy ? COPY_GENERATION : writing->item->generation;
    struct replica_mark mark = {.generation = generation,
                                .revision = marked_revision(writing),
                                .epoch_ms = writing->item->epoch_ms};

    (void)snprintf(mark.region, sizeof(mark.region), "%s", writing->write->region);
    (void)snprintf(mark.account, sizeof(mark.account), "%s", writing->item->account);
    (void)snprintf(mark.suffix, sizeof(mark.suffix), "%s", writing->item->suffix);
    (void)snprintf(mark.fingerprint, sizeof(mark.fingerprint), "%s", found);
    memcpy(mark.key, writing->key, sizeof(mark.key));
    replica_mark_write(&mark, out);
}

static void remember_mark(struct writing *writing, uint64_t revision, bool is_complete) {
    struct replica_memo *memo = writing->memo;

    memo->has_mark = true;
    memo->epoch_ms = writing->item->epoch_ms;
    memo->is_unseen = !writing_is_ours(writing);
    memo->is_reopened = !is_complete && !memo->is_unseen && writing->mark.revision == revision &&
                        writing->mark.generation == writing->item->generation;
    memo->mark = (struct replica_progress){
        .generation = writing->item->generation, .revision = revision, .is_complete = is_complete};
}

enum errc writing_mark(struct writing *writing, const char *fingerprint) {
    char text[REPLICA_MARK];
    enum errc code;

    if (writing->write->is_copy) {
        return fingerprint[0] != '\0' && writing->is_marked
                   ? writing_require(writing, "UntagResource",
                                     json_pack("{s:s,s:[s]}", "SecretId", writing->item->name,
                                               "TagKeys", REPLICA_TAG))
                   : OK;
    }
    write_mark(writing, fingerprint, text);
    /* Clear the flag before the call, which may take effect even if it reports a failure. */
    writing->memo->is_reopened = false;
    code = writing_require(writing, "TagResource",
                           json_pack("{s:s,s:[{s:s,s:s}]}", "SecretId", writing->item->name, "Tags",
                                     "Key", REPLICA_TAG, "Value", text));
    if (code == OK && writing->verdict == 0) {
        remember_mark(writing, marked_revision(writing), fingerprint[0] != '\0');
    }
    return code;
}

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

bool writing_is_single(const struct writing *writing) {
    const Redoubt__Secret *target = &writing->target;

    return writing->write->protect == NULL &&
           (target->n_versions == 0 ||
            (target->n_versions == 1 && target->versions[0]->n_stages == 1 &&
             version_carries(target->versions[0], STAGE_CURRENT)));
}

/* Returns the tags for CreateSecret. They include the mark tag, so that even a half-written secret
 * is recognized as ours. A standalone copy carries that tag only until it is complete. */
static json_t *first_tags(const struct writing *writing) {
    json_t *tags = json_array();
    char text[REPLICA_MARK];

    if (!writing->write->is_copy || !writing_is_single(writing)) {
        write_mark(writing, "", text);
        (void)json_array_append_new(tags,
                                    json_pack("{s:s,s:s}", "Key", REPLICA_TAG, "Value", text));
    }
    for (size_t i = 0; i < writing->target.n_tags; i++) {
        const Redoubt__Tag *tag = writing->target.tags[i];
        if (strcmp(tag->key, REPLICA_TAG) != 0) { /* an imported secret may have its own mark */
            (void)json_array_append_new(
                tags, json_pack("{s:s,s:s}", "Key", tag->key, "Value", tag->value));
        }
    }
    return tags;
}

enum errc writing_create(struct writing *writing, bool *ret_is_made) {
    const Redoubt__WireItem *item = writing->item;
    /* If a resource policy has to be set first, the secret is created without a value. */
    const Redoubt__Version *current =
        writing->write->protect == NULL ? version_labelled(&writing->target, STAGE_CURRENT) : NULL;
    const char *key = kms_key_or_default(item->kms_key_id);
    const char *description = writing->target.description;
    const char *member = NULL;
    json_t *value = current != NULL ? value_of(writing, current->id, &member) : NULL;
    char token[LIMIT_TOKEN + 1];
    json_t *in;
    enum errc code;

    *ret_is_made = false;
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
    code = request(writing, "CreateSecret", in);
    *ret_is_made = code == OK;
    if (code == OK) {
        /* Record revision 0 (unknown): CreateSecret also succeeds if an earlier attempt created the
         * secret, possibly with another revision in its tag. */
        remember_mark(writing, 0, false);
        return OK;
    }
    writing->key[0] = '\0';
    return code == ERR_RESOURCE_EXISTS ? OK : judge_required(writing, "CreateSecret", code);
}

/* Writes one version, or skips it if the item lacks its value, since AWS may already have the
 * version. If AWS does not have it, move_label later fails and requests the values. */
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
    return writing_change(writing, "PutSecretValue", in);
}

/* The current version is written first, so that no client reads an older value in between. */
enum errc writing_put_versions(struct writing *writing) {
    enum errc code = OK;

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
    return code;
}

/* A NULL `to` removes the label. */
static enum errc move_label(struct writing *writing, const char *label, const char *to) {
    const char *at = stages_find(&writing->labels, label);
    struct err ignored;
    enum errc code;

    if (writing->verdict != 0 || (to == NULL ? at == NULL : at != NULL && strcmp(at, to) == 0)) {
        return OK;
    }
    code = request(writing, "UpdateSecretVersionStage",
                   json_pack("{s:s,s:s,s:s*,s:s*}", "SecretId", writing->item->name, "VersionStage",
                             label, "RemoveFromVersionId", at, "MoveToVersionId", to));
    if (to != NULL && version_find(writing->there->record, to) == NULL &&
        find_value(writing, to) == NULL &&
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

enum errc writing_move_labels(struct writing *writing) {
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

enum errc writing_change_tags(struct writing *writing) {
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
        code = writing_change(
            writing, "UntagResource",
            json_pack("{s:s,s:O}", "SecretId", writing->item->name, "TagKeys", gone));
    }
    if (code == OK && json_array_size(wanted) > 0) {
        code =
            writing_change(writing, "TagResource",
                           json_pack("{s:s,s:O}", "SecretId", writing->item->name, "Tags", wanted));
    }
    json_decref(gone);
    json_decref(wanted);
    return code;
}

enum errc writing_change_description(struct writing *writing) {
    const char *target = described(&writing->target);
    char token[LIMIT_TOKEN + 1];

    moved_random_id(token);
    return strcmp(described(writing->there->record), target) == 0
               ? OK
               : writing_change(writing, "UpdateSecret",
                                json_pack("{s:s,s:s,s:s}", "SecretId", writing->item->name,
                                          "Description", target, "ClientRequestToken", token));
}

/* Sets the KMS key only if the link asks for a different key than the one that we last set. A key
 * that somebody has chosen for the replica directly in AWS is therefore left alone. */
enum errc writing_change_key(struct writing *writing) {
    const char *key = kms_key_or_default(writing->item->kms_key_id);
    char wanted[REPLICA_KEY + 1], token[LIMIT_TOKEN + 1];
    enum errc code;

    replica_key(key, wanted);
    if (writing->write->is_copy || strcmp(writing->key, wanted) == 0) {
        return OK;
    }
    /* If we overwrite an existing secret and the link names no KMS key, keep the secret's key. */
    if (key == NULL && writing->key[0] == '\0') {
        memcpy(writing->key, wanted, sizeof(wanted));
        return OK;
    }
    moved_random_id(token);
    code = request(writing, "UpdateSecret",
                   json_pack("{s:s,s:s,s:s}", "SecretId", writing->item->name, "KmsKeyId",
                             key != NULL ? key : VAULT_DEFAULT_ALIAS, "ClientRequestToken", token));
    if (code != OK) {
        return judge_required(writing, "UpdateSecret", code);
    }
    memcpy(writing->key, wanted, sizeof(wanted));
    return OK;
}

enum errc writing_protect(struct writing *writing) {
    const struct replica_write *write = writing->write;
    const enum errc code = write->protect != NULL ? write->protect(write->arg, writing->err) : OK;

    return code == OK || code == ERR_RESOURCE_NOT_FOUND
               ? judge_required(writing, "PutResourcePolicy", code)
               : writing_refuse(writing, "PutResourcePolicy", code);
}
