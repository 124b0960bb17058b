#include "server/cli/deployment_file.h"

#include "api/iam/apply/identity_parts.h"
#include "api/shared_settings.h"
#include "base/print.h"
#include "base/text_file.h"
#include "model/secret_id.h"
#include "server/cli/group_plan.h"
#include "server/cli/settings_cli.h"
#include "server/config/settings.h"
#include "transfer/files/yaml_json.h"

#include <string.h>

enum { FILE_MAX = 256 * 1024 * 1024 };

#define OF_ALL     "settings"
#define OF_REGIONS "region_settings"
#define GROUPS     "failover_groups"

/* --- reading --- */

/* A text that begins like JSON gets JSON's errors, unless the file's name says that it is YAML. */
static bool is_yaml(const char *path, const char *text) {
    const char *dot = strrchr(path, '.');

    if (dot != NULL && (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0)) {
        return true;
    }
    return (dot == NULL || strcmp(dot, ".json") != 0) &&
           strchr("{[", text[strspn(text, " \t\r\n")]) == NULL;
}

enum errc deployment_file_read(const char *path, json_t **ret, struct err *err) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    AUTO(buf_fini) struct buf json;
    struct err why;

    buf_init(&json, FILE_MAX);
    if (text_file_read(path, FILE_MAX, &text, err) != OK) {
        return err->code;
    }
    if (text.len == 0 || !is_yaml(path, (const char *)text.data)) {
        return identity_text_parse(path, text.data, text.len, ret, err);
    }
    if (yaml_json_settings((const char *)text.data, text.len, &json, &why) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: %.900s",
                       strcmp(path, "-") == 0 ? "standard input" : path, why.message);
    }
    return identity_text_parse(path, json.data, json.len, ret, err);
}

/* Returns a setting's value as a string or as null, or NULL if it has no such form. */
static json_t *value_of(json_t *given) {
    json_t *text = json_is_array(given) ? json_string("") : NULL, *item;
    size_t i;

    json_array_foreach(given, i, item) {
        AUTO(json_text_release) json_t *former = text;
        AUTO(json_text_release) json_t *part = json_is_array(item) ? NULL : value_of(item);

        text = former != NULL && json_is_string(part)
                   ? json_sprintf("%s%s%s", json_string_value(former), i > 0 ? "," : "",
                                  json_string_value(part))
                   : NULL;
    }
    if (json_is_integer(given)) {
        return json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(given));
    }
    if (json_is_boolean(given)) {
        return json_string(json_is_true(given) ? "true" : "false");
    }
    if (json_is_real(given)) {
        return json_sprintf("%g", json_real_value(given));
    }
    return json_is_string(given) || json_is_null(given) ? json_incref(given) : text;
}

/* A file may write "backup.target", or "target" inside "backup". */
static enum errc flatten(const char *place, const char *section, json_t *given, json_t *values,
                         struct err *err) {
    const char *key;
    json_t *value;

    if (!json_is_object(given)) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: This must be an object.", place);
    }
    json_object_foreach(given, key, value) {
        AUTO(json_text_release)
        json_t *full = json_sprintf("%s%s%s", section, section[0] != '\0' ? "." : "", key);
        const char *name = json_string_value(full);

        if (json_is_object(value) && section[0] == '\0' && key[0] != '\0') {
            if (flatten(place, key, value, values, err) != OK) {
                return err->code;
            }
        } else if (json_object_get(values, name) != NULL ||
                   json_object_set_new(values, name, value_of(value)) != 0) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%s.%.64s: This must be given once, as a value or a list.", place, name);
        }
    }
    return OK;
}

static enum errc add_scope(json_t *scopes, const char *scope, const char *place, json_t *given,
                           struct err *err) {
    member_set(scopes, scope, json_object());
    return flatten(place, "", given, json_object_get(scopes, scope), err);
}

static enum errc check_section(const json_t *document, const char *name, struct err *err) {
    const json_t *section = json_object_get(document, name);

    return section == NULL || json_is_object(section)
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER, "%s: This must be an object.", name);
}

/* The result has "scopes" with the settings of each scope, and the other sections as they were. */
enum errc deployment_file_split(json_t *document, json_t **ret, struct err *err) {
    static const char *const names[] = {OF_ALL, OF_REGIONS, GROUPS};
    json_t *scopes = json_object(), *value;
    enum errc code = OK;
    const char *key;

