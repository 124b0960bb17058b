/* `redoubt export secrets`. Secrets are read through the API, so the access key's permissions apply
 * and each read is audited. With --config, the access key comes from the node's credentials file.
 * If the node has no such file, it is asked for a temporary root access key. */
#include "base/locked.h"
#include "base/print.h"
#include "server/cli/typed.h"
#include "server/command/command.h"
#include "server/command/node_key.h"
#include "server/command/node_url.h"
#include "server/command/progress.h"
#include "server/command/signed_client.h"
#include "state/commands/secret_ops.h"
#include "transfer/aws/service_source.h"
#include "transfer/files/plain_output.h"
#include "transfer/files/sealed_file.h"
#include "transfer/region/secret_copy.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { GROUP = 16, URL_MOST = 512, OUTPUT_MOST = 64 * 1024 * 1024 };

struct export_job {
    struct cli *cli;
    struct aws_key key; /* empty with --endpoint */
    struct service *service;
    struct source *source;
    struct service *target; /* with --to */
    struct service_client *client;
    struct sealed_file *file; /* with --out */
    bool is_plain;            /* with --as */
    struct plain_output plain;
    struct buf text; /* plaintext that has not been printed yet */
    uint64_t n_exported, n_unchanged, n_failed;
    char account[LIMIT_ACCOUNT + 1]; /* the owner of the secrets; "" until a secret is read */
};

static enum errc open_source(struct export_job *job, struct err *err) {
    const struct server *server = &job->cli->server;
    struct service_options options = {.endpoint = server->endpoint,
                                      .region = server->region,
                                      .ca = server->config == NULL ? signed_client_ca() : NULL};
    struct sigv4_signer signer;
    char url[URL_MOST];
    size_t n;
    char *const *patterns = arg_words(job->cli, "secrets", &n);
    enum errc code = server->config != NULL ? node_key_get(server->config, &job->key, err) : OK;

    if (code == OK && server->config != NULL) {
        signer = aws_key_signer(&job->key);
        options.signer = &signer;
        node_url_local(server->config, url, sizeof(url));
        options.endpoint = url;
        options.is_direct = true;
        options.ca = server->config->api_cert[0] != '\0' ? server->config->api_cert : NULL;
    }
    if (code == OK) {
        code = service_new(&options, &job->service, err);
    }
    return code == OK ? service_source_open(job->service, (const char *const *)patterns, n,
                                            &job->source, err)
                      : code;
}

static enum errc open_target(struct export_job *job, struct err *err) {
    const char *to = arg_text(job->cli, "to");
    const struct service_options options = {.endpoint = strcmp(to, "aws") == 0 ? NULL : to,
                                            .region = arg_text(job->cli, "region"),
                                            .profile = arg_text(job->cli, "profile"),
                                            .role = arg_text(job->cli, "role")};
    enum errc code = service_new(&options, &job->target, err);

    if (code == OK) {
        job->client = service_client_new(job->target);
        code = job->client != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    return code;
}

static enum errc open_file(struct export_job *job, struct err *err) {
    const char *place = arg_text(job->cli, "passphrase");
    struct typed *typed = locked_new(sizeof(*typed));
    struct secret passphrase = {NULL, 0};
    struct sealed_file_key key = {.pem = arg_text(job->cli, "public-key")};
    enum errc code = typed != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    if (code == OK && place != NULL) {
        code = typed_passphrase(place, typed, err);
        passphrase = (struct secret){.data = (uint8_t *)typed->text, .len = typed->len};
        key.passphrase = &passphrase;
    }
    if (code == OK) {
        code = sealed_file_create(arg_text(job->cli, "out"), &key, &job->file, err);
    }
    locked_free(typed, sizeof(*typed));
    return code;
}

/* --- one secret --- */

static void warn_about(const struct moved_secret *secret, const char *message) {
    progress_clear();
    print(stderr, "redoubt: %s: %s\n", secret->record->name, message);
}

/* Dropping a resource policy also drops its Deny statements, which can widen access. A secret whose
 * policy cannot be read is therefore exported only with --without-policies. */
static void decide_on_policy(const struct export_job *job, struct moved_secret *secret) {
    const bool drops = arg_on(job->cli, "without-policies");

    if (!drops && secret->is_policy_unknown) {
        moved_secret_refuse(
            secret,
            "The secret is not exported. Allow secretsmanager:GetResourcePolicy, or use "
            "--without-policies. %.400s",
            secret->note);
    } else if (drops && secret->is_policy_unknown) {
        warn_about(secret,
                   "Its resource policy cannot be read. The secret is exported without a policy.");
    } else if (drops && secret->record->policy != NULL) {
        warn_about(secret, "Its resource policy is left out.");
        free(secret->record->policy);
        secret->record->policy = NULL;
    }
}

static enum errc print_text(struct export_job *job, struct err *err) {
    const bool is_printed = print_bytes(stdout, job->text.data, job->text.len);

