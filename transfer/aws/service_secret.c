#include "transfer/aws/service_secret.h"

#include "crypto/digest.h"
#include "model/secret_id.h"
#include "model/stages.h"
#include "state/commands/secret_ops.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *text_of(const json_t *object, const char *member) {
    return json_string_value(json_object_get(object, member));
}

static int64_t service_time_ms(const json_t *object, const char *member) {
    const double seconds = json_number_value(json_object_get(object, member));

    return seconds > 0 && seconds < 1e11 ? (int64_t)(seconds * 1000 + 0.5) : 0;
}

static void set_time(const json_t *object, const char *member, protobuf_c_boolean *ret_has,
                     int64_t *ret) {
    *ret = service_time_ms(object, member);
    *ret_has = *ret > 0;
}

static bool read_arn(const json_t *entry, struct moved_secret *secret) {
    struct secret_id id;
    struct err ignored;
    const char *arn = text_of(entry, "ARN");

    if (arn == NULL || secret_id_parse(arn, &id, &ignored) != OK || id.suffix[0] == '\0') {
        moved_secret_refuse(secret, "The service returned no valid ARN for the secret.");
        return true;
    }
    (void)snprintf(secret->account, sizeof(secret->account), "%s", id.account);
    secret->record->suffix = strdup(id.suffix);
    return secret->record->suffix != NULL;
}

static bool read_tags(const json_t *entry, struct moved_secret *secret) {
    const json_t *tags = json_object_get(entry, "Tags");
    bool is_good = true;

    for (size_t i = 0; is_good && i < json_array_size(tags); i++) {
        const json_t *tag = json_array_get(tags, i);
        const char *key = text_of(tag, "Key"), *value = text_of(tag, "Value");
        if (key != NULL && strncmp(key, "aws:", 4) != 0) { /* AWS reserves this prefix */
            is_good = moved_secret_tag(secret, key, value != NULL ? value : "");
        }
    }
    return is_good;
}

static bool keep_text(char **out, const char *text) {
    *out = text != NULL && text[0] != '\0' ? strdup(text) : NULL;
    return text == NULL || text[0] == '\0' || *out != NULL;
}

static bool read_rotation(const json_t *entry, Redoubt__Secret *record) {
    const json_t *rules = json_object_get(entry, "RotationRules");
    const char *function = text_of(entry, "RotationLambdaARN");
    const json_t *days = json_object_get(rules, "AutomaticallyAfterDays");
    Redoubt__Rotation *rotation;

    if (function == NULL && rules == NULL) {
        return true;
    }
    rotation = record->rotation = calloc(1, sizeof(*rotation));
    if (rotation == NULL) {
        return false;
    }
    redoubt__rotation__init(rotation);
    rotation->has_enabled = true;
    rotation->enabled = json_is_true(json_object_get(entry, "RotationEnabled"));
    rotation->has_automatically_after_days = json_is_integer(days);
    rotation->automatically_after_days = json_integer_value(days);
    set_time(entry, "LastRotatedDate", &rotation->has_last_rotated_ms, &rotation->last_rotated_ms);
    return keep_text(&rotation->function_arn, function) &&
           keep_text(&rotation->schedule_expression, text_of(rules, "ScheduleExpression")) &&
           keep_text(&rotation->duration, text_of(rules, "Duration"));
}

/* DescribeSecret calls the member VersionIdsToStages; ListSecrets calls it
 * SecretVersionsToStages. */
static bool read_versions(const json_t *entry, struct moved_secret *secret) {
    json_t *versions = json_object_get(entry, "VersionIdsToStages");
    const char *id;
    json_t *stages;

    if (versions == NULL) {
        versions = json_object_get(entry, "SecretVersionsToStages");
    }
    json_object_foreach(versions, id, stages) {
        const char *labels[LIMIT_STAGES_MOST];
        struct moved_version version = {.id = id, .labels = labels};
        for (size_t i = 0; i < json_array_size(stages) && i < LIMIT_STAGES_MOST; i++) {
            const char *label = json_string_value(json_array_get(stages, i));
            bool is_new = label != NULL;
            for (size_t k = 0; is_new && k < version.n_labels; k++) {
                is_new = strcmp(labels[k], label) != 0; /* some services repeat a label */
            }
            if (is_new) {
                labels[version.n_labels++] = label;
            }
        }
        if (!moved_secret_add(secret, &version)) {
            return false;
        }
        /* Whether the value is a string or binary is unknown until it has been read. */
        secret->record->versions[secret->record->n_versions - 1]->has_kind = false;
    }
    return true;
}