    *ret = json_pack("{s:o}", "scopes", scopes);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        code = code == OK ? check_section(document, names[i], err) : code;
        if (json_object_get(document, names[i]) != NULL) {
            member_set(*ret, names[i], json_incref(json_object_get(document, names[i])));
            (void)json_object_del(document, names[i]);
        }
    }
    if (code == OK && member_get(*ret, OF_ALL) != NULL) {
        code = add_scope(scopes, SETTINGS_OF_ALL, OF_ALL, member_get(*ret, OF_ALL), err);
    }
    json_object_foreach(member_get(*ret, OF_REGIONS), key, value) {
        if (code == OK && !region_name_is_valid(key)) {
            code = err_set(err, ERR_INVALID_PARAMETER,
                           OF_REGIONS ".%.64s: This must be the name of a region.", key);
        }
        code = code == OK ? add_scope(scopes, key, key, value, err) : code;
    }
    json_object_foreach(member_get(*ret, GROUPS), key, value) {
        code = code == OK && !json_is_null(value) ? group_plan_check(key, value, err) : code;
    }
    return code;
}

/* --- settings --- */

/* Sets *ret to an owned object with the stored values of each scope. */
static enum errc read_scopes(struct cli *cli, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_retry(&cli->server, "ListSettings", NULL, &response, err);
    const json_t *row;
    size_t i;

    *ret = json_object();
    json_array_foreach(code == OK ? member_get(response, "settings") : NULL, i, row) {
        if (json_object_get(*ret, member_text(row, "scope")) == NULL) {
            member_set(*ret, member_text(row, "scope"), json_object());
        }
        CHECK(json_object_set_new(json_object_get(*ret, member_text(row, "scope")),
                                  member_text(row, "name"),
                                  json_string(member_text(row, "value"))) == 0);
    }
    return code;
}

enum errc deployment_apply_settings(struct cli *cli, const json_t *sections, bool is_dry,
                                    json_t *changes, struct err *err) {
    AUTO(json_text_release) json_t *scopes = members_copy(member_get(sections, "scopes"));
    AUTO(json_text_release) json_t *stored = NULL;
    const bool prunes = arg_on(cli, "prune");
    enum errc code =
        prunes && member_get(sections, OF_REGIONS) != NULL ? read_scopes(cli, &stored, err) : OK;
    const char *scope;
    json_t *values;
    char how[32];

    json_object_foreach(stored, scope, values) {
        if (json_object_get(scopes, scope) == NULL && strcmp(scope, SETTINGS_OF_ALL) != 0) {
            member_set(scopes, scope, json_object());
        }
    }
    (void)snprintf(how, sizeof(how), "%s%s", is_dry ? "dry-run " : "", prunes ? "prune" : "");
    json_object_foreach(scopes, scope, values) {
        code = code == OK ? settings_send(cli, scope, values, how, changes, err) : code;
    }
    return code;
}

/* --- failover groups --- */

static enum errc plan_group(json_t *plan, const char *name, const json_t *present,
                            const json_t *wanted, struct err *err) {
    const char *prefix = member_text(wanted, "prefix");

    if (present == NULL ? member_get(wanted, "regions") == NULL
                        : member_get(wanted, "regions") != NULL &&
                              json_array_size(member_get(wanted, "regions")) < 2) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       GROUPS ".%s: A group needs two \"regions\". To delete one, write null.",
                       name);
    }
    if (present != NULL && ((member_get(wanted, "account") != NULL &&
                             !member_is(present, "account", member_text(wanted, "account"))) ||
                            strncmp(member_text(present, "prefix"), prefix, strlen(prefix)) != 0)) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            GROUPS ".%s: A group keeps its account, and its prefix can only get shorter.", name);
    }
    group_plan_change(plan, name, present, wanted);
    return OK;
}

static bool is_known(const json_t *listed, const json_t *region, bool is_witness) {
    const json_t *row;
    size_t i;

    json_array_foreach(member_get(listed, "regions"), i, row) {
        if (json_equal(member_get(row, "name"), region) != 0 && !member_bool(row, "removed")) {
            return member_bool(row, "witness") == is_witness;
        }
    }
    return !is_witness && json_equal(member_get(listed, "region"), region) != 0;
}

/* Checks the group as it would be after the whole plan. `listed` is the response of ListRegions,
 * or NULL if the names of regions cannot be checked. */
