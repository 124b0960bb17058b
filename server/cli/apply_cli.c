/* `redoubt apply`: makes the identities, the settings and the failover groups match a file.
 * Identities that are too large for one request are split into parts. */
#include "api/iam/apply/identity_parts.h"
#include "base/wipe.h"
#include "model/json_guard.h"
#include "server/cli/deployment_file.h"
#include "server/cli/identity_client.h"

/* The changes that the server has reported so far, over all parts of the document. */
struct progress {
    bool is_dry;
    json_t *changes;
    /* a set that filters duplicates: in a dry run, several parts can report the same change */
    json_t *seen;
};

/* Returns the value for a request's "how" member, in a static buffer. The value includes
 * `prune_word` if --prune was given. */
static const char *how_of(const struct cli *cli, bool is_dry, const char *prune_word) {
    static char how[32];

    (void)snprintf(how, sizeof(how), "%s%s", is_dry ? "dry-run " : "",
                   arg_on(cli, "prune") ? prune_word : "");
    return how;
}

static void add_changes(struct progress *progress, const json_t *changes) {
    json_t *change;
    size_t i;

    json_array_foreach(changes, i, change) {
        char *key = json_guard_dump(change, JSON_COMPACT | JSON_SORT_KEYS);
        CHECK(key != NULL);
        if (json_object_get(progress->seen, key) == NULL) {
            member_set(progress->seen, key, json_true());
            CHECK(json_array_append(progress->changes, change) == 0);
        }
        wipe_free(key);
    }
}

/* Takes ownership of `parts`. Returns ERR_NO_MEMORY if `parts` is NULL. */
static enum errc send_parts(struct cli *cli, json_t *parts, struct progress *progress,
                            struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    enum errc code = parts != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    const char *how = how_of(cli, progress->is_dry, "exact");

    for (size_t i = 0; code == OK && i < json_array_size(parts); i++) {
        code = identities_send(cli, "ApplyIdentities", how, NULL, json_array_get(parts, i),
                               &response, err);
        add_changes(progress, code == OK ? member_get(response, "changes") : NULL);
    }
    json_decref(parts);
    return code;
}

static enum errc apply_account(struct cli *cli, const char *account, json_t *wanted,
                               struct progress *progress, struct err *err) {
    AUTO(json_text_release) json_t *existing = json_object();
    json_t *removals;
    enum errc code = identities_export(cli, account, NULL, existing, err);

    if (code == OK) {
        code = send_parts(cli, identity_parts_divide(account, wanted, progress->is_dry), progress,
                          err);
    }
    if (code != OK) {
        return code;
    }
    /* A dry run adds the removals to progress->changes itself, instead of sending them. The server
     * could not check them, because they depend on earlier requests that a dry run does not
     * commit. */
    removals =
        identity_parts_remove(account, wanted, json_object_get(existing, account),
                              arg_on(cli, "prune"), progress->is_dry ? progress->changes : NULL);
    (void)json_array_clear(progress->is_dry ? removals : NULL);
    return send_parts(cli, removals, progress, err);
}

/* Sets *ret to the list of changes, formatted like a response of ApplyIdentities. After a failure,
 * the list holds the changes that preceded the failure. */
static enum errc apply_parts(struct cli *cli, json_t *document, bool is_dry, json_t **ret,
                             struct err *err) {
    AUTO(json_text_release) json_t *seen = json_object();
    struct progress progress = {.is_dry = is_dry, .changes = json_array(), .seen = seen};
    const char *account;
    json_t *wanted;
    enum errc code = identity_parts_check(document, err);

    json_object_foreach(json_object_get(document, "accounts"), account, wanted) {
        code = code == OK ? apply_account(cli, account, wanted, &progress, err) : code;
    }
    json_decref(*ret);
    *ret = json_pack("{s:o,s:b}", "changes", progress.changes, "done", !is_dry && code == OK);
    return code;
}

/* Appends the changes to `changes`. After a failure, it appends those that were committed. */
static enum errc apply_identities(struct cli *cli, json_t *document, bool is_dry, json_t *changes,
                                  struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    enum errc code = identities_send(cli, "ApplyIdentities", how_of(cli, is_dry, "prune"), NULL,
                                     document, &response, err);
    bool has_begun = code == OK;

    if (code == ERR_LIMIT_EXCEEDED) {
        /* A dry run checks all parts before the first one is committed. */
        code = apply_parts(cli, document, true, &response, err);
        has_begun = code == OK;
        code = code == OK && !is_dry ? apply_parts(cli, document, false, &response, err) : code;
    }
    (void)json_array_extend(has_begun ? changes : NULL, member_get(response, "changes"));
    return code;
}

/* A dry run of the settings and the groups comes first, so that a mistake in them changes nothing.
 */
static enum errc apply_all(struct cli *cli, json_t *document, json_t *changes, struct err *err) {
    AUTO(json_text_release) json_t *sections = NULL;
    AUTO(json_text_release) json_t *planned = json_array();
    const bool is_dry = arg_on(cli, "dry-run"), is_empty = json_object_size(document) == 0;
    enum errc code = deployment_file_split(document, &sections, err);
    const bool has_identities = is_empty || json_object_size(document) > 0;

    code = code == OK && !is_empty && has_identities ? identity_parts_check(document, err) : code;
    code = code == OK ? deployment_apply_settings(cli, sections, true, planned, err) : code;
    code = code == OK ? deployment_apply_groups(cli, sections, true, planned, err) : code;
    if (code == OK && has_identities) {
        code = apply_identities(cli, document, is_dry, changes, err);
    }
    if (code != OK || is_dry || json_array_size(planned) == 0) {
        (void)json_array_extend(code == OK ? changes : NULL, planned);
        return code;
    }
    code = deployment_apply_settings(cli, sections, false, changes, err);
    return code == OK ? deployment_apply_groups(cli, sections, false, changes, err) : code;
}

static enum errc run_apply(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *document = NULL;
    AUTO(json_text_release) json_t *response = json_pack("{s:[]}", "changes");
    json_t *changes = member_get(response, "changes");
    const bool is_dry = arg_on(cli, "dry-run");
    struct err why;
    enum errc code = deployment_file_read(arg_text(cli, "file"), &document, &why);

    code = code == OK ? apply_all(cli, document, changes, &why) : code;
    if (code != OK && (is_dry || json_array_size(changes) == 0)) {
        *err = why;
        return code;
    }
    member_set(response, "done", json_boolean(!is_dry && code == OK));
    identities_print_changes(cli, response);
    cli->status = is_dry && json_array_size(changes) > 0 ? EXIT_FINDINGS : cli->status;
    return code == OK
               ? OK
               : err_set(err, code,
                         "%.1900s. Only the listed changes were applied: apply the file again",
                         why.message);
}

const struct command apply_commands[] = {
    {.words = "apply",
     .works_anywhere = true,
     .summary = "Make identities, settings and failover groups match a file",
     .description = "Entries that the file omits stay unchanged, and null deletes an entry. With "
                    "--dry-run the exit status is 3 if something would change.",
     .args = ARGS(
         OPERAND(ARG_TEXT, "file", "FILE|-", "JSON, as `export --all` prints it, or YAML"),
         OPT_SERVER, OPT_DRY_RUN,
         OPT_SWITCH("prune", "In the file's accounts and sections, delete what the file omits"),
         OPT_JSON),
     .example = "deployment.yaml --dry-run",
     .run = run_apply},
    {0}};