static bool read_entry(const json_t *entry, struct moved_secret *secret) {
    Redoubt__Secret *record = secret->record;
    const char *description = text_of(entry, "Description");
    const char *owner = text_of(entry, "OwningService");

    set_time(entry, "CreatedDate", &record->has_created_ms, &record->created_ms);
    set_time(entry, "LastChangedDate", &record->has_changed_ms, &record->changed_ms);
    if (!record->has_changed_ms) {
        record->has_changed_ms = record->has_created_ms;
        record->changed_ms = record->created_ms;
    }
    if (json_is_number(json_object_get(entry, "DeletedDate"))) { /* some services send null */
        set_time(entry, "DeletedDate", &record->has_deletion_ms, &record->deletion_ms);
        moved_secret_refuse(secret, "It is scheduled for deletion at the source.");
    }
    if (owner != NULL) {
        moved_secret_refuse(secret, "It is managed by the AWS service %.100s.", owner);
    }
    return read_arn(entry, secret) && read_tags(entry, secret) &&
           moved_secret_describe(secret, description != NULL ? description : "") &&
           keep_text(&record->kms_key_id, text_of(entry, "KmsKeyId")) &&
           keep_text(&record->type, text_of(entry, "Type")) && read_rotation(entry, record);
}

struct moved_secret *service_secret_read(const json_t *entry) {
    const char *name = text_of(entry, "Name");
    struct moved_secret *secret = name != NULL ? moved_secret_new(name) : NULL;

    if (secret != NULL && (!read_entry(entry, secret) || !read_versions(entry, secret))) {
        moved_secret_free(secret);
        secret = NULL;
    }
    return secret;
}

enum errc service_secret_describe(struct service_client *client, const char *name,
                                  struct moved_secret **ret, struct err *err) {
    json_t *answer = NULL;
    const enum errc code =
        service_call(client, "DescribeSecret", json_pack("{s:s}", "SecretId", name), &answer, err);

    *ret = code == OK ? service_secret_read(answer) : NULL;
    json_decref(answer);
    return code == OK && *ret == NULL ? err_default(err, ERR_NO_MEMORY) : code;
}

struct filling {
    struct service_client *client;
    struct moved_secret *secret; /* owned; receives the newly read data */
    json_t *description;         /* owned */
    const char *arn;             /* points into `description` */
    service_wants_fn *wants;
    void *arg;
    struct err *err;
};

static enum errc read_policy(struct filling *filling) {
    json_t *answer = NULL;
    enum errc code =
        service_call(filling->client, "GetResourcePolicy",
                     json_pack("{s:s}", "SecretId", filling->arn), &answer, filling->err);

    if (code == OK) {
        code = keep_text(&filling->secret->record->policy, text_of(answer, "ResourcePolicy"))
                   ? OK
                   : err_default(filling->err, ERR_NO_MEMORY);
        json_decref(answer);
    } else if (!service_ends_all(code)) {
        filling->secret->is_policy_unknown = true;
        filling->secret->is_behind = code == ERR_RESOURCE_NOT_FOUND;
        moved_secret_note(filling->secret, "Its resource policy cannot be read: %.350s",
                          filling->err->message);
        code = OK;
    }
    return code;
}

/* An imported replica gets its region's default key, so one under a customer key is left out. */
static bool read_regions(struct filling *filling) {
    const json_t *replicas = json_object_get(filling->description, "ReplicationStatus");
    bool is_good = true;

    for (size_t i = 0; is_good && i < json_array_size(replicas); i++) {
        const char *region = text_of(json_array_get(replicas, i), "Region");
        const char *key = text_of(json_array_get(replicas, i), "KmsKeyId");

        if (region != NULL && kms_key_or_default(key) != NULL) {
            moved_secret_note(filling->secret,
                              "Its replica in %.40s has a customer key, and is left out. Add it "
                              "with replicate-secret-to-regions and a KmsKeyId.",
                              region);
        } else if (region != NULL) {
            is_good = moved_secret_add_region(filling->secret, region);
        }
    }
    return is_good;
}

static enum errc add_value(struct filling *filling, struct moved_version *version,
                           const json_t *answer) {
    const json_t *string = json_object_get(answer, "SecretString");
    const char *binary = text_of(answer, "SecretBinary");
    struct secret bytes = {NULL, 0};
    bool is_good = true;

    version->created_ms = service_time_ms(answer, "CreatedDate");
    if (json_is_string(string)) {
        version->data = json_string_value(string);
        version->len = json_string_length(string);
    } else if (binary != NULL) {
        const size_t len = strlen(binary);
        is_good = secret_init(&bytes, len + 1);
        if (is_good && base64_decode(binary, len, bytes.data, &bytes.len)) {
            version->is_binary = true;
            version->data = bytes.data;
            version->len = bytes.len;
        } else if (is_good) {
            moved_secret_refuse(filling->secret, "One of its binary values is not valid base64.");
        }
    }
    if (version->data != NULL) {
        is_good = moved_secret_add(filling->secret, version);
    }
    secret_fini(&bytes);
    return is_good ? OK : err_default(filling->err, ERR_NO_MEMORY);
}

