/* `redoubt apply`: sends a JSON document of accounts, users, groups, roles and policies to the
 * server. A document that is too large for one request is split into parts. */
#include "api/iam/apply/identity_parts.h"
#include "base/wipe.h"
#include "model/json_guard.h"
#include "server/cli/identity_client.h"

enum { FILE_MAX = 256 * 1024 * 1024 };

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

static enum errc run_apply(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *document = NULL;
    AUTO(json_text_release) json_t *response = NULL;
    const bool is_dry = arg_on(cli, "dry-run");
    const char *how = how_of(cli, is_dry, "prune");
    struct err why;
    enum errc code = identity_file_read(arg_text(cli, "file"), FILE_MAX, &document, NULL, err);

    if (code != OK) {
        return code;
    }
    code = identities_send(cli, "ApplyIdentities", how, NULL, document, &response, err);
    if (code == ERR_LIMIT_EXCEEDED) {
        /* A dry run checks all parts before the first one is committed. */
        code = apply_parts(cli, document, true, &response, err);
        if (code == OK && !is_dry && apply_parts(cli, document, false, &response, &why) != OK) {
            identities_print_changes(cli, response);
            return err_set(err, why.code,
                           "%s. Only the listed changes were applied: apply the file again",
                           why.message);
        }
    }
    if (code == OK) {
        identities_print_changes(cli, response);
        if (is_dry && json_array_size(member_get(response, "changes")) > 0) {
            cli->status = EXIT_FINDINGS;
        }
    }
    return code;
}

const struct command apply_commands[] = {
    {.words = "apply",
     .summary = "Make accounts, users, groups, roles and policies match a file",
     .description = "Entries that the file omits stay unchanged, and null deletes an entry. With "
                    "--dry-run the exit status is 3 if something would change.",
     .args =
         ARGS(OPERAND(ARG_TEXT, "file", "FILE|-", "A JSON document, as `export` prints it"),
              OPT_SERVER, OPT_DRY_RUN,
              OPT_SWITCH("prune", "In the file's accounts, delete what the file omits"), OPT_JSON),
     .example = "people.json --dry-run",
     .run = run_apply},
    {0}};
