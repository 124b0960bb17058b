/* Commands that have no option table yet, and the tables that replace them. */
#include "server/cli/diff_cli.h"
#include "server/cli/failover_cli.h"
#include "server/cli/overwritten_cli.h"
#include "server/cli/region_cli.h"
#include "server/cli/replication_cli.h"
#include "server/cli/resource_policy_cli.h"
#include "server/cli/rotation_cli.h"
#include "server/cli/status_cli.h"
#include "server/command/command.h"

#define SERVER  "(--config FILE | --endpoint URL)"

#define IMPORT  "[--account 123456789012] [--replace] [--dry-run] [--json]"

#define MACHINE "[--dir DIR [--data DIR]] [--bind ADDRESS] [--start yes|no]"

#define OLD(w, u, s, f)                                                                            \
    { .words = (w), .summary = (s), .old_run = (f), .old_usage = (u) }

static const struct command old_rows[] = {
    OLD("status", SERVER " [--watch] [--json]",
        "Show the state of all regions, and a fix for each problem; exit with 3 if there is one",
        status_cli),
    OLD("region add",
        "REGION --config FILE --address HOST:PEERPORT[,HOST:PEERPORT...] --ca-sha256 HEX "
        "[--isolated yes|no]",
        "Add another region as a peer of this one, or change its addresses", region_cli),
    OLD("region remove", "REGION " SERVER " [--force]",
        "Remove another region from the peers of this one; without --force only when nothing ties "
        "the two together",
        region_cli),
    OLD("region list", SERVER " [--json]", "Show the other regions", region_cli),
    OLD("region pause", "REGION " SERVER, "Ship nothing to another region for a while", region_cli),
    OLD("region resume", "REGION " SERVER, "Ship to that region again", region_cli),
    OLD("region status", SERVER " [--region NAME] [--watch] [--json]",
        "Show how far other regions are behind this one, and why", replication_cli_regions),
    OLD("replication status",
        SERVER " [--secret NAME|ARN [--account 123456789012]] [--region NAME] [--watch] "
               "[--json]",
        "Show a secret's replicas, or all that are not in sync, the worst first",
        replication_cli_status),
    OLD("region promote", "REGION " SERVER " [--dry-run] [--force [--at-once]] [--json]",
        "When REGION is lost: make its replicas here standalone secrets", failover_cli_promote),
    OLD("region rejoin",
        SERVER " [--keep NAME,... | --keep-all | --delete NAME,... | --delete-all | "
               "--send NAME,... | --send-all] [--force] [--account 123456789012] [--json]",
        "When this region comes back: show what was promoted elsewhere and which changes were lost "
        "here, and decide",
        failover_cli_rejoin),
    OLD("region return",
        "REGION " SERVER
        " [--overwrite NAME,... | --all] [--force] [--account 123456789012] [--json]",
        "Show what was promoted here from REGION, and replicate it there, over what is there. "
        "--force: even if REGION cannot keep what is overwritten",
        failover_cli_return),
    OLD("region diff",
        "A B " SERVER " [--values] [--heal] [--remove-orphans] [--complete] [--json]",
        "Compare the replicas of two regions in each other with their primaries; FILE is of a node "
        "of "
        "either. --complete: fail when some could not be compared",
        diff_cli),
    OLD("overwritten list", SERVER " [--secret NAME] [--account 123456789012] [--missing] [--json]",
        "List the secrets that a return or a forced replication has overwritten here in the last "
        "30 "
        "days. --missing: only those with values that the present secret lacks",
        overwritten_cli_list),
    OLD("overwritten restore", "ID --config FILE",
        "Bring an overwritten secret back, and keep the secret that has its name now",
        overwritten_cli_change),
    OLD("overwritten discard", "ID --config FILE", "Delete an overwritten secret before it expires",
        overwritten_cli_change),
    OLD("resource-policy lockouts", SERVER " [--account 123456789012] [--json]",
        "List the secrets whose resource policy locks everybody out in this region, with the "
        "reason",
        resource_policy_cli_lockouts),
    OLD("resource-policy remove", "SECRET... --config FILE [--account 123456789012]",
        "Remove the resource policy of secrets, even if the policy forbids that, and print it",
        resource_policy_cli_remove),
    OLD("rotation status",
        "[SECRET] " SERVER " [--account 123456789012] [--failing] [--all] [--json]",
        "Show the next rotations and how they go; with SECRET its own, also when its rotation is "
        "off",
        rotation_cli_status),
    OLD("rotation run", "SECRET " SERVER " [--account 123456789012] [--wait]",
        "Rotate a secret now, as it is configured", rotation_cli_run),
    OLD("rotation history", "SECRET " SERVER " [--account 123456789012] [--json]",
        "Show a secret's last rotations, the latest first", rotation_cli_history),
    {0},
};

/* Declare each new table (extern const struct command x_commands[];) and add it here. */
const struct command *const bridge_regions[] = {old_rows, NULL};
