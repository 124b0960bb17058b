#include "audit/search.h"

#include "base/limits.h"
#include "model/json_guard.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

/* A string member; "" when there is none. */
static const char *text_of(const json_t *object, const char *name) {
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : "";
}

bool search_time_is_valid(const char *text) {
    static const char form[] = "dddd-dd-ddTdd:dd:ddZ";
    size_t len = strlen(text);

    for (size_t i = 0; i < len && i < sizeof(form); i++) {
        bool fits = form[i] == 'd' ? text[i] >= '0' && text[i] <= '9' : text[i] == form[i];
        if (!fits) {
            return false;
        }
    }
    return len >= 4 && len < sizeof(form);
}

bool search_time_fits(const struct search_terms *terms, const char *time) {
    return (terms->since == NULL || strcmp(time, terms->since) >= 0) &&
           (terms->until == NULL || strncmp(time, terms->until, strlen(terms->until)) <= 0);
}

static bool ends_with_name(const char *arn, const char *name) {
    const char *slash = strrchr(arn, '/');

    return slash != NULL && strcmp(slash + 1, name) == 0;
}

/* Also the user or the role behind a session, and who became that role first. */
static bool user_fits(const char *wanted, const json_t *identity) {
    const json_t *session = json_object_get(identity, "sessionContext");
    const json_t *issuer = json_object_get(session, "sessionIssuer");
    const char *arn = text_of(identity, "arn");
    const char *texts[] = {arn,
                           text_of(identity, "accountId"),
                           text_of(identity, "accessKeyId"),
                           text_of(identity, "userName"),
                           text_of(issuer, "arn"),
                           text_of(issuer, "userName"),
                           text_of(session, "sourceIdentity")};

    for (size_t i = 0; wanted != NULL && i < ARRAY_LEN(texts); i++) {
        if (strcmp(texts[i], wanted) == 0) {
            return true;
        }
    }
    return wanted == NULL || ends_with_name(arn, wanted);
}

/* A name fits the ARNs that are made of it. */
static bool secret_is(const char *text, const char *wanted) {
    static const char mark[] = ":secret:";
    const char *name = strstr(text, mark);
    size_t len = strlen(wanted);

    if (strcmp(text, wanted) == 0) {
        return true;
    }
    return name != NULL && strncmp(name + sizeof(mark) - 1, wanted, len) == 0 &&
           name[sizeof(mark) - 1 + len] == '-' &&
           strlen(name + sizeof(mark) + len) == LIMIT_ARN_SUFFIX;
}

/* What an administrator's command has done names its secret in the answer alone. */
static const char *answered_secret(const json_t *record) {
    const char *arn = text_of(json_object_get(record, "responseElements"), "arn");

    return strstr(arn, ":secret:") != NULL ? arn : "";
}

static const char *first_secret(const json_t *record) {
    const json_t *asked = json_object_get(record, "requestParameters");
    const char *texts[] = {text_of(asked, "secretId"), text_of(asked, "name"),
                           text_of(json_array_get(json_object_get(record, "resources"), 0), "ARN"),
                           text_of(json_object_get(record, "additionalEventData"), "SecretId"),
                           answered_secret(record)};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (texts[i][0] != '\0') {
            return texts[i];
        }
    }
    return "";
}

static bool secret_fits(const char *wanted, const json_t *record) {
    const json_t *asked = json_object_get(record, "requestParameters");
    const json_t *list = json_object_get(asked, "secretIdList");
    const json_t *resources = json_object_get(record, "resources");

    if (wanted == NULL || secret_is(first_secret(record), wanted) ||
        secret_is(text_of(json_array_get(resources, 0), "ARN"), wanted)) {
        return true;
    }
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        if (text != NULL && secret_is(text, wanted)) {
            return true;
        }
    }
    return false;
}

static bool text_fits(const char *wanted, const char *text) {
    return wanted == NULL || strcmp(wanted, text) == 0;
}

static bool error_fits(const char *wanted, const char *error) {
    return text_fits(wanted, error) || (strcmp(wanted, "any") == 0 && error[0] != '\0');
}

static bool fits(const struct search_terms *terms, const json_t *record) {
    return search_time_fits(terms, text_of(record, "eventTime")) &&
           text_fits(terms->event, text_of(record, "eventName")) &&
           text_fits(terms->request, text_of(record, "requestID")) &&
           error_fits(terms->error, text_of(record, "errorCode")) &&
           user_fits(terms->user, json_object_get(record, "userIdentity")) &&
           secret_fits(terms->secret, record);
}

static void fill(char cell[SEARCH_CELL], const char *text) {
    (void)snprintf(cell, SEARCH_CELL, "%s", text[0] != '\0' ? text : "-");
    for (char *at = cell; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') {
            *at = '?';
        }
    }
}

static const char *user_of(const json_t *identity) {
    static const char *const names[] = {"arn", "accessKeyId", "userName", "principalId",
                                        "invokedBy"};
    const char *text = "";

    for (size_t i = 0; text[0] == '\0' && i < ARRAY_LEN(names); i++) {
        text = text_of(identity, names[i]);
    }
    return text;
}

bool search_line(const struct search_terms *terms, const struct audit_line *line,
                 struct search_row *ret) {
    json_t *record;
    bool is_found;

    record = json_guard_load(line->text, line->len, 0, NULL);
    is_found = record != NULL && fits(terms, record);
    if (is_found) {
        fill(ret->time, text_of(record, "eventTime"));
        fill(ret->user, user_of(json_object_get(record, "userIdentity")));
        fill(ret->source, text_of(record, "sourceIPAddress"));
        fill(ret->event, text_of(record, "eventName"));
        fill(ret->secret, first_secret(record));
        fill(ret->error, text_of(record, "errorCode"));
    }
    json_decref(record);
    return is_found;
}
