/* Reports settings that a node could not apply, and nodes of a region that differ. */
#include "api/status/overview_judge.h"
#include "crypto/tls/tls_hosts.h"

#include <string.h>

/* Counts the region's other nodes that have reported, and those among them whose list has the word.
 * `offset` is the place of the list in struct settings_report. */
static void count_others(const struct judge *judge, size_t offset, const char *word, size_t len,
                         size_t *ret_all, size_t *ret_having) {
    *ret_all = *ret_having = 0;
    for (size_t i = 0; i < judge->region->n_nodes; i++) {
        const struct overview_node *other = &judge->region->nodes[i];

        if (other->id != judge->node && other->checks.settings.is_there) {
            ++*ret_all;
            *ret_having +=
                tls_hosts_have((const char *)&other->checks.settings + offset, word, len);
        }
    }
}

static void append_word(char list[OVERVIEW_SENTENCE], const char *word, size_t len) {
    if (!tls_hosts_have(list, word, len)) {
        judge_append(list, "%s%.*s", list[0] != '\0' ? ", " : "", (int)len, word);
    }
}

/* Lists the settings for which at most half of the region's nodes have this node's value. */
static void list_differences(const struct judge *judge, const struct settings_report *own,
                             char out[OVERVIEW_SENTENCE]) {
    for (size_t i = 0; i < judge->region->n_nodes; i++) {
        const char *rest = judge->region->nodes[i].checks.settings.digests, *word;
        size_t len, all, having;

        while (tls_hosts_next(&rest, &word, &len)) {
            count_others(judge, offsetof(struct settings_report, digests), word, len, &all,
                         &having);
            const size_t agreeing =
                1 + (tls_hosts_have(own->digests, word, len) ? having : all - having);

            if (2 * agreeing <= all + 1) {
                append_word(out, word, strcspn(word, "="));
            }
        }
    }
}

/* A name that all other nodes have is a shared one, such as a balancer's. With a single other node,
 * it could be that node's own name. */
static void list_missing_hosts(const struct judge *judge, const struct settings_report *own,
                               char out[OVERVIEW_SENTENCE]) {
    for (size_t i = 0; own->hosts[0] != '\0' && i < judge->region->n_nodes; i++) {
        const char *rest = judge->region->nodes[i].checks.settings.hosts, *host;
        size_t len, all, having;

        while (tls_hosts_next(&rest, &host, &len)) {
            count_others(judge, offsetof(struct settings_report, hosts), host, len, &all, &having);
            if (all >= 2 && having == all && !tls_hosts_have(own->hosts, host, len)) {
                append_word(out, host, len);
            }
        }
    }
}

void judge_settings(struct judge *judge, const struct settings_report *own) {
    char names[OVERVIEW_SENTENCE] = "", hosts[OVERVIEW_SENTENCE] = "";

    if (!own->is_there) {
        return;
    }
    if (own->refused[0] != '\0') {
        REPORT(judge, PROBLEM_SETTING_REFUSED,
               "The node cannot apply the new value of %s, and uses the former one.", own->refused);
        ADVISE(judge, REMOVE_CAUSE,
               "Correct the value, or what it names. The log event server.setting_refused gives "
               "the reason.");
        return;
    }
    list_differences(judge, own, names);
    if (own->overridden[0] != '\0') {
        REPORT(judge, PROBLEM_SETTINGS_OVERRIDDEN,
               "The node's file overrides the stored value of %s.", own->overridden);
        LOOK(judge, ON_NODE, "To see the sources", "config show");
        ADVISE(judge, EDIT_SETTINGS, "To use the stored value, remove the line.");
        ADVISE(judge, RELOAD, "Reload the server.");
    } else if (names[0] != '\0') {
        REPORT(judge, PROBLEM_SETTINGS_DIFFER, "The node differs from others of its region in %s.",
               names);
        LOOK(judge, ON_NODE, "To see its values", "config show");
        ADVISE(judge, EDIT_SETTINGS,
               "Move the value from the nodes' files to `redoubt config set`.");
        ADVISE(judge, RELOAD, "Reload each server whose file you have changed.");
    }
    list_missing_hosts(judge, own, hosts);
    if (hosts[0] != '\0') {
        REPORT(judge, PROBLEM_NAMES_DIFFER,
               "The certificate of the node's API lacks a name that the other nodes have: %s.",
               hosts);
        RUN(judge, HERE, "To give all nodes the name", "config set api.tls_names=NAME");
    }
}
