/* `redoubt key`: the commands that manage the region's root key. */
#include "api/status/key_report.h"
#include "base/bytes.h"
#include "base/locked.h"
#include "base/print.h"
#include "base/world.h"
#include "crypto/root_key/root_source.h"
#include "server/cli/typed.h"
#include "server/command/command.h"

#include <inttypes.h>
#include <string.h>

/* Runs both `key init` and `key next`. Only `key next` has the option --file. */
static enum errc create_key(struct cli *cli, struct err *err) {
    const bool is_next = arg_given(cli, "file");
    const char *source = arg_text(cli, "passphrase");
    struct typed *typed = locked_new(sizeof(*typed));
    enum errc code = OK;

    if (typed == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (source != NULL) {
        code = typed_passphrase(source, typed, err);
    }
    if (code == OK) {
        const struct secret passphrase = {.data = (uint8_t *)typed->text, .len = typed->len};
        code = root_source_make(arg_text(cli, is_next ? "file" : "out"),
                                source != NULL ? &passphrase : NULL, is_next, world_system(), err);
    }
    locked_free(typed, sizeof(*typed));
    return code;
}

static void print_status(const struct root_key_status *report) {
    char id[KEY_ID_TEXT + 1];

    print(stdout, "%s%s%s\n", report->is_sealed ? "sealed" : "unsealed",
          report->why[0] != '\0' ? ": " : "", report->why);
    for (size_t i = 0; i < report->n_roots; i++) {
        bool is_in_force =
            report->is_named && memcmp(report->ids[i], report->in_force, KEYRING_ROOT_ID) == 0;
        hex_encode(report->ids[i], KEYRING_ROOT_ID, id);
        print(stdout, "root key  %s%s\n", id, is_in_force ? "  in force" : "");
    }
    if (report->is_named && !key_status_has(report, report->in_force)) {
        hex_encode(report->in_force, KEYRING_ROOT_ID, id);
        print(stdout, "root key  %s  in force, but this node does not have it\n", id);
    }
    if (report->is_sealed) {
        return;
    }
    print(stdout, "KMS keys  %" PRIu64 "\n", report->keys);
    if (report->behind > 0) {
        print(stdout,
              "behind    %" PRIu64 " keys and secrets are still encrypted under a former root key. "
              "Do not remove that key yet\n",
              report->behind);
    } else if (report->n_roots > 1 && report->is_named) {
        print(stdout, "behind    0: everything is encrypted under the root key in force\n");
    }
    if (report->lost > 0) {
        print(stdout,
              "lost      %" PRIu64
              " keys and secrets are encrypted under a root key that this node does not have\n",
              report->lost);
    }
}

/* Calls the command's `operation`, and prints the status of the root keys that it returns. */
static enum errc call_and_show(struct cli *cli, struct err *err) {
    struct root_key_status report;
    enum errc code;

    if (cli->is_json) {
        return cli_plain(cli, err);
    }
    code = server_fetch(&cli->server, cli->command->operation, cli->request, &key_status_json,
                        &report, err);
    if (code == OK) {
        print_status(&report);
    }
    return code;
}

static enum errc unseal(struct cli *cli, struct err *err) {
    struct typed *typed = locked_new(sizeof(*typed));
    const enum errc code = typed == NULL ? err_default(err, ERR_NO_MEMORY)
                                         : typed_read("Passphrase or root key", typed, err);

    if (code == OK) {
        member_set_text(cli->request, "typed", typed->text);
    }
    locked_free(typed, sizeof(*typed));
    return code == OK ? call_and_show(cli, err) : code;
}

static enum errc refuse_force(struct cli *cli, struct err *err) {
    return arg_given(cli, "force") ? cli_usage(cli, err, "only `key rotate-root` takes --force")
                                   : OK;
}

#define OPT_PASSPHRASE                                                                             \
    OPT(ARG_FILE, "passphrase", "FILE|-",                                                          \
        "Derive the key from the passphrase in FILE (- prompts for it), and store only a salt")

const struct command key_commands[] = {
    {.words = "key init",
     .summary = "Create a region's root key",
     .args = ARGS(OPT(ARG_FILE, "out", "FILE", "The file to create", IS_REQUIRED), OPT_PASSPHRASE),
     .example = "--out root.key",
     .run = create_key},
    {.words = "key next",
     .summary = "Add the next root key to a key file, before `key rotate-root`",
     .args = ARGS(OPT(ARG_FILE, "file", "FILE", "The key file", IS_REQUIRED), OPT_PASSPHRASE),
     .example = "--file root.key",
     .run = create_key},
    {.words = "key status",
     .summary = "Show whether a node is sealed, and list its root keys",
     .args = ARGS(OPT_SERVER, OPT_JSON, OPT_IGNORED(ARG_SWITCH, "force")),
     .example = "",
     .check = refuse_force,
     .run = call_and_show,
     .operation = "ReadRootKeys"},
    {.words = "key unseal",
     .summary = "Give a node its passphrase or root key, from the terminal or standard input",
     .args = ARGS(OPT_NODE, OPT_JSON, OPT_IGNORED(ARG_SWITCH, "force")),
     .example = "< passphrase.txt",
     .check = refuse_force,
     .run = unseal,
     .operation = "UnsealNode"},
    {.words = "key seal",
     .summary = "Make a node forget its root key until it is unsealed",
     .args = ARGS(OPT_SERVER, OPT_JSON, OPT_IGNORED(ARG_SWITCH, "force")),
     .example = "",
     .check = refuse_force,
     .run = call_and_show,
     .operation = "SealNode"},
    {.words = "key rotate-root",
     .summary = "Switch the region to the next root key, which every node must have",
     .args = ARGS(OPT_SERVER,
                  OPT_SWITCH("force", "Switch even if a node does not answer", .member = "force"),
                  OPT_JSON),
     .example = "",
     .run = call_and_show,
     .operation = "RotateRootKey"},
    {.words = "key end-sessions",
     .works_anywhere = true,
     .summary = "Invalidate all temporary credentials, in every region",
     .description = "This replaces the keys that protect session tokens.",
     .args = ARGS(OPT_SERVER, OPT_JSON),
     .example = "",
     .operation = "EndSessions"},
    {0},
};
