#include "backup/later_guards.h"

#include "state/commands/command.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/secret_tags.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SECRETS_MAX = 200 * 1000 }; /* limits the tree to about 20 MiB, with names of usual length */

enum difference { SAME, OTHER_RULES, OTHER_KEY };

/* The tree's keys are the members `name`, so that a lookup needs only a string. */
struct node {
    struct later_change change;
    char name[];
};

struct reading {
    struct later_guards *ret;
    struct view *view; /* the restored state */
    int64_t date_ms;   /* the date of the command that is being read */
};

/* A secret in the restored state. */
struct before {
    Redoubt__Secret *secret;
    struct view_links links;
};

static int by_name(const void *left, const void *right) {
    return strcmp(left, right);
}

static struct node *node_of(char *name) {
    return (struct node *)(void *)(name - offsetof(struct node, name));
}

static struct node *find_node(const struct later_guards *guards, const char *account,
                              const char *name) {
    char key[LIMIT_ACCOUNT + LIMIT_NAME + sizeof("/")];

    (void)snprintf(key, sizeof(key), "%s/%s", account, name);
    char *const *found = (char *const *)tfind(key, &guards->tree, by_name);

    return found != NULL ? node_of(*found) : NULL;
}

static struct node *add_node(struct later_guards *guards, const char *account, const char *name) {
    const size_t size = strlen(account) + strlen(name) + sizeof("/");
    struct node *node = guards->n < SECRETS_MAX ? calloc(1, sizeof(*node) + size) : NULL;

    if (node != NULL) {
        (void)snprintf(node->name, size, "%s/%s", account, name);
    }
    if (node == NULL || tsearch(node->name, &guards->tree, by_name) == NULL) {
        guards->is_incomplete = true;
        free(node);
        return NULL;
    }
    guards->n++;
    return node;
}

/* --- comparing a command with the restored state --- */

static const char *group_key(const Redoubt__Secret *secret) {
    return secret->group != NULL && secret->group->key != NULL ? secret->group->key->name : NULL;
}

static const char *replica_key(const Redoubt__GroupReplica *replica) {
    return replica->guard != NULL ? replica->guard->name : replica->kms_key_id;
}

/* A change to the default key restricts nobody. `region` is NULL for the secret's own key. */
static bool is_new_key(const struct before *before, const char *region, const char *key) {
    const Redoubt__GroupReplica *replica =
        region != NULL ? grouped_replica(before->secret->group, region) : NULL;

    if (kms_key_or_default(key) == NULL) {
        return false;
    }
    if (replica != NULL && replica_key(replica) != NULL) {
        return strcmp(replica_key(replica), key) != 0;
    }
    for (size_t i = 0; i < before->links.n; i++) {
        if (texts_are_equal(before->links.items[i]->region, region)) {
            return !texts_are_equal(before->links.items[i]->kms_key_id, key);
        }
    }
    return !texts_are_equal(before->secret->kms_key_id, key) &&
           !texts_are_equal(group_key(before->secret), key);
}

static enum difference compare_record(const struct before *before, const Redoubt__Secret *after) {
    const Redoubt__Grouped *grouped = after->group;
    bool has_new_key =
        is_new_key(before, NULL, grouped != NULL ? group_key(after) : after->kms_key_id);

    for (size_t i = 0; !has_new_key && grouped != NULL && i < grouped->n_replicas; i++) {
        has_new_key =
            is_new_key(before, grouped->replicas[i]->region, replica_key(grouped->replicas[i]));
    }
    if (has_new_key) {
        return OTHER_KEY;
    }
    return texts_are_equal(before->secret->policy, after->policy) &&
                   secret_tags_are_equal(before->secret, after)
               ? SAME
               : OTHER_RULES;
}

static enum difference compare_item(const struct before *before, const void *command) {
    return compare_record(before, ((const Redoubt__InboundItem *)command)->secret);
}

static enum difference compare_import(const struct before *before, const void *command) {
    const Redoubt__Secret *after = ((const Redoubt__SecretImport *)command)->secret;

    return after != NULL ? compare_record(before, after) : SAME;
}

static enum difference compare_update(const struct before *before, const void *command) {
    const Redoubt__SecretUpdate *update = command;

    return is_new_key(before, NULL, update->kms_key_id) ||
                   is_new_key(before, update->ref->signed_region, update->signed_kms_key_id)
               ? OTHER_KEY
               : SAME;
}

static enum difference compare_links(const struct before *before, const void *command) {
    const Redoubt__LinksAdd *add = command;

    for (size_t i = 0; i < add->n_targets; i++) {
        const Redoubt__ReplicaTarget *target = add->targets[i];

        if (is_new_key(before, target->region,
                       target->guard != NULL ? target->guard->name : target->kms_key_id)) {
            return OTHER_KEY;
        }
    }
    return SAME;
}

static enum difference compare_policy(const struct before *before, const void *command) {
    return texts_are_equal(before->secret->policy, ((const Redoubt__PolicySet *)command)->policy)
               ? SAME
               : OTHER_RULES;
}

