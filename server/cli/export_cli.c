/* Secrets are read through the API, with an access key: its permissions decide, and the audit trail
 * has each read. With --config the key is that of the region's credentials file, or an emergency
 * key if there is no such file. */
#include "server/cli/export_cli.h"

#include "base/locked.h"
#include "base/print.h"
#include "crypto/sigv4/credentials.h"
#include "server/cli/emergency_cli.h"
#include "server/cli/progress.h"
#include "server/cli/server_place.h"
#include "server/cli/signed_client.h"
#include "server/cli/typed.h"
#include "state/commands/secret_ops.h"
#include "transfer/aws/service_policy.h"
#include "transfer/aws/service_source.h"
#include "transfer/files/plain_output.h"
#include "transfer/files/sealed_file.h"
#include "transfer/moved_item.h"
#include "transfer/region/replica_writer.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { GROUP = 16, URL_MOST = 512, OUTPUT_MOST = 64 * 1024 * 1024 };

struct export_cli {
    const char *place; /* --config or --endpoint */
    const char *to, *region, *profile, *role;
    const char *out, *passphrase, *public_key;
    const char *as;
    const char *replace, *without_policies;
    char **words;
    size_t n_words;
    /* Where from. */
    struct config *config;           /* owned, as is all below */
    struct credentials *credentials; /* NULL: AWS's variables and files have them */
    struct service *service;
    struct source *source;
    /* Where to: one of them. */
    struct service *target;
    struct service_client *client;
    struct sealed_file *file;
    struct plain_output plain;
    struct buf text; /* plain text that has not been printed yet */
    /* What came of it. */
    uint64_t n_done, n_same, n_failed;
};

/* --- where from --- */

static enum errc open_source(struct export_cli *cli, struct err *err) {
    struct sigv4_signer signer;
    struct service_options options = {.endpoint = cli->place};
    char url[URL_MOST];
    enum errc code = server_place_open(cli->place, &cli->config, err);

    if (code == OK) {
        options.region = cli->config->region;
    }
    if (code == OK && !signed_client_is_for(cli->place)) {
        code = emergency_or_file_key(cli->config, &cli->credentials, err);
        if (code == OK) {
            signer = sigv4_signer_of(cli->credentials);
            options.signer = &signer;
            server_place_url(cli->config, url, sizeof(url));
            options.endpoint = url;
            options.is_direct = true;
            options.ca = cli->config->api_cert[0] != '\0' ? cli->config->api_cert : NULL;
        }
    }
    if (code == OK) {
        code = service_new(&options, &cli->service, err);
    }
    return code == OK ? service_source_open(cli->service, (const char *const *)cli->words,
                                            cli->n_words, &cli->source, err)
                      : code;
}

/* --- where to --- */

static enum errc open_target(struct export_cli *cli, struct err *err) {
    const struct service_options options = {.endpoint =
                                                strcmp(cli->to, "aws") == 0 ? NULL : cli->to,
                                            .region = cli->region,
                                            .profile = cli->profile,
                                            .role = cli->role};
    enum errc code = service_new(&options, &cli->target, err);

    if (code == OK) {
        cli->client = service_client_new(cli->target);
        code = cli->client != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    return code;
}

static enum errc open_file(struct export_cli *cli, struct err *err) {
    struct typed *typed = locked_new(sizeof(*typed));
    struct secret passphrase = {NULL, 0};
    struct sealed_file_key key = {.pem = cli->public_key};
    enum errc code = typed != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    if (code == OK && cli->passphrase != NULL) {
        code = typed_passphrase(cli->passphrase, typed, err);
        passphrase = (struct secret){.data = (uint8_t *)typed->text, .len = typed->len};
        key.passphrase = &passphrase;
    }
    if (code == OK) {
        code = sealed_file_create(cli->out, &key, &cli->file, err);
    }
    locked_free(typed, sizeof(*typed));
    return code;
}

/* --- one secret --- */

static void warn_about(const struct moved_secret *secret, const char *message) {
    progress_clear();
    print(stderr, "redoubt: %s: %s\n", secret->record->name, message);
}

struct sending {
    struct export_cli *cli;
    struct moved_secret *secret;
    bool is_writing;
};

static enum errc copy_policy(const struct sending *sending, bool may_write, bool *ret_was_same,
                             struct err *err) {
    const struct policy_copy copy = {.client = sending->cli->client,
                                     .original = sending->secret,
                                     .region = sending->cli->config->region,
                                     .may_write = may_write};
    const enum errc code = service_policy_copy(&copy, ret_was_same, err);
    /* While replica_write runs, it tries again if a new copy is not found yet. */
    const bool may_lag = sending->is_writing;

    if (code != OK && !service_ends_all(code) && !(may_lag && code == ERR_RESOURCE_NOT_FOUND)) {
        moved_secret_refuse(sending->secret,
                            "Its resource policy cannot be set at the destination, so no value was "
                            "written. Correct the cause, or use --without-policies. %.350s",
                            err->message);
    }
    return code;
}

static enum errc protect(void *sending, struct err *err) {
    bool was_same = false;

