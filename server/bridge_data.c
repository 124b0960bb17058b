/* Commands that have no option table yet, and the tables that replace them. */
#include "server/cli/audit_cli.h"
#include "server/cli/backup_cli.h"
#include "server/cli/backup_list_cli.h"
#include "server/cli/backup_restore_cli.h"
#include "server/cli/backup_secret_cli.h"
#include "server/cli/export_cli.h"
#include "server/cli/import_cli.h"
#include "server/command/command.h"

#define SERVER  "(--config FILE | --endpoint URL)"

#define IMPORT  "[--account 123456789012] [--replace] [--dry-run] [--json]"

#define MACHINE "[--dir DIR [--data DIR]] [--bind ADDRESS] [--start yes|no]"

#define OLD(w, u, s, f)                                                                            \
    { .words = (w), .summary = (s), .old_run = (f), .old_usage = (u) }

static const struct command old_rows[] = {
    OLD("export secrets",
        "[NAME|PATTERN]... " SERVER
        " (--to aws|URL [--region NAME] [--profile NAME] [--role ARN] [--replace] | --out FILE "
        "(--passphrase FILE|- | --public-key FILE) | --as plain-env|plain-json) "
        "[--without-policies]",
        "Write secrets to AWS Secrets Manager or another deployment, to a sealed file, or as plain "
        "text to a program behind a pipe",
        export_secrets_cli),
    OLD("backup create", SERVER " [--to TARGET] [--json]",
        "Back the region up now, to its own target or another: a folder, or s3://BUCKET/PREFIX",
        backup_cli_create),
    OLD("backup status", SERVER " [--json]",
        "Show the last backup, and how far the log in the target is behind", backup_cli_status),
    OLD("backup list", "--config FILE [--from TARGET] [--recovery-key FILE] [--json]",
        "Show the backups, and the spans of time that can come back", backup_list_cli),
    OLD("backup inspect", "[BACKUP] --config FILE [--from TARGET] [--recovery-key FILE] [--json]",
        "Show what a backup holds", backup_inspect_cli),
    OLD("backup verify", "--config FILE [--from TARGET] [--recovery-key FILE] [--json]",
        "Read every object, restore the newest backup into a scratch folder, and open every value",
        backup_verify_cli),
    OLD("backup restore",
        "--config FILE [--from TARGET] [--at TIME] [--recovery-key FILE] [--json]",
        "Bring a lost region back on a new node, as it was last or at that time",
        backup_restore_cli),
    OLD("backup restore-secret",
        "[NAME|PATTERN|ARN]... --config FILE [--from TARGET] [--at TIME] [--recovery-key FILE] "
        "[--account 123456789012] [--tag KEY[=VALUE]] [--deleted] [--into-namesakes] [--force] "
        "[--dry-run] [--json]",
        "Bring secrets back into the running region as they were; with --dry-run only show what "
        "would "
        "change, and exit with 3 if anything",
        backup_secret_cli),
    OLD("import aws",
        "[NAME|PATTERN]... --config FILE [--from URL] [--region NAME] [--profile NAME] [--role "
        "ARN] "
        "[--account 123456789012] [--without-policies] [--replace] [--dry-run] [--json]",
        "Bring secrets from AWS Secrets Manager, or what speaks its API, into this region as they "
        "are "
        "there; with --dry-run only show what would change, and exit with 3 if anything",
        import_cli),
    OLD("import vault",
        "--config FILE [--from URL] [--mount secret] [--path FOLDER] [--prefix TEXT] " IMPORT,
        "Bring secrets from HashiCorp Vault or OpenBao, with all their versions", import_cli),
    OLD("import env", "FILE|-... --config FILE [--prefix TEXT] [--as NAME] " IMPORT,
        "Bring each variable of a .env file as a secret, or all of them as one", import_cli),
    OLD("import json", "FILE|-... --config FILE [--prefix TEXT] [--as NAME] " IMPORT,
        "Bring the members of a JSON object, or what AWS's CLI has printed", import_cli),
    OLD("import csv", "FILE|-... --config FILE [--prefix TEXT] [--columns TITLE,...] " IMPORT,
        "Bring the rows of a table, such as a password manager exports; --columns is the header "
        "for a "
        "file without one",
        import_cli),
    OLD("import kubernetes", "FILE|-... --config FILE [--prefix TEXT] " IMPORT,
        "Bring Kubernetes Secret manifests, in YAML or JSON", import_cli),
    OLD("import file",
        "FILE... --config FILE (--passphrase FILE|- | --private-key FILE) "
        "[--without-policies] " IMPORT,
        "Bring what redoubt export secrets --out has written", import_cli),
    OLD("audit verify", "--config FILE | FILES... [--key PUBLIC] [--sink file|syslog|http]",
        "Find records of the audit trail that were changed, removed, moved or cut off", audit_cli),
    OLD("audit search",
        "--config FILE [--all-nodes] | --endpoint URL | FILES... [--since TIME] [--until TIME] "
        "[--user NAME] [--event NAME] [--secret NAME|ARN] [--error CODE|any] [--request ID] "
        "[--table]",
        "Show records of this node's audit trail; with --all-nodes or --endpoint, of the whole "
        "region",
        audit_cli),
    OLD("audit key", "--config FILE", "Print the public key that this node's trail is signed by",
        audit_cli),
    {0},
};

/* Declare each new table (extern const struct command x_commands[];) and add it here. */
const struct command *const bridge_data[] = {old_rows, NULL};
