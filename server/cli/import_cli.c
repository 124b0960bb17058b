/* `redoubt import`: opens a source of secrets, and imports them through the local node's socket. */
#include "base/locked.h"
#include "server/cli/cancelling.h"
#include "server/cli/secrets_sink.h"
#include "server/cli/typed.h"
#include "server/config/root_credentials.h"
#include "transfer/aws/service_source.h"
#include "transfer/files/sealed_file.h"
#include "transfer/files/secret_file.h"
#include "transfer/import_run.h"
#include "transfer/vault/vault_source.h"

#include <stdlib.h>
#include <string.h>

/* After SIGINT or SIGTERM, the command waits this long for the result of a request in flight. */
enum { CANCEL_SECONDS = 3 };

struct import_job {
    struct cli *cli;
    const atomic_bool *is_cancelled;
    char default_account[LIMIT_ACCOUNT + 1]; /* "" if the region has no default */
};

/* Finds the default account and installs the signal handlers. Set `needs_account` if the source,
 * such as Vault, does not record which account a secret belongs to. */
static enum errc import_begin(struct import_job *job, bool needs_account, struct err *err) {
    const struct server *server = &job->cli->server;
    struct credentials *credentials = NULL;
    enum errc code = root_credentials_load(server->config, &credentials, err);

    if (code == OK && credentials_account(credentials) != NULL) {
        (void)snprintf(job->default_account, sizeof(job->default_account), "%s",
                       credentials_account(credentials));
    } else if (code == OK && needs_account && !arg_given(job->cli, "account")) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "region %s has no default account. Name one with --account", server->region);
    }
    credentials_free(credentials);
    job->is_cancelled = cancel_on_signals();
    cancel_within(CANCEL_SECONDS);
    return code;
}

/* Takes ownership of `source`. */
static enum errc import_source(const struct import_job *job, struct source *source,
                               struct err *err) {
    struct cli *cli = job->cli;
    struct secrets_sink sink;
    const struct import_options options = {.sink = &sink.base,
                                           .account = arg_text(cli, "account"),
                                           .default_account = job->default_account,
                                           .replaces = arg_on(cli, "replace"),
                                           .is_without_policies = arg_on(cli, "without-policies")};
    enum errc code;

    secrets_sink_begin(&sink, cli, source, job->is_cancelled);
    code = import_run(&options, source, err);
    secrets_sink_end(&sink);
    source_free(source);
    return code;
}

static enum errc run_aws(struct cli *cli, struct err *err) {
    struct import_job job = {.cli = cli};
    struct service *service = NULL;
    struct source *source = NULL;
    size_t n;
    char *const *patterns = arg_words(cli, "secrets", &n);
    enum errc code = import_begin(&job, false, err);
    const struct service_options options = {.endpoint = arg_text(cli, "from"),
                                            .region = arg_text(cli, "region"),
                                            .profile = arg_text(cli, "profile"),
                                            .role = arg_text(cli, "role"),
                                            .is_cancelled = job.is_cancelled};

    if (code == OK) {
        code = service_new(&options, &service, err);
    }
    if (code == OK) {
        code = service_source_open(service, (const char *const *)patterns, n, &source, err);
    }
    if (code == OK) {
        code = import_source(&job, source, err);
    }
    service_free(service);
    return code;
}

static enum errc run_vault(struct cli *cli, struct err *err) {
    struct import_job job = {.cli = cli};
    struct source *source = NULL;
    enum errc code = import_begin(&job, true, err);
    const struct vault_source_options options = {.address = arg_text(cli, "from"),
                                                 .mount = arg_text(cli, "mount"),
                                                 .path = arg_text(cli, "path"),
                                                 .prefix = arg_text(cli, "prefix"),
                                                 .is_cancelled = job.is_cancelled};

    if (code == OK) {
        code = vault_source_open(&options, &source, err);
    }
    return code == OK ? import_source(&job, source, err) : code;
}

static enum errc open_sealed(const struct cli *cli, const char *path, struct source **ret,
                             struct err *err) {
    const char *place = arg_text(cli, "passphrase");
    struct typed *typed = locked_new(sizeof(*typed));
    struct secret passphrase = {NULL, 0};
    struct sealed_file_key key = {.pem = arg_text(cli, "private-key")};
    enum errc code = typed != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    if (code == OK && place != NULL) {
        code = strcmp(place, "-") == 0 ? typed_read("Passphrase of the file", typed, err)
                                       : typed_passphrase(place, typed, err);
        passphrase = (struct secret){.data = (uint8_t *)typed->text, .len = typed->len};
        key.passphrase = &passphrase;
    }
    if (code == OK) {
        code = sealed_file_open(path, &key, ret, err);
    }
    locked_free(typed, sizeof(*typed));
    return code;
}

/* cli->command->data points to the file format, or is NULL for the encrypted files that `import
 * file` reads. */
static enum errc open_file(const struct cli *cli, const char *path, struct source **ret,
                           struct err *err) {
    const enum secret_file_format *format = cli->command->data;
    struct secret_file_options options = {.path = path,
                                          .prefix = arg_text(cli, "prefix"),
                                          .as_one = arg_text(cli, "as"),
                                          .columns = arg_text(cli, "columns")};

    if (format == NULL) {
        return open_sealed(cli, path, ret, err);
    }
    options.format = *format;
    return secret_file_open(&options, ret, err);
}