    buf_reset(&job->text);
    return is_printed ? OK : err_set(err, ERR_IO, "cannot write all secrets to standard output");
}

/* With `--as plain-env`, all output is buffered until the end. If two secrets map to the same
 * variable, the export must fail without printing anything, because a program that reads from the
 * pipe would not see our exit status. */
static enum errc put_plain(struct export_job *job, struct moved_secret *secret, struct err *err) {
    const bool is_written = plain_write(&job->plain, secret, &job->text);

    if (job->text.failed) {
        return err_set(err, ERR_LIMIT_EXCEEDED,
                       "the variables need more than %d MiB, or more memory than is free: choose "
                       "fewer secrets",
                       OUTPUT_MOST / (1024 * 1024));
    }
    return is_written && job->plain.format == PLAIN_JSON ? print_text(job, err) : OK;
}

static enum errc put(struct export_job *job, struct moved_secret *secret, struct err *err) {
    struct secret_copy copy = {.client = job->client,
                               .region = job->cli->server.region,
                               .secret = secret,
                               .replaces = arg_on(job->cli, "replace"),
                               .result = COPY_WRITTEN};
    enum errc code = OK;

    if (job->account[0] == '\0') {
        memcpy(job->account, secret->account, sizeof(job->account));
    }
    if (job->is_plain) {
        code = put_plain(job, secret, err);
    } else if (secret->problem[0] == '\0') {
        decide_on_policy(job, secret);
    }
    if (job->client != NULL && secret->problem[0] == '\0') {
        code = secret_copy_run(&copy, err);
    } else if (job->file != NULL && secret->problem[0] == '\0') {
        code = sealed_file_add(job->file, secret, err);
    }
    if (code == OK && secret->problem[0] == '\0') {
        job->n_unchanged += copy.result == COPY_UNCHANGED ? 1 : 0;
        job->n_exported += copy.result == COPY_UNCHANGED ? 0 : 1;
        if (job->client != NULL && copy.result == COPY_WRITTEN &&
            kms_key_or_default(secret->record->kms_key_id) != NULL) {
            warn_about(secret, "Its KMS key is not exported. A new copy is encrypted with the "
                               "destination's default key.");
        }
    }
    return code;
}

/* --- all secrets --- */

static enum errc run_group(struct export_job *job, bool *ret_is_over, struct err *err) {
    struct moved_secret *group[GROUP] = {NULL};
    size_t n = 0;
    enum errc code = OK;

    while (code == OK && n < GROUP) {
        code = job->source->next(job->source, &group[n], err);
        if (code != OK || group[n] == NULL) {
            break;
        }
        n++;
    }
    *ret_is_over = n < GROUP;
    if (code == OK && n > 0) {
        code = job->source->fill(job->source, group, n, err);
    }
    for (size_t i = 0; i < n; i++) {
        if (code == OK) {
            code = put(job, group[i], err);
        }
        if (code == OK && group[i]->problem[0] != '\0') {
            warn_about(group[i], group[i]->problem);
            job->n_failed++;
        }
        moved_secret_free(group[i]);
    }
    progress_show("secrets", job->n_exported + job->n_unchanged, 0);
    return code;
}

static enum errc run_all(struct export_job *job, struct err *err) {
    const bool is_json = job->is_plain && job->plain.format == PLAIN_JSON;
    bool is_over = false;
    enum errc code = OK;

    if (is_json) {
        print(stdout, "{");
    }
    while (code == OK && !is_over) {
        code = run_group(job, &is_over, err);
    }
    if (code == OK && is_json) {
        print(stdout, "\n}\n");
    }
    progress_clear();
    if (code == OK && job->plain.has_collision) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "nothing was printed, because several secrets would set the same variable: "
                       "choose other secrets, or use --as plain-json");
    } else if (code == OK && job->text.len > 0) {
        code = print_text(job, err);
    }
    if (code == OK && job->n_exported + job->n_unchanged + job->n_failed == 0) {
        code = err_set(err, ERR_RESOURCE_NOT_FOUND,
                       "nothing was exported, because the account of the access key has no secrets "
                       "in this region. For another account, use --endpoint with one of its keys");
    }
    /* A file without secrets could later be mistaken for a copy, so run_export discards it. */
    if (code == OK && job->file != NULL && job->n_exported > 0) {
        code = sealed_file_close(job->file, err);
        job->file = NULL;
    }
    return code;
}