static enum difference compare_set_tags(const struct before *before, const void *command) {
    const Redoubt__TagsSet *set = command;

    for (size_t i = 0; i < set->n_tags; i++) {
        if (!secret_has_tag(before->secret, set->tags[i])) {
            return OTHER_RULES;
        }
    }
    return SAME;
}

static enum difference compare_removed_tags(const struct before *before, const void *command) {
    const Redoubt__TagsRemove *remove = command;

    for (size_t i = 0; i < remove->n_keys; i++) {
        if (secret_find_tag(before->secret, remove->keys[i]) != NULL) {
            return OTHER_RULES;
        }
    }
    return SAME;
}

/* --- reading the log --- */

typedef enum difference compare_fn(const struct before *before, const void *command);

static void note_change(struct reading *reading, const Redoubt__SecretRef *ref,
                        enum difference difference) {
    struct node *node = find_node(reading->ret, ref->account, ref->name);

    if (node == NULL && difference != SAME) {
        node = add_node(reading->ret, ref->account, ref->name);
    }
    /* A command that restores the former state moves the time too. */
    if (node != NULL) {
        node->change.last_ms = reading->date_ms;
        node->change.has_new_key = node->change.has_new_key || difference == OTHER_KEY;
    }
}

/* Commands about another secret of the same name are ignored. */
static void compare(struct reading *reading, const Redoubt__SecretRef *ref, compare_fn *each,
                    const void *command) {
    struct before before = {.secret = NULL};

    if (ref == NULL || ref->account == NULL || ref->name == NULL) {
        return;
    }
    if (view_secret(reading->view, ref->account, ref->name, &before.secret) != OK ||
        view_links(reading->view, ref->account, ref->name, &before.links) != OK) {
        reading->ret->is_incomplete = true;
    } else if (before.secret != NULL &&
               (ref->suffix == NULL || texts_are_equal(ref->suffix, before.secret->suffix))) {
        note_change(reading, ref, each(&before, command));
    }
    view_links_free(&before.links);
    redoubt__secret__free_unpacked(before.secret, NULL);
}

static void read_items(struct reading *reading, const Redoubt__GroupReceive *receive) {
    for (size_t i = 0; i < receive->n_items; i++) {
        const Redoubt__InboundItem *item = receive->items[i];
        const Redoubt__SecretRef ref = {
            .account = item->account, .name = item->name, .suffix = item->suffix};

        if (item->secret != NULL) {
            compare(reading, &ref, compare_item, item);
        }
    }
}

static void read_command(void *arg, uint16_t type, const ProtobufCMessage *command,
                         int64_t date_ms) {
    struct reading *reading = arg;

    reading->date_ms = date_ms;
    if (type == COMMAND_GROUP_RECEIVE) {
        read_items(reading, (const Redoubt__GroupReceive *)command);
    } else if (type == COMMAND_SECRET_IMPORT) {
        compare(reading, ((const Redoubt__SecretImport *)command)->ref, compare_import, command);
    } else if (type == COMMAND_SECRET_UPDATE) {
        compare(reading, ((const Redoubt__SecretUpdate *)command)->ref, compare_update, command);
    } else if (type == COMMAND_LINKS_ADD) {
        compare(reading, ((const Redoubt__LinksAdd *)command)->ref, compare_links, command);
    } else if (type == COMMAND_POLICY_SET) {
        compare(reading, ((const Redoubt__PolicySet *)command)->ref, compare_policy, command);
    } else if (type == COMMAND_TAGS_SET) {
        compare(reading, ((const Redoubt__TagsSet *)command)->ref, compare_set_tags, command);
    } else {
        compare(reading, ((const Redoubt__TagsRemove *)command)->ref, compare_removed_tags,
                command);
    }
}

static bool is_of_interest(uint16_t type) {
    return type == COMMAND_GROUP_RECEIVE || type == COMMAND_SECRET_IMPORT ||
           type == COMMAND_SECRET_UPDATE || type == COMMAND_LINKS_ADD ||
           type == COMMAND_POLICY_SET || type == COMMAND_TAGS_SET || type == COMMAND_TAGS_REMOVE;
}

void later_guards_read(const struct since_options *options, struct later_guards *ret) {
    struct reading reading = {.ret = ret, .view = view_new(options->engine)};
    const struct since_reader reader = {
        .wants = is_of_interest, .each = read_command, .arg = &reading};
    struct err ignored;

    if (reading.view == NULL || since_each_command(options, &reader, &ignored) != OK) {
        ret->is_incomplete = true;
    }
    view_free(reading.view);
}

const struct later_change *later_guards_find(const struct later_guards *guards, const char *account,
                                             const char *name) {
    const struct node *node = find_node(guards, account, name);

    return node != NULL ? &node->change : NULL;
}

static void free_node(void *name) {
    free(node_of(name));
}

void later_guards_fini(struct later_guards *guards) {
    tdestroy(guards->tree, free_node);
    *guards = (struct later_guards){.n = 0};
}
