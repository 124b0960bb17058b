#include "api/ssm/secret_reference.h"

#include "api/access/access_target.h"
#include "api/secretsmanager/secret_value.h"
#include "crypto/digest.h"
#include "model/json_text.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define PREFIX     "/aws/reference/secretsmanager/"

#define SHAPE_SELF struct parameter
DEFINE_SHAPE(parameter, PARAMETER)
#undef SHAPE_SELF

/* JSON needs at most six bytes for each byte of a value. The rest of a source is small. */
enum { JSON_GROWTH = 6, SOURCE_METADATA_MAX = 64 * 1024 };

static bool is_reference(const char *parameter) {
    return strncmp(parameter, PREFIX, strlen(PREFIX)) == 0;
}

const char *secret_reference_name(const char *parameter, char room[LIMIT_SECRET_ID + 1]) {
    const char *name = is_reference(parameter) ? parameter + strlen(PREFIX) : "";

    (void)snprintf(room, LIMIT_SECRET_ID + 1, "%.*s", (int)strcspn(name, ":"), name);
    return room;
}

enum errc secret_reference_target(struct op_context *context, const char *parameter,
                                  struct op_target *ret) {
    const char *path = parameter + (parameter[0] == '/' ? 1 : 0);

    *ret = (struct op_target){.arn = arena_printf(context->arena, "arn:%s:ssm:%s:%s:parameter/%.*s",
                                                  op_partition(context), context->signed_region,
                                                  context->caller->account, (int)strcspn(path, ":"),
                                                  path)};
    return op_done(context);
}

/* `selector` is the part of the name from its first colon on, or NULL. The last two messages are
 * AWS's. */
static enum errc check_reference(struct op_context *context, const char *parameter,
                                 const char *selector, bool decrypts) {
    if (!is_reference(parameter)) {
        return err_set(context->err, ERR_VALIDATION,
                       "This server stores no parameters. It serves only references to secrets, "
                       "whose names have the form " PREFIX "NAME.");
    }
    if (selector != NULL && (selector[1] == '\0' || strchr(selector + 1, ':') != NULL)) {
        return err_set(context->err, ERR_VALIDATION,
                       "Invalid parameter name. Please use correct syntax for referencing a "
                       "version/label  <name>:<version/label>");
    }
    if (!decrypts) {
        return err_set(context->err, ERR_VALIDATION,
                       "WithDecryption flag must be True for retrieving a Secret Manager secret.");
    }
    return OK;
}

/* Reads the value as GetSecretValue does. `selector` has no colon, and may be NULL. */
static enum errc read_value(struct op_context *context, const char *name, const char *selector,
                            struct secret_value *ret) {
    const Redoubt__Secret *secret = NULL;
    const Redoubt__Version *version = NULL;
    enum errc code = secret_value_admit(context, name, selector, &secret);

    if (code == OK) {
        const bool is_id = access_target_has_version(secret, selector);

        code = secret_value_find(context, secret, is_id ? selector : NULL, is_id ? NULL : selector,
                                 &version);
    }
    if (code == OK) {
        code = secret_value_read(context, secret, version, ret);
    }
    return code == OK ? secret_value_note_read(context, secret, version) : code;
}

/* Writes a time as AWS does in SourceResult, such as "Nov 3, 2026, 4:37:44 PM". */
static void write_date(struct buf *out, int64_t ms) {
    static const char months[][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                     "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    const time_t seconds = (time_t)(ms / 1000);
    struct tm utc = {.tm_mday = 1};

    (void)gmtime_r(&seconds, &utc);
    buf_printf(out, "\"%s %d, %d, %d:%02d:%02d %s\"", months[utc.tm_mon], utc.tm_mday,
               utc.tm_year + 1900, (utc.tm_hour + 11) % 12 + 1, utc.tm_min, utc.tm_sec,
               utc.tm_hour < 12 ? "AM" : "PM");
}

static void write_source(struct buf *out, const struct secret_value *value) {
    json_text_behind(out, "{\"ARN\":", value->arn, strlen(value->arn));
    json_text_behind(out, ",\"name\":", value->name, strlen(value->name));
    json_text_behind(out, ",\"versionId\":", value->version_id, strlen(value->version_id));
    if (value->string != NULL) {
        json_text_behind(out, ",\"secretString\":", value->string->data, value->string->len);
    } else {
        buf_append_str(out, ",\"secretBinary\":\"");
        base64_encode(out, value->binary->data, value->binary->len);
        buf_append_u8(out, '"');
    }
    buf_append_str(out, ",\"versionStages\":[");
    for (size_t i = 0; i < value->stages.n; i++) {
        const char *stage = value->stages.items[i];

        json_text_behind(out, i > 0 ? "," : "", stage, strlen(stage));
    }
    buf_append_str(out, "],\"createdDate\":");
    write_date(out, value->created.value);
    buf_append_u8(out, '}');
}

/* SourceResult repeats the value, so it is kept in wiped memory. Returns NULL without memory. */
static struct secret *source_of(struct arena *arena, const struct secret_value *value) {
    const struct secret *bytes = value->string != NULL ? value->string : value->binary;
    struct buf text;

    buf_init(&text, bytes->len * JSON_GROWTH + SOURCE_METADATA_MAX);
    write_source(&text, value);
    struct secret *source = text.failed ? NULL : op_new_secret(arena, text.len);
    if (source != NULL) {
        memcpy(source->data, text.data, text.len);
    }
    buf_fini(&text);
    return source;
}

/* Clients of SSM do not know the exceptions of Secrets Manager, so those become part of a message.
 */
static enum errc translate_error(struct err *err, enum errc code, const char *parameter) {
    const struct err cause = *err;

    if (code == ERR_RESOURCE_NOT_FOUND) {
        return err_set(err, ERR_PARAMETER_NOT_FOUND,
                       "An error occurred (ParameterNotFound) when referencing Secrets Manager: "
                       "Secret %s not found. %s",
                       parameter + 1, cause.message);
    }
    if (errc_is_modelled(code) && code != ERR_INTERNAL_SERVICE) {
        return err_set(err, ERR_VALIDATION,
                       "An error occurred (%s) when referencing Secrets Manager: %s",
                       errc_name(code), cause.message);
    }
    return code;
}

enum errc secret_reference_read(struct op_context *context, const char *parameter, bool decrypts,
                                struct parameter *ret) {
    const char *selector = strchr(parameter, ':');
    char name[LIMIT_SECRET_ID + 1];
    struct secret_value value = {.arn = NULL};
    enum errc code = check_reference(context, parameter, selector, decrypts);

    if (code == OK) {
        code = read_value(context, secret_reference_name(parameter, name),
                          selector != NULL ? selector + 1 : NULL, &value);
    }
    if (code != OK) {
        return translate_error(context->err, code, parameter);
    }
    *ret = (struct parameter){.name = arena_printf(context->arena, PREFIX "%s", name),
                              .type = "SecureString",
                              .value = value.string,
                              .version = op_int(0),
                              .selector = selector,
                              .source = source_of(context->arena, &value),
                              .modified = value.created,
                              .arn = value.arn};
    return ret->source != NULL ? op_done(context) : op_no_memory(context);
}
