/* Decides where credentials come from, in the order of botocore:
 *
 *   1. AWS_ACCESS_KEY_ID, unless a profile or a file was chosen;
 *   2. the profile's role_arn, with its source_profile or credential_source;
 *   3. a web identity token, of the environment or the profile;
 *   4. keys in the credentials file;
 *   5. credential_process;
 *   6. keys in the config file;
 *   7. login_session, which `redoubt login` and `aws login` write;
 *   8. the identity of an enrolled machine, unless a profile or a file was chosen;
 *   9. a container's endpoint that the environment names, unless a file was chosen.
 *
 * It only reads the environment and local files. EC2's metadata service is never asked. Any thread
 * may call these functions.
 */
#ifndef NET_AWS_CREDENTIAL_CHAIN_H
#define NET_AWS_CREDENTIAL_CHAIN_H

#include "net/aws/assumed_role.h"
#include "net/aws/aws_profile.h"

enum { CREDENTIAL_CHAIN_ROLES_MAX = 16 };

/* Exactly one of `key`, `command`, `token_file`, `login_session`, `machine_folder` and
 * `is_container` is set. Strings are borrowed from the files or the environment. */
struct credential_chain {
    struct aws_files files;
    bool has_files; /* false if the key came from the environment and no file was read */
    struct aws_key key;
    const char *command;
    const char *token_file;
    const char *login_session;
    const char *machine_folder;
    bool is_container;
    struct aws_role web_role; /* the role to assume with the token in `token_file` */
    /* The roles to assume in turn, starting with the last element of the array. */
    struct aws_role roles[CREDENTIAL_CHAIN_ROLES_MAX];
    size_t n_roles;
};

/* Returns ERR_MISSING_AUTHENTICATION if no credentials are configured, and ERR_INVALID_PARAMETER if
 * a profile is invalid. Call credential_chain_fini afterwards, even after an error. */
MUSTCHECK enum errc credential_chain_find(const struct aws_profile_choice *choice,
                                          bool may_use_machine, struct credential_chain *ret,
                                          struct err *err);
void credential_chain_fini(struct credential_chain *chain);

#endif