    return copy_policy(sending, true, &was_same, err);
}

/* The destination has the secret's versions already. Its policy may still differ, for example
 * because former releases exported none. */
static enum errc check_policy(const struct sending *sending, bool *ret_was_same, struct err *err) {
    const bool may_write = sending->cli->replace != NULL;
    const enum errc code = copy_policy(sending, may_write, ret_was_same, err);

    if (code == OK && !*ret_was_same && !may_write) {
        moved_secret_refuse(sending->secret, "The destination has the secret, but not its resource "
                                             "policy. Use --replace to set the policy.");
    }
    return service_ends_all(code) ? code : OK;
}

static enum errc send(struct export_cli *cli, struct moved_secret *secret, bool *ret_was_same,
                      struct err *err) {
    const bool has_policy = secret->record->policy != NULL;
    struct sending sending = {.cli = cli, .secret = secret};
    struct replica_write write = {.client = cli->client,
                                  .region = cli->config->region,
                                  .is_copy = true,
                                  .protect = has_policy ? protect : NULL,
                                  .arg = &sending};
    struct moved_item moved;
    Redoubt__ItemVerdict verdict;
    enum errc code = ERR_NO_MEMORY;

    if (moved_item_init(&moved, secret)) {
        moved.item.account = secret->account;
        moved.item.has_force = moved.item.force = cli->replace != NULL;
        write.item = &moved.item;
        sending.is_writing = true;
        code = replica_write(&write, &verdict, err);
        sending.is_writing = false;
    } else {
        (void)err_default(err, code);
    }
    moved_item_fini(&moved);
    if (code == OK && verdict.verdict == REDOUBT__VERDICT__VERDICT_STALE) {
        *ret_was_same = true;
        code = has_policy ? check_policy(&sending, ret_was_same, err) : OK;
    } else if (code == OK && verdict.verdict == REDOUBT__VERDICT__VERDICT_NAME_TAKEN) {
        moved_secret_refuse(secret, "Another secret has its name there. To overwrite it: "
                                    "--replace");
    } else if (code == OK && verdict.verdict != REDOUBT__VERDICT__VERDICT_APPLIED) {
        moved_secret_refuse(secret, "The service does not take it: %.300s", err->message);
    } else if (code == OK && kms_key_or_default(secret->record->kms_key_id) != NULL) {
        warn_about(secret,
                   "Its KMS key is not exported. A new copy has the destination's default key.");
    }
    return code;
}

/* Without its policy a secret has lost its Denies, so it is exported only on request. */
static void decide_on_policy(const struct export_cli *cli, struct moved_secret *secret) {
    if (cli->without_policies == NULL && secret->is_policy_unknown) {
        moved_secret_refuse(secret,
                            "It is not exported. Allow secretsmanager:GetResourcePolicy, or use "
                            "--without-policies. %.400s",
                            secret->note);
    } else if (cli->without_policies != NULL && secret->is_policy_unknown) {
        warn_about(secret, "Its resource policy cannot be read. If it has one, that is left out.");
    } else if (cli->without_policies != NULL && secret->record->policy != NULL) {
        warn_about(secret, "Its resource policy is left out.");
        free(secret->record->policy);
        secret->record->policy = NULL;
    }
}

static enum errc print_text(struct export_cli *cli, struct err *err) {
    const bool is_printed = print_bytes(stdout, cli->text.data, cli->text.len);

    buf_reset(&cli->text);
    return is_printed ? OK : err_set(err, ERR_IO, "not all of it could be written");
}

/* Variables are held back until all secrets are known, because a later secret may collide with an
 * earlier one, and the program behind the pipe does not see the exit status. */
static enum errc put_plain(struct export_cli *cli, struct moved_secret *secret, struct err *err) {
    const bool is_written = plain_write(&cli->plain, secret, &cli->text);

    if (cli->text.failed) {
        return err_set(err, ERR_LIMIT_EXCEEDED,
                       "the variables need more than %d MiB, or more memory than is free: choose "
                       "fewer secrets",
                       OUTPUT_MOST / (1024 * 1024));
    }
    return is_written && cli->plain.format == PLAIN_JSON ? print_text(cli, err) : OK;
}

static enum errc put(struct export_cli *cli, struct moved_secret *secret, struct err *err) {
    bool was_same = false;
    enum errc code = OK;

    if (cli->as != NULL) {
        code = put_plain(cli, secret, err);
    } else if (secret->problem[0] == '\0') {
        decide_on_policy(cli, secret);
    }
    if (cli->client != NULL && secret->problem[0] == '\0') {
        code = send(cli, secret, &was_same, err);
    } else if (cli->file != NULL && secret->problem[0] == '\0') {
        code = sealed_file_add(cli->file, secret, err);
    }
    if (code == OK && secret->problem[0] == '\0') {
        cli->n_same += was_same ? 1 : 0;
        cli->n_done += was_same ? 0 : 1;
    }
    return code;
}

/* --- all of them --- */

static enum errc run_group(struct export_cli *cli, bool *ret_is_over, struct err *err) {
    struct moved_secret *group[GROUP] = {NULL};
    size_t n = 0;
    enum errc code = OK;