static enum errc check_result(const json_t *listed, const char *name, const json_t *present,
                              json_t *wanted, struct err *err) {
    AUTO(json_text_release) json_t *result = members_copy(present);
    static const char *const lists[] = {"regions", "witnesses"};
    size_t n_members = 0, i;
    json_t *region;

    CHECK(json_object_update(result, wanted) == 0);
    for (size_t k = 0; k < ARRAY_LEN(lists); k++) {
        json_array_foreach(member_get(result, lists[k]), i, region) {
            n_members++;
            if (listed != NULL && !is_known(listed, region, k == 1) &&
                !texts_have(member_get(present, lists[k]), json_string_value(region))) {
                return err_set(err, ERR_INVALID_PARAMETER,
                               GROUPS ".%s.%s: `redoubt region list` has no %s %.64s.", name,
                               lists[k], k == 1 ? "witness" : "full region",
                               json_string_value(region));
            }
        }
    }
    json_array_foreach(member_get(wanted, "prefer"), i, region) {
        if (!texts_have(member_get(result, "regions"), json_string_value(region))) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           GROUPS ".%s.prefer: %.64s is not one of the group's regions.", name,
                           json_string_value(region));
        }
    }
    if ((member_bool(wanted, "automatic") || member_is(wanted, "reads", "linearizable")) &&
        (member_get(result, "acks") == NULL || member_is(result, "acks", "1"))) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       GROUPS ".%s: Automatic failover and linearizable reads need acks: majority.",
                       name);
    }
    return member_bool(wanted, "automatic") && n_members < 3
               ? err_set(err, ERR_INVALID_PARAMETER,
                         GROUPS ".%s: Automatic failover needs three members, of which one may be "
                                "a witness.",
                         name)
               : OK;
}

static json_t *change_of(json_t *step) {
    const char *verb = json_string_value(json_array_get(step, 1));

    return json_pack("{s:s,s:s,s:s,s:O,s:O}", "change",
                     strcmp(verb, "create") == 0   ? "+"
                     : strcmp(verb, "delete") == 0 ? "-"
                                                   : "~",
                     "scope", "failover groups", "kind", "failover-group", "name",
                     json_array_get(step, 2), "command", step);
}

/* Returns the response of ListRegions. After a failure it prints a warning and returns NULL,
 * because a caller who may change groups can lack the permission for ListRegions. */
static json_t *list_regions(struct cli *cli) {
    json_t *listed = NULL;
    struct err err = {.code = OK};

    if (server_retry(&cli->server, "ListRegions", NULL, &listed, &err) != OK) {
        print(stderr, "The names of the groups' regions were not checked: %s\n", err.message);
    }
    return listed;
}

/* Deletions come first, because another group may take the secrets of a deleted one. */
enum errc deployment_apply_groups(struct cli *cli, const json_t *sections, bool is_dry,
                                  json_t *changes, struct err *err) {
    AUTO(json_text_release) json_t *groups = NULL;
    AUTO(json_text_release) json_t *plan = json_array();
    json_t *all = member_get(sections, GROUPS), *value;
    enum errc code = all != NULL ? group_plan_read(cli, &groups, err) : OK;
    AUTO(json_text_release) json_t *listed = NULL;
    const char *name;

    if (code == OK && is_dry && json_object_size(all) > 0) {
        listed = list_regions(cli);
    }
    json_object_foreach(groups, name, value) {
        const json_t *wanted = json_object_get(all, name);

        if (wanted != NULL ? json_is_null(wanted) : arg_on(cli, "prune")) {
            (void)PLAN_STEP(plan, "failover-group", "delete", name);
        }
    }
    json_object_foreach(all, name, value) {
        if (code == OK && !json_is_null(value)) {
            code = plan_group(plan, name, json_object_get(groups, name), value, err);
        }
        if (code == OK && !json_is_null(value) && is_dry) {
            code = check_result(listed, name, json_object_get(groups, name), value, err);
        }
    }
    for (size_t i = 0; code == OK && i < json_array_size(plan); i++) {
        json_t *step = json_array_get(plan, i);

        if (is_dry && group_plan_check_step(cli, step, err) != OK) {
            return err->code;
        }
        if (!is_dry && group_plan_run(cli, step, false) != 0) {
            return err_set(err, ERR_INVALID_REQUEST, "the failover group %s could not be changed",
                           json_string_value(json_array_get(step, 2)));
        }
        CHECK(json_array_append_new(changes, change_of(step)) == 0);
    }
    return code;
}

/* --- export --- */

enum errc deployment_export(struct cli *cli, json_t *document, struct err *err) {
    json_t *scopes = NULL, *groups = NULL, *group;
    enum errc code = read_scopes(cli, &scopes, err);
    const char *name;

    member_set(document, OF_ALL, members_copy(json_object_get(scopes, SETTINGS_OF_ALL)));
    (void)json_object_del(scopes, SETTINGS_OF_ALL);
    member_set(document, OF_REGIONS, scopes);
    if (code == OK) {
        code = group_plan_read(cli, &groups, err);
        member_set(document, GROUPS, groups);
    }
    json_object_foreach(groups, name, group) {
        group_plan_strip(group);
    }
    return code;
}
