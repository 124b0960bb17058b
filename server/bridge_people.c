/* Commands that have no option table yet, and the tables that replace them. */
#include "server/cli/emergency_cli.h"
#include "server/cli/identity_cli.h"
#include "server/cli/node_cli.h"
#include "server/command/command.h"
#include "server/setup/setup_cli.h"

#define SERVER  "(--config FILE | --endpoint URL)"

#define IMPORT  "[--account 123456789012] [--replace] [--dry-run] [--json]"

#define MACHINE "[--dir DIR [--data DIR]] [--bind ADDRESS] [--start yes|no]"

#define OLD(w, u, s, f)                                                                            \
    { .words = (w), .summary = (s), .old_run = (f), .old_usage = (u) }

static const struct command old_rows[] = {
    OLD("init", "[--region NAME] [--host NAME,...] [--port 7400] [--account 123456789012] " MACHINE,
        "Set up a new deployment on this machine: configuration, keys, certificates and an "
        "administrator; as root without --dir, start the service",
        init_cli),
    OLD("invite", "[REGION=]HOST[:PORT][,NAME...]... --config FILE [--ca-key FILE] [--isolated]",
        "Print the line that makes another machine a node of this region, or the first of a new "
        "REGION. An isolated region shares neither the root's access key, the identities nor "
        "ca.key",
        invite_cli),
    OLD("invitation list", "--config FILE [--json]",
        "Show the invitations that wait at the nodes of this region", invitation_cli),
    OLD("invitation revoke", "ID --config FILE", "Revoke an invitation that has not been used",
        invitation_cli),
    OLD("join", MACHINE, "Set up this machine by the invitation on standard input", join_cli),
    OLD("apply", "FILE|- " SERVER " [--dry-run] [--prune] [--json]",
        "Make accounts, users, roles and policies what FILE says; with --dry-run only show what "
        "would "
        "change, and exit with 3 if anything",
        identity_cli_apply),
    OLD("export", SERVER " [--account 123456789012]",
        "Print accounts, users, groups, roles and policies as apply reads them",
        identity_cli_export),
    OLD("account create", "123456789012 " SERVER " [--name NAME]",
        "Add an account; access-key create makes the first key of its root", identity_cli_account),
    OLD("account list", SERVER " [--json]", "Show the accounts", identity_cli_account),
    OLD("account show", "123456789012 " SERVER, "Print an account as apply reads it",
        identity_cli_account),
    OLD("account delete", "123456789012 " SERVER,
        "Delete an account without secrets, with all that is in it", identity_cli_account),
    OLD("user create",
        "NAME [--account 123456789012] " SERVER " [--path /PATH/] [--policy NAME|ARN] [--env]",
        "Add a user, who may do only what --policy allows; with --env also make an access key, and "
        "print lines for a shell",
        identity_cli_user),
    OLD("user list", "[--account 123456789012] " SERVER " [--json]", "Show the users of an account",
        identity_cli_user),
    OLD("user show", "NAME [--account 123456789012] " SERVER, "Print a user as apply reads it",
        identity_cli_user),
    OLD("user delete", "NAME [--account 123456789012] " SERVER,
        "Delete a user with its access keys and policies", identity_cli_user),
    OLD("group create", "NAME [--account 123456789012] " SERVER " [--path /PATH/]",
        "Add a group, whose policies count for its users", identity_cli_group),
    OLD("group add", "NAME [--account 123456789012] --user NAME " SERVER, "Put a user into a group",
        identity_cli_group),
    OLD("group remove", "NAME [--account 123456789012] --user NAME " SERVER,
        "Take a user out of a group", identity_cli_group),
    OLD("group list", "[--account 123456789012] " SERVER " [--json]",
        "Show the groups of an account", identity_cli_group),
    OLD("group show", "NAME [--account 123456789012] " SERVER, "Print a group as apply reads it",
        identity_cli_group),
    OLD("group delete", "NAME [--account 123456789012] " SERVER,
        "Delete a group with its policies; its users stay", identity_cli_group),
    OLD("role create", "NAME [--account 123456789012] --trust FILE|- " SERVER " [--path /PATH/]",
        "Add a role; the trust policy in FILE says who may assume it", identity_cli_role),
    OLD("role list", "[--account 123456789012] " SERVER " [--json]", "Show the roles of an account",
        identity_cli_role),
    OLD("role show", "NAME [--account 123456789012] " SERVER, "Print a role as apply reads it",
        identity_cli_role),
    OLD("role delete", "NAME [--account 123456789012] " SERVER, "Delete a role with its policies",
        identity_cli_role),
    OLD("policy create",
        "NAME [--account 123456789012] --document FILE|- " SERVER " [--path /PATH/]",
        "Add a policy that can be attached to users, groups and roles", identity_cli_policy),
    OLD("policy attach",
        "NAME|ARN [--account 123456789012] (--user NAME | --role NAME | --group NAME) " SERVER,
        "Attach a policy to a user, a role or a group", identity_cli_policy),
    OLD("policy detach",
        "NAME|ARN [--account 123456789012] (--user NAME | --role NAME | --group NAME) " SERVER,
        "Detach a policy from a user, a role or a group", identity_cli_policy),
    OLD("policy list", "[--account 123456789012] " SERVER " [--json]",
        "Show the policies of an account", identity_cli_policy),
    OLD("policy show", "NAME [--account 123456789012] " SERVER, "Print a policy as apply reads it",
        identity_cli_policy),
    OLD("policy delete", "NAME [--account 123456789012] " SERVER,
        "Delete a policy that is attached to nobody", identity_cli_policy),
    OLD("access-key create",
        "[--account 123456789012] " SERVER " [--user NAME] [--json | --profile NAME | --env]",
        "Make an access key for a user, or for the account's root, and print it this once; with "
        "--profile as a section of an AWS credentials file, with --env as lines for a shell",
        identity_cli_key),
    OLD("access-key emergency", "[--account 123456789012] --config FILE [--json]",
        "Print a key of the account's root that lasts an hour, as lines for a shell. The node must "
        "be "
        "unsealed",
        emergency_cli),
    OLD("access-key list", "[--account 123456789012] " SERVER " [--user NAME] [--json]",
        "Show the access keys of a user, or of the account's root", identity_cli_key),
    OLD("access-key deactivate", "ID " SERVER,
        "Deactivate an access key: requests signed with it are refused at once", identity_cli_key),
    OLD("access-key activate", "ID " SERVER, "Activate an access key again", identity_cli_key),
    OLD("access-key delete", "ID " SERVER, "Delete an access key", identity_cli_key),
    OLD("node id", "--config FILE", "Print this node's id; make it when there is none", node_cli),
    OLD("node bootstrap", "--config FILE [--members ID=RAFT,PEER;ID=RAFT,PEER...]",
        "Begin a new region with this node alone, or with --members: run the same command on each",
        node_cli),
    OLD("node token", SERVER " [--lifetime SECONDS]",
        "Create a token with which a new node can join", node_cli),
    OLD("node join",
        "--config FILE --address HOST:PEERPORT --token-file FILE|- --ca-sha256 HEX [--learner]",
        "Join this node to its region", node_cli),
    OLD("node prepare",
        "--config FILE --nodes HOST:PEERPORT,HOST:PEERPORT... [--record FILE|configmap:NAME] "
        "[--hold FILE]",
        "Prepare a node for a start under an orchestrator: keep its store, join the region, or "
        "found "
        "the region once",
        node_cli_prepare),
    OLD("node list", SERVER " [--json]", "Show the nodes of the region", node_cli),
    OLD("node status", SERVER " [--json]", "Show this node", node_cli),
    OLD("node promote", "ID " SERVER, "Let a node that has joined vote", node_cli),
    OLD("node remove", "ID " SERVER, "Take a node out of the region", node_cli),
    OLD("node transfer", "[ID] " SERVER, "Let another node lead", node_cli),
    OLD("node raise-level", SERVER,
        "Turn on the new features of this release in the region, where earlier releases then "
        "cannot "
        "run any more",
        node_cli),
    OLD("node recover", "--config FILE --force-single yes-i-lose-what-others-have",
        "When most nodes are lost for good: go on with this one alone", node_cli),
    OLD("node rebuild", "--config FILE [--address HOST:PEERPORT]",
        "Replace the damaged data of this node by those of its region", node_cli),
    {0},
};

/* Declare each new table (extern const struct command x_commands[];) and add it here. */
const struct command *const bridge_people[] = {old_rows, NULL};