static enum errc run_files(struct cli *cli, struct err *err) {
    struct import_job job = {.cli = cli};
    size_t n;
    char *const *paths = arg_words(cli, "files", &n);
    enum errc code = import_begin(&job, true, err);

    for (size_t i = 0; code == OK && i < n; i++) {
        struct source *source = NULL;
        cancel_within(0); /* exit at once on a signal, since no request is in flight */
        code = open_file(cli, paths[i], &source, err);
        cancel_within(CANCEL_SECONDS);
        if (code == OK) {
            code = import_source(&job, source, err);
        }
    }
    return code;
}

#define IMPORT_OPTIONS                                                                             \
    OPT_NODE,                                                                                      \
        OPT(ARG_ACCOUNT, "account", "ACCOUNT",                                                     \
            "Import into this account instead of the default one"),                                \
        OPT_SWITCH("replace", "Overwrite existing secrets that differ from the source"),           \
        SECRETS_DRY_RUN, OPT_JSON
#define FILES            OPERAND(ARG_FILE, "files", "FILE", "The files, or - for standard input", IS_REPEATED)
#define PREFIX           OPT(ARG_TEXT, "prefix", "TEXT", "Put this text in front of each secret's name")
#define AS_ONE           OPT(ARG_TEXT, "as", "NAME", "Store all entries as one JSON secret with this name")
#define WITHOUT_POLICIES OPT_SWITCH("without-policies", "Do not import resource policies")
#define FORMAT(name)                                                                               \
    .run = run_files, .data = &(const enum secret_file_format) {                                   \
        name                                                                                       \
    }

const struct command import_commands[] = {
    {.words = "import aws",
     .works_anywhere = true,
     .summary = "Import secrets from AWS Secrets Manager or a compatible service",
     .description =
         "Secrets keep their versions, labels, tags, resource policy and account. Credentials are "
         "found as the AWS CLI finds them. Run the command again to import later changes.",
     .args =
         ARGS(OPERAND(ARG_SECRET, "secrets", "NAME|PATTERN",
                      "The secrets to import; all by default", IS_OPTIONAL, IS_REPEATED),
              OPT(ARG_TEXT, "from", "URL", "Read from this endpoint instead of AWS"),
              OPT(ARG_TEXT, "region", "REGION", "The source's region"),
              OPT(ARG_TEXT, "profile", "NAME", "The AWS profile that has the source's credentials"),
              OPT(ARG_TEXT, "role", "ARN", "Assume this role in the source"), WITHOUT_POLICIES,
              IMPORT_OPTIONS),
     .example = "'app/*' --region us-east-1 --dry-run",
     .run = run_aws},
    {.words = "import vault",
     .works_anywhere = true,
     .summary = "Import secrets with all versions from HashiCorp Vault or OpenBao",
     .args =
         ARGS(OPT(ARG_TEXT, "from", "URL", "Vault's address, instead of $VAULT_ADDR"),
              OPT(ARG_TEXT, "mount", "PATH", "The mount of the key/value engine (default: secret)"),
              OPT(ARG_TEXT, "path", "FOLDER", "Import only the secrets below this path"), PREFIX,
              IMPORT_OPTIONS),
     .example = "--mount kv --path team --prefix vault/",
     .run = run_vault},
    {.words = "import env",
     .works_anywhere = true,
     .summary = "Import each variable of a .env file as a secret",
     .args = ARGS(FILES, PREFIX, AS_ONE, IMPORT_OPTIONS),
     .example = ".env --prefix shop/",
     FORMAT(SECRET_FILE_ENV)},
    {.words = "import json",
     .works_anywhere = true,
     .summary = "Import the members of a JSON object, or the output of the AWS CLI",
     .args = ARGS(FILES, PREFIX, AS_ONE, IMPORT_OPTIONS),
     .example = "secrets.json --as shop/settings",
     FORMAT(SECRET_FILE_JSON)},
    {.words = "import csv",
     .works_anywhere = true,
     .summary = "Import the rows of a CSV file, such as a password manager's export",
     .args = ARGS(FILES, PREFIX,
                  OPT(ARG_TEXT, "columns", "TITLE,...", "Column titles, if the file has no header"),
                  IMPORT_OPTIONS),
     .example = "passwords.csv --prefix team/ --dry-run",
     FORMAT(SECRET_FILE_CSV)},
    {.words = "import kubernetes",
     .works_anywhere = true,
     .summary = "Import Kubernetes Secret manifests in YAML or JSON",
     .args = ARGS(FILES, PREFIX, IMPORT_OPTIONS),
     .example = "secrets.yaml --prefix cluster/",
     FORMAT(SECRET_FILE_KUBERNETES)},
    {.words = "import file",
     .works_anywhere = true,
     .summary = "Import an encrypted file that 'export secrets --out' has written",
     .args = ARGS(
         FILES,
         OPT(ARG_FILE, "passphrase", "FILE|-", "Read the passphrase from FILE, or prompt for it"),
         OPT(ARG_FILE, "private-key", "FILE", "Decrypt with this private key (PEM)"),
         WITHOUT_POLICIES, IMPORT_OPTIONS),
     .example = "secrets.sealed --passphrase -",
     .run = run_files},
    {0},
};