    while (code == OK && n < GROUP) {
        code = cli->source->next(cli->source, &group[n], err);
        if (code != OK || group[n] == NULL) {
            break;
        }
        n++;
    }
    *ret_is_over = n < GROUP;
    if (code == OK && n > 0) {
        code = cli->source->fill(cli->source, group, n, err);
    }
    for (size_t i = 0; i < n; i++) {
        if (code == OK) {
            code = put(cli, group[i], err);
        }
        if (code == OK && group[i]->problem[0] != '\0') {
            warn_about(group[i], group[i]->problem);
            cli->n_failed++;
        }
        moved_secret_free(group[i]);
    }
    progress_show("secrets", cli->n_done + cli->n_same, 0);
    return code;
}

static enum errc run_all(struct export_cli *cli, struct err *err) {
    const bool is_json = cli->as != NULL && cli->plain.format == PLAIN_JSON;
    bool is_over = false;
    enum errc code = OK;

    if (is_json) {
        print(stdout, "{");
    }
    while (code == OK && !is_over) {
        code = run_group(cli, &is_over, err);
    }
    if (code == OK && is_json) {
        print(stdout, "\n}\n");
    }
    progress_clear();
    if (code == OK && cli->plain.has_collision) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "nothing was printed, because several secrets would set the same variable: "
                       "choose other secrets, or use --as plain-json");
    } else if (code == OK && cli->text.len > 0) {
        code = print_text(cli, err);
    }
    if (code == OK && cli->file != NULL) {
        code = sealed_file_close(cli->file, err);
        cli->file = NULL;
    }
    return code;
}

static int run(struct export_cli *cli) {
    struct err err;
    enum errc code = cli->as != NULL ? plain_check_output(&err) : OK;

    buf_init(&cli->text, OUTPUT_MOST);
    if (code == OK) {
        code = open_source(cli, &err);
    }
    if (code == OK && cli->to != NULL) {
        code = open_target(cli, &err);
    } else if (code == OK && cli->out != NULL) {
        code = open_file(cli, &err);
    }
    if (code == OK) {
        code = run_all(cli, &err);
    }
    if (code == OK && cli->as == NULL) {
        print(stdout,
              "%" PRIu64 " secrets exported, %" PRIu64 " the same already, %" PRIu64
              " could not be\n",
              cli->n_done, cli->n_same, cli->n_failed);
    }
    if (cli->file != NULL) {
        sealed_file_discard(cli->file);
    }
    buf_fini(&cli->text);
    plain_output_fini(&cli->plain);
    source_free(cli->source);
    service_client_free(cli->client);
    service_free(cli->target);
    service_free(cli->service);
    credentials_free(cli->credentials);
    config_free(cli->config);
    return code != OK ? cli_fail(&err) : cli->n_failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* One place to go to, with what belongs to it. */
static bool is_clear(struct export_cli *cli) {
    const int places = (cli->to != NULL) + (cli->out != NULL) + (cli->as != NULL);
    const bool is_json = cli->as != NULL && strcmp(cli->as, "plain-json") == 0;

    if (places != 1) {
        print(stderr, "redoubt: say where to: --to aws|URL, --out FILE, or --as plain-env or "
                      "plain-json\n");
        return false;
    }
    if (cli->out != NULL && (cli->passphrase != NULL) == (cli->public_key != NULL)) {
        print(stderr, "redoubt: the file is sealed by --passphrase FILE|- or --public-key FILE\n");
        return false;
    }
    cli->plain.format = is_json ? PLAIN_JSON : PLAIN_ENV;
    return cli->as == NULL || is_json || strcmp(cli->as, "plain-env") == 0;
}

int export_secrets_cli(const char *name, int argc, char **argv) {
    struct export_cli cli = {.words = argv + 1};
    const struct option_slot slots[] = {
        {"config", &cli.place, OPTION_SERVER},
        {"to", &cli.to, OPTION_FREE},
        {"region", &cli.region, OPTION_FREE},
        {"profile", &cli.profile, OPTION_FREE},
        {"role", &cli.role, OPTION_FREE},
        {"out", &cli.out, OPTION_FREE},
        {"passphrase", &cli.passphrase, OPTION_FREE},
        {"public-key", &cli.public_key, OPTION_FREE},
        {"as", &cli.as, OPTION_FREE},
        {"replace", &cli.replace, OPTION_FLAG},
        {"without-policies", &cli.without_policies, OPTION_FLAG},
    };

    (void)name;
    while (take_word(&argc, &argv) != NULL) {
        cli.n_words++;
    }
    return read_options(argc, argv, slots, ARRAY_LEN(slots)) && is_clear(&cli) ? run(&cli)
                                                                               : CLI_USAGE;
}
