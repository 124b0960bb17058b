/* The region level from which each feature may be used. A region raises its level only when all its
 * nodes know the new one (docs/upgrade.md). state/commands/command.c has the levels that this
 * release supports, and the table of commands has the level of each command. */
#ifndef MODEL_LEVELS_H
#define MODEL_LEVELS_H

/* Release 0.2.0 */
enum {
    /* A node with a full disk accepts commands that free space. */
    LEVEL_OF_DELETIONS = 7,
    /* Deleting a former primary can free its name for a replica of the promoted secret. */
    LEVEL_OF_GIFTS = 7,
    /* The region records its incarnations. */
    LEVEL_OF_LIVES = 7,
    /* Replication can send a large secret in several batches. */
    LEVEL_OF_PARTS = 7,
    /* A secret that is brought back keeps its original creation date. */
    LEVEL_OF_RETURNS = 7,
    /* A rotation succeeds only when all its steps are done, even if its version is current. */
    LEVEL_OF_STEPS = 7,
};

/* Release 0.3.0 */
enum {
    /* A replica's status says whether AWS refused it for its tags or for a quota. */
    LEVEL_OF_CLOUD_REFUSALS = 8,
    /* A node that forwards data to another must prove that it has the root key. */
    LEVEL_OF_NODE_PROOFS = 8,
    /* The region keeps overwritten secrets. */
    LEVEL_OF_OVERWRITTEN = 8,
    /* The managed policies whose names begin with "Redoubt" exist. */
    LEVEL_OF_OWN_POLICIES = 8,
    /* A stored access key no longer decrypts if somebody changes its account or user. */
    LEVEL_OF_OWNED_KEYS = 8,
    /* A Peer record stores the fields `isolated`, `removals` and `was_cloud`. */
    LEVEL_OF_PEER_MARKS = 8,
    /* The address of an AWS peer can say `policies=no`, to import no resource policies. */
    LEVEL_OF_POLICY_CHOICE = 8,
    /* A replica's region reports the KMS key that it uses. */
    LEVEL_OF_REPLICA_KEYS = 8,
    /* The region records every successor of a secret, instead of only the first. */
    LEVEL_OF_SUCCESSORS = 8,

    LEVEL_OF_GROUPS = 9,
    /* A command can move the home of the identities. The region records each deactivation of an
       access key. */
    LEVEL_OF_HOME_MOVES = 9,

    /* A failover group can acknowledge writes by a majority. */
    LEVEL_OF_MAJORITIES = 10,
    LEVEL_OF_MULTI_REGION_KEYS = 10,

    /* The region records when each access key was last used. */
    LEVEL_OF_ACCESS_KEY_USES = 11,
    /* The managed policy SignInLocalDevelopmentAccess exists. */
    LEVEL_OF_LOGIN_POLICY = 11,
    /* A session can be signed out. */
    LEVEL_OF_SIGN_OUTS = 11,
};

/* Released as e472c3b1 */
enum {
    /* A failover group can own KMS keys, and its prefix can be widened. */
    LEVEL_OF_GROUP_KEYS = 12,
    /* The identities are a built-in failover group. */
    LEVEL_OF_IDENTITY_GROUP = 12,
    /* A failover group still accepts requests that are signed for a removed member. */
    LEVEL_OF_KEPT_NAMES = 12,
    /* Members of a failover group keep copies of each other's key policies. */
    LEVEL_OF_KEY_COPIES = 12,
    /* A trust anchor stores its notification settings. */
    LEVEL_OF_NOTIFICATION_SETTINGS = 12,
    /* A promotion need not pause the rotation of the primary, and a caller can override a pause. */
    LEVEL_OF_PLAIN_PROMOTIONS = 12,
    /* Secrets are listed by their creation time, and in the same order in every member. */
    LEVEL_OF_LIST_ORDER = 12,
    /* An administrator can bring the next attempt of a failing rotation forward. */
    LEVEL_OF_ROTATION_RETRIES = 12,
    /* The id of a recorded use can also be the directory name of a role. */
    LEVEL_OF_ROLE_USES = 12,
    /* The members of a failover group share each secret's LastAccessedDate. */
    LEVEL_OF_SHARED_DAYS = 12,
    /* Every member of a failover group continues a list or a watch that another one has begun. */
    LEVEL_OF_SHARED_TOKENS = 12,
    /* A failover group tells a restart from a restore, and takes back a voter that has lost it. */
    LEVEL_OF_TRUSTED_RESTARTS = 12,
    /* A peer and a member of a failover group can be a witness. */
    LEVEL_OF_WITNESSES = 12,
    /* An item of a failover group may leave out old versions, and a member notices outdated pages.
     */
    LEVEL_OF_ABRIDGED_ITEMS = 12,
};

/* Release 0.4.0 */
enum {
    /* A failover group can decide access by fixed regions, own multi-Region keys, and gather the
     * secrets and keys of all its members. */
    LEVEL_OF_FIXED_REGIONS = 13,
    /* An alias of a failover group has a target for each signing region. */
    LEVEL_OF_ALIAS_TARGETS = 13,
    /* A member of a failover group refuses a key with too many versions. */
    LEVEL_OF_BOUNDED_KEYS = 13,
    /* A version records that it is under another KMS key than its secret names. */
    LEVEL_OF_FORMER_KEYS = 13,
    /* A site can be replaced under its own name, and peers pass invited regions on. */
    LEVEL_OF_GENERATIONS = 13,
    /* A contact records that the peer has shown this region a loss of data. */
    LEVEL_OF_LOSS_MARKS = 13,
    /* A failover group records that it is older than kept names. */
    LEVEL_OF_OLD_GROUP_MARKS = 13,
    /* The region repairs a rotation's schedule that a wrong clock has moved into the future. */
    LEVEL_OF_REDATING = 13,
    /* The move of a secret to a group's key ends the keys that callers have named for members. */
    LEVEL_OF_UNIFIED_KEYS = 13,
    /* The settings name public URLs and authorities, and a machine records which of them it has. */
    LEVEL_OF_PUBLIC_ENDPOINT = 13,
    /* Regions know each other's nodes, and the deployment can replace all its keys. */
    LEVEL_OF_REKEYING = 13,
    /* A deleted access key can return from a backup into the running directory. */
    LEVEL_OF_UNDO = 13,
};

/* The next release */
enum {
    /* An alias records when it was created and last updated. */
    LEVEL_OF_ALIAS_DATES = 14,
    /* A member of a failover group keeps its key for a secret when its replica is removed. */
    LEVEL_OF_KEPT_GUARDS = 14,
};

#endif
