#include "net/aws/aws_profile.h"

#include "base/folder.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FILES_MEMORY_MAX = 64 * 1024 * 1024, VARIABLE_NAME_MAX = 128 };

const char *aws_variable(const char *name) {
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* --- the files --- */

/* Expands the $NAME, ${NAME} or leading ~ at `at`, and sets *ret_len to its length in the path.
 * Returns NULL if there is nothing to expand. */
static const char *expand_one(const char *path, const char *at, size_t *ret_len) {
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";
    const bool has_braces = at[0] == '$' && at[1] == '{';
    const char *const begin = at + (has_braces ? 2 : 1);
    const size_t len = strspn(begin, letters);
    char name[VARIABLE_NAME_MAX];

    if (at == path && at[0] == '~' && at[1] == '/') {
        *ret_len = 1;
        return getenv("HOME") != NULL ? getenv("HOME") : "";
    }
    if (at[0] != '$' || len == 0 || len >= sizeof(name) || (has_braces && begin[len] != '}')) {
        return NULL;
    }
    (void)snprintf(name, sizeof(name), "%.*s", (int)len, begin);
    *ret_len = len + (has_braces ? 3 : 1);
    return getenv(name);
}

enum errc aws_path_expand(const char *variable, const char *usual, char out[PATH_MAX],
                          struct err *err) {
    const char *const path = aws_variable(variable) != NULL ? aws_variable(variable) : usual;
    size_t n = 0, len = 0;

    out[0] = '\0';
    for (const char *at = path; *at != '\0' && n < PATH_MAX; at += len) {
        const char *value = expand_one(path, at, &len);
        len = value != NULL ? len : 1;
        n += (size_t)snprintf(out + n, PATH_MAX - n, "%.*s", value != NULL ? PATH_MAX : 1,
                              value != NULL ? value : at);
    }
    return n < PATH_MAX ? OK : err_set(err, ERR_INVALID_PARAMETER, "%s is too long", variable);
}

enum errc aws_path_prepare(const char *path, struct err *err) {
    char folder[PATH_MAX];
    enum errc code = OK;

    for (const char *end = strchr(path, '/'); code == OK && end != NULL;
         end = strchr(end + 1, '/')) {
        (void)snprintf(folder, sizeof(folder), "%.*s", (int)(end - path), path);
        code = end == path || access(folder, F_OK) == 0 ? OK : folder_make(folder, err);
    }
    return code;
}

static enum errc read_usual_file(const char *variable, const char *usual, struct arena *arena,
                                 struct aws_file *ret, struct err *err) {
    char path[PATH_MAX];
    const enum errc code = aws_path_expand(variable, usual, path, err);

    return code == OK ? aws_file_read(path, false, arena, ret, err) : code;
}

static enum errc read_both(const struct aws_profile_choice *choice, struct aws_files *ret,
                           struct err *err) {
    enum errc code = OK;

    if (!choice->is_own_file) {
        code = read_usual_file("AWS_CONFIG_FILE", "~/.aws/config", &ret->arena, &ret->config, err);
    }
    if (code != OK) {
        return code;
    }
    return choice->credentials != NULL
               ? aws_file_read(choice->credentials, choice->is_own_file, &ret->arena,
                               &ret->credentials, err)
               : read_usual_file("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials", &ret->arena,
                                 &ret->credentials, err);
}

enum errc aws_files_read(const struct aws_profile_choice *choice, struct aws_files *ret,
                         struct err *err) {
    const char *const variable =
        aws_variable("AWS_PROFILE") != NULL ? "AWS_PROFILE" : "AWS_DEFAULT_PROFILE";
    const bool is_chosen = choice->name != NULL || choice->credentials != NULL;
    const char *const name = is_chosen ? choice->name : aws_variable(variable);
    struct aws_sections sections;
    enum errc code;

    *ret = (struct aws_files){.name = name != NULL ? name : "default"};
    arena_init(&ret->arena, FILES_MEMORY_MAX);
    code = read_both(choice, ret, err);
    if (code != OK || name == NULL || choice->may_be_new ||
        aws_sections_find(ret, name, &sections)) {
        return code;
    }
    return is_chosen
               ? err_set(err, ERR_INVALID_PARAMETER, "there is no profile %s in AWS's files", name)
               : err_set(err, ERR_INVALID_PARAMETER, "there is no profile %s (%s) in AWS's files",
                         name, variable);
}

void aws_files_fini(struct aws_files *files) {
    arena_fini(&files->arena);
}

/* --- sections --- */

static struct aws_section find(const struct aws_file *file, const char *kind, const char *name) {
    return (struct aws_section){.file = file, .name = aws_file_section(file, kind, name)};
}

bool aws_sections_find(const struct aws_files *files, const char *name, struct aws_sections *ret) {
    ret->credentials = find(&files->credentials, NULL, name);
    ret->config = find(&files->config, "profile", name);
    ret->misnamed = find(&files->credentials, "profile", name);
    if (ret->misnamed.name == NULL || ret->misnamed.name == ret->credentials.name) {
        ret->misnamed = find(&files->config, NULL, name);
    }
    return ret->credentials.name != NULL || ret->config.name != NULL || ret->misnamed.name != NULL;
}

const char *aws_section_get(const struct aws_section *section, const char *key) {
    return aws_file_get(section->file, section->name, NULL, key);
}

const char *aws_sections_get(const struct aws_sections *sections, const char *key) {
    const char *value = aws_section_get(&sections->credentials, key);

    return value != NULL ? value : aws_section_get(&sections->config, key);
}

/* --- region, endpoints and CA bundle --- */

static const char *setting_of(const struct aws_sections *sections, const char *key) {
    const char *value = aws_sections_get(sections, key);

    return value != NULL ? value : aws_section_get(&sections->misnamed, key);
}

static const char *endpoint_of(const struct aws_files *files, const struct aws_sections *sections,
                               const char *service) {
    const char *name = setting_of(sections, "services");

    return name != NULL
               ? aws_file_get(&files->config, aws_file_section(&files->config, "services", name),
                              service, "endpoint_url")
               : NULL;
}

/* Copies the first non-NULL element of `texts` to `out`, stopping at any character in `ends`. */
static bool keep_first(const char *const *texts, size_t n, const char *ends, char *out,
                       size_t size) {
    for (size_t i = 0; i < n; i++) {
        if (texts[i] != NULL) {
            return snprintf(out, size, "%.*s", (int)strcspn(texts[i], ends), texts[i]) < (int)size;
        }
    }
    out[0] = '\0';
    return true;
}

enum errc aws_profile_of(const struct aws_files *files, struct aws_profile *ret, struct err *err) {
    struct aws_sections sections;

    (void)aws_sections_find(files, files->name, &sections);
    const char *const regions[] = {aws_variable("AWS_REGION"), aws_variable("AWS_DEFAULT_REGION"),
                                   setting_of(&sections, "region")};
    const char *const bundles[] = {aws_variable("AWS_CA_BUNDLE"),
                                   setting_of(&sections, "ca_bundle")};
    const char *const endpoints[] = {aws_variable("AWS_ENDPOINT_URL_REDOUBT"),
                                     aws_variable("AWS_ENDPOINT_URL_SECRETS_MANAGER"),
                                     aws_variable("AWS_ENDPOINT_URL"),
                                     endpoint_of(files, &sections, "redoubt"),
                                     endpoint_of(files, &sections, "secrets_manager"),
                                     setting_of(&sections, "endpoint_url")};
    const char *const sts[] = {
        aws_variable("AWS_ENDPOINT_URL_STS"), aws_variable("AWS_ENDPOINT_URL"),
        endpoint_of(files, &sections, "sts"), setting_of(&sections, "endpoint_url")};
    const char *const signin[] = {aws_variable("AWS_ENDPOINT_URL_SIGNIN"),
                                  endpoint_of(files, &sections, "signin")};

    /* A URL contains no spaces, so anything after a space is a comment. */
    return keep_first(regions, ARRAY_LEN(regions), "", ret->region, sizeof(ret->region)) &&
                   keep_first(bundles, ARRAY_LEN(bundles), "", ret->ca, sizeof(ret->ca)) &&
                   keep_first(endpoints, ARRAY_LEN(endpoints), " \t", ret->endpoint,
                              sizeof(ret->endpoint)) &&
                   keep_first(sts, ARRAY_LEN(sts), " \t", ret->sts_endpoint,
                              sizeof(ret->sts_endpoint)) &&
                   keep_first(signin, ARRAY_LEN(signin), " \t", ret->signin_endpoint,
                              sizeof(ret->signin_endpoint))
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "a region, endpoint or ca_bundle value is too long, in the profile "
                         "%s or in the environment",
                         files->name);
}

enum errc aws_profile_read(const struct aws_profile_choice *choice, struct aws_profile *ret,
                           struct err *err) {
    static const struct aws_profile_choice none = {.name = NULL};
    struct aws_files files;
    enum errc code = aws_files_read(choice != NULL ? choice : &none, &files, err);

    *ret = (struct aws_profile){.region = ""};
    code = code == OK ? aws_profile_of(&files, ret, err) : code;
    aws_files_fini(&files);
    return code;
}