/* Handles a listed version that has no value. That is normal for a rotation's pending version,
 * which is created before its value. For any other version, either the read was stale or the secret
 * has been deleted since DescribeSecret. */
static void note_missing(struct filling *filling, const struct moved_version *version) {
    if (version->n_labels == 0 ||
        (version->n_labels == 1 && strcmp(version->labels[0], STAGE_PENDING) == 0)) {
        filling->secret->lacks_pending = true;
        return;
    }
    filling->secret->is_behind = true;
    moved_secret_refuse(filling->secret,
                        "The service lists its version %s, but has no value for it.", version->id);
}

static enum errc read_value(struct filling *filling, struct moved_version *version) {
    json_t *answer = NULL;
    enum errc code =
        service_call(filling->client, "GetSecretValue",
                     json_pack("{s:s,s:s}", "SecretId", filling->arn, "VersionId", version->id),
                     &answer, filling->err);

    if (code == OK) {
        code = add_value(filling, version, answer);
        json_decref(answer);
    } else if (code == ERR_RESOURCE_NOT_FOUND) {
        note_missing(filling, version);
        code = OK;
    } else if (!service_ends_all(code)) {
        moved_secret_refuse(filling->secret, "%.400s", filling->err->message);
        code = OK;
    }
    return code;
}

static enum errc read_values(struct filling *filling, const struct moved_secret *listed) {
    const Redoubt__Secret *record = listed->record;
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < record->n_versions && filling->secret->problem[0] == '\0';
         i++) {
        const Redoubt__Version *version = record->versions[i];
        struct moved_version moved = {.id = version->id,
                                      .labels = (const char *const *)version->stages,
                                      .n_labels = version->n_stages};
        if (filling->wants == NULL || filling->wants(filling->arg, version)) {
            code = read_value(filling, &moved);
        } else if (!moved_secret_add(filling->secret, &moved)) {
            code = err_default(filling->err, ERR_NO_MEMORY);
        }
    }
    return code;
}

static int by_date(const void *a, const void *b) {
    const Redoubt__Version *const *first = a, *const *second = b;

    return ((*first)->created_ms > (*second)->created_ms) -
           ((*first)->created_ms < (*second)->created_ms);
}

static enum errc describe(struct filling *filling, const struct moved_secret *secret) {
    enum errc code;
    char arn[ARN_MAX];

    secret_arn(arn, sizeof(arn), service_client_region(filling->client), secret->account,
               secret->record->name, secret->record->suffix);
    code = service_call(filling->client, "DescribeSecret", json_pack("{s:s}", "SecretId", arn),
                        &filling->description, filling->err);
    filling->arn = text_of(filling->description, "ARN");
    return code == OK && filling->arn == NULL
               ? err_set(filling->err, ERR_INVALID_REQUEST,
                         "The response to DescribeSecret has no ARN.")
               : code;
}

static enum errc fill(struct filling *filling) {
    struct moved_secret *listed = service_secret_read(filling->description);
    const char *name = text_of(filling->description, "Name");
    enum errc code = OK;

    filling->secret = name != NULL ? moved_secret_new(name) : NULL;
    if (listed == NULL || filling->secret == NULL ||
        !read_entry(filling->description, filling->secret) || !read_regions(filling)) {
        code = err_default(filling->err, ERR_NO_MEMORY);
    }
    if (code == OK && filling->secret->problem[0] == '\0') {
        code = read_policy(filling);
    }
    if (code == OK) {
        code = read_values(filling, listed);
    }
    if (code == OK && filling->secret->record->n_versions > 1) {
        qsort(filling->secret->record->versions, filling->secret->record->n_versions,
              sizeof(Redoubt__Version *), by_date);
    }
    moved_secret_free(listed);
    return code;
}

enum errc service_secret_fill(struct service_client *client, struct moved_secret **secret,
                              service_wants_fn *wants, void *arg, struct err *err) {
    struct filling filling = {.client = client, .wants = wants, .arg = arg, .err = err};
    enum errc code = describe(&filling, *secret);

    if (code == OK) {
        code = fill(&filling);
    } else if (!service_ends_all(code)) {
        (*secret)->is_behind = code == ERR_RESOURCE_NOT_FOUND;
        moved_secret_refuse(*secret, "%.400s", err->message);
        code = OK;
    }
    if (code == OK && filling.secret != NULL) {
        moved_secret_free(*secret);
        *secret = filling.secret;
    } else {
        moved_secret_free(filling.secret);
    }
    json_decref(filling.description);
    return code;
}

enum errc service_secret_fill_policy(struct service_client *client, struct moved_secret *secret,
                                     struct err *err) {
    char arn[ARN_MAX];
    struct filling filling = {.client = client, .secret = secret, .arn = arn, .err = err};

    secret_arn(arn, sizeof(arn), service_client_region(client), secret->account,
               secret->record->name, secret->record->suffix);
    return read_policy(&filling);
}