/* The counts cover only what ListSecrets returned. Without this note, an operator could take
 * "0 failed" for a complete copy of the region. */
static void print_scope(const struct export_job *job) {
    print(stderr,
          "redoubt: This export covers only %s%s. It leaves out versions without a label, and "
          "secrets that are scheduled for deletion.\n",
          job->account[0] != '\0' ? "account " : "the account of the access key", job->account);
}

static enum errc run_export(struct cli *cli, struct err *err) {
    struct export_job job = {.cli = cli, .is_plain = arg_given(cli, "as")};
    enum errc code = job.is_plain ? plain_check_output(err) : OK;

    job.plain.format = (enum plain_format)arg_number(cli, "as");
    buf_init(&job.text, OUTPUT_MOST);
    if (code == OK) {
        code = open_source(&job, err);
    }
    if (code == OK && !job.is_plain) {
        code = arg_given(cli, "to") ? open_target(&job, err) : open_file(&job, err);
    }
    if (code == OK) {
        code = run_all(&job, err);
    }
    if (code == OK && !job.is_plain) {
        print_scope(&job);
    }
    if (code == OK && cli->is_json) {
        out_member(cli, "exported", json_integer((json_int_t)job.n_exported));
        out_member(cli, "unchanged", json_integer((json_int_t)job.n_unchanged));
        out_member(cli, "failed", json_integer((json_int_t)job.n_failed));
    } else if (code == OK && !job.is_plain) {
        print(stdout, "%" PRIu64 " exported, %" PRIu64 " unchanged, %" PRIu64 " failed\n",
              job.n_exported, job.n_unchanged, job.n_failed);
    }
    if (job.file != NULL) {
        sealed_file_discard(job.file);
    }
    buf_fini(&job.text);
    plain_output_fini(&job.plain);
    source_free(job.source);
    service_client_free(job.client);
    service_free(job.target);
    service_free(job.service);
    aws_key_fini(&job.key);
    cli->status = job.n_failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
    return code;
}

static enum errc check_export(struct cli *cli, struct err *err) {
    if (arg_given(cli, "out") && arg_given(cli, "passphrase") == arg_given(cli, "public-key")) {
        return cli_usage(cli, err,
                         "--out needs either --passphrase or --public-key to encrypt the file");
    }
    return arg_given(cli, "as") && arg_on(cli, "json")
               ? cli_usage(cli, err,
                           "--json cannot be combined with --as. For JSON, use --as plain-json")
               : OK;
}

const struct command export_commands[] = {
    {.words = "export secrets",
     .summary = "Export secrets to AWS, another deployment, an encrypted file or a pipe",
     .args =
         ARGS(OPERAND(ARG_SECRET, "secrets", "NAME|PATTERN",
                      "The secrets to export; all by default", IS_OPTIONAL, IS_REPEATED),
              OPT_SERVER,
              OPT(ARG_TEXT, "to", "aws|URL", "Copy to AWS Secrets Manager or a compatible service",
                  IS_REQUIRED, .group = 1),
              OPT(ARG_FILE, "out", "FILE", "Write an encrypted file for 'import file'", .group = 1),
              /* The choices are in the order of enum plain_format. */
              OPT(ARG_CHOICE, "as", "plain-env|plain-json",
                  "Write the current values as plaintext to a pipe", .group = 1),
              OPT(ARG_TEXT, "region", "REGION", "With --to: the destination's region"),
              OPT(ARG_TEXT, "profile", "NAME", "With --to: the destination's AWS profile"),
              OPT(ARG_TEXT, "role", "ARN", "With --to: assume this role at the destination"),
              OPT_SWITCH("replace", "With --to: overwrite secrets that differ"),
              OPT(ARG_FILE, "passphrase", "FILE|-",
                  "With --out: read a passphrase from FILE, or prompt for it"),
              OPT(ARG_FILE, "public-key", "FILE", "With --out: encrypt to this public key (PEM)"),
              OPT_SWITCH("without-policies", "Do not export resource policies"), OPT_JSON),
     .example = "'app/*' --to aws --region us-east-1\n--out secrets.sealed --passphrase -",
     .check = check_export,
     .run = run_export},
    {0},
};
