#include "api/admin/endpoint_guard.h"

#include "api/admin/admin.h"
#include "api/iam/iam_directory.h"
#include "api/machine_lag.h"
#include "crypto/tls/tls_hosts.h"
#include "model/levels.h"

#include <inttypes.h>
#include <unistd.h>

/* --- CheckNodeCertificates --- */

/* `urls` are the URLs that `scope` gains. `authorities` is absent if the list stays. */
#define IN(X)                                                                                      \
    IN_TEXT(X, scope, F_REQ, LIMIT_REGION_NAME)                                                    \
    IN_TEXT(X, urls, F_NONE, PUBLIC_URLS) IN_TEXT(X, authorities, F_UNTOLD, AUTHORITIES_TEXT)
#define OUT(X) OUT_MEMBER(X, STR, objections) OUT_MEMBER(X, STR, missing)
OP_IN(IN)
OP_OUT(OUT)

static bool follows_scope(struct task *task, const char *scope) {
    AUTO(shared_settings_fini) struct shared_settings settings = {.of_all = NULL};
    struct view *view = view_new(task->service->engine);
    const bool has_own = view != NULL &&
                         shared_settings_read(view, task->service->region, &settings) == OK &&
                         settings_entry_find(settings.of_region, SETTING_PUBLIC_URL) != NULL;

    view_free(view);
    return strcmp(scope, has_own ? task->service->region : SETTINGS_OF_ALL) == 0 ||
           strcmp(scope, task->service->region) == 0;
}

/* Returns the reason why clients would refuse this node's certificate after the change, or "" if
 * they would accept it. Returns NULL if memory runs out. A node whose certificate is unfit already
 * does not object, because the change may be part of its cure. */
static const char *find_objection(struct task *task, const struct in *in) {
    const struct public_endpoint *endpoint = admin_public_endpoint(task);
    const char *urls = follows_scope(task, in->scope) ? in->urls : "";
    char id[AUTHORITY_ID + 1], host[65] = "";
    struct public_report report;
    struct err why;

    endpoint_board_read_report(task->service->endpoint, &report);
    if (endpoint == NULL || !report.has_tls || report.is_behind_proxy ||
        report.refusal[0] != '\0' || (urls[0] == '\0' && in->authorities[0] == '\0')) {
        return endpoint != NULL ? "" : NULL;
    }
    const char *authorities = in->authorities[0] != '\0'         ? in->authorities
                              : endpoint->authorities[0] != '\0' ? endpoint->authorities
                                                                 : endpoint->own_authorities;

    if (public_chain_check(endpoint->chain, authorities, endpoint->gets_names ? "" : urls, id,
                           &why) == OK) {
        return "";
    }
    (void)gethostname(host, sizeof(host) - 1);
    return arena_printf(task->arena, " node %016" PRIx64 " (%s) of %s because %.300s",
                        task_status(task)->id, host, task->service->region, why.message);
}

static enum errc collect(struct task *task) {
    const char *own = find_objection(task, task->in);
    struct out *out = task->out;

    return own != NULL ? node_survey_join(task, task->work, "objections", own, &out->objections,
                                          &out->missing)
                       : ERR_NO_MEMORY;
}

static enum errc check_nodes(struct task *task) {
    struct node_survey *survey = task_work_new(task, sizeof(*survey), NULL);

    return survey != NULL ? node_survey_ask(task, survey, task->via,
                                            &op_admin_check_node_certificates, task->in, collect)
                          : ERR_NO_MEMORY;
}

const struct op op_admin_check_node_certificates = {
    ADMIN_OP(READ, "CheckNodeCertificates", "POST /v1/endpoints/check", FOR_PEERS),
    .summary = "Name the region's nodes whose certificates would not fit other public URLs or "
               "authorities",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = check_nodes,
};

/* --- the names and authorities that a change drops --- */

struct drop {
    const Redoubt__DirectoryEntry *next;
    char urls[PUBLIC_URLS]; /* the scope replaces these URLs by others */
    char hosts[TLS_HOSTS_MAX + 1];
    char kept_hosts[TLS_HOSTS_MAX + 1]; /* the hosts of all scopes after the change */
    char authorities[AUTHORITIES_TEXT]; /* the list after the change */
    char ids[AUTHORITY_IDS], stored_ids[PUBLIC_STORED_IDS];
    bool drops_authority;
    char gained_urls[PUBLIC_URLS];
};

static void add_hosts(const Redoubt__DirectoryEntry *entry, char hosts[TLS_HOSTS_MAX + 1]) {
    public_hosts_add(settings_entry_find(entry, SETTING_PUBLIC_URL),
                     settings_entry_find(entry, SETTING_TLS_NAMES), hosts);
}

static bool keep_hosts(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct drop *drop = arg;

    if (strcmp(entry->settings->scope, drop->next->settings->scope) != 0) {
        add_hosts(entry, drop->kept_hosts);
    }
    return true;
}

/* Appends the URLs of `list` that `other` lacks. */
static void subtract_urls(const char *list, const char *other, char out[PUBLIC_URLS]) {
    struct public_url url;

    while (public_urls_next(&list, &url)) {
        if (!public_urls_have(other, url.text)) {
            (void)tls_hosts_append(out, PUBLIC_URLS, url.text, strlen(url.text));
        }
    }
}

static enum errc find_names(struct task *task, const struct endpoint_guard *guard,
                            struct drop *drop) {
    const char *before = settings_entry_find(guard->former, SETTING_PUBLIC_URL);
    const char *after = settings_entry_find(guard->next, SETTING_PUBLIC_URL);
    char hosts[TLS_HOSTS_MAX + 1] = "";
    const char *rest = hosts, *host;
    struct directory_name prefix;
    size_t len;

    CHECK(directory_prefix(&prefix, DIRECTORY_SETTINGS, ""));
    const enum errc code = view_each_directory_entry(task->view, prefix.text, "", keep_hosts, drop);

    add_hosts(guard->next, drop->kept_hosts);
    add_hosts(guard->former, hosts);
    while (tls_hosts_next(&rest, &host, &len)) {
        if (!tls_hosts_have(drop->kept_hosts, host, len)) {
            (void)tls_hosts_append(drop->hosts, sizeof(drop->hosts), host, len);
        }
    }
    if (after != NULL && after[0] != '\0') {
        subtract_urls(before, after, drop->urls);
    }
    subtract_urls(after, before, drop->gained_urls);
    return code;
}

/* Leaves drop->authorities empty if the change does not concern them. */
static enum errc find_authorities(struct task *task, const struct endpoint_guard *guard,
                                  struct drop *drop) {
    const struct public_endpoint *endpoint = admin_public_endpoint(task);
    char before[AUTHORITY_IDS], stored_before[PUBLIC_STORED_IDS];

    if (endpoint == NULL) {
        return ERR_NO_MEMORY;
    }
    (void)authorities_of_settings(guard->former, endpoint->own_authorities, drop->authorities,
                                  stored_before);
    tls_authorities_ids(drop->authorities, before);
    if (!authorities_of_settings(guard->next, endpoint->own_authorities, drop->authorities,
                                 drop->stored_ids)) {
        return err_set(task->err, ERR_LIMIT_EXCEEDED,
                       "The authorities would exceed 15 entries or %d KiB. Remove one that no node "
                       "uses.",
                       AUTHORITIES_TEXT / 1024);
    }
    tls_authorities_ids(drop->authorities, drop->ids);
    drop->drops_authority = !tls_hosts_cover(drop->ids, before);
    if (strcmp(stored_before, drop->stored_ids) == 0) {
        drop->authorities[0] = '\0';
    }
    return OK;
}

/* --- the machines --- */

/* A machine that has never reported may need any name. */
static bool needs_name(const void *arg, const Redoubt__Machine *machine) {
    const struct drop *drop = arg;
    const char *rest = machine->endpoints;
    struct public_url url;

    while (public_urls_next(&rest, &url)) {
        if (tls_hosts_have(drop->hosts, url.host, strlen(url.host)) ||
            tls_hosts_have(drop->urls, url.text, strlen(url.text))) {
            return true;
        }
    }
    return machine->endpoints == NULL;
}

static bool needs_authority(const void *arg, const Redoubt__Machine *machine) {
    return !machine_trusts(machine, ((const struct drop *)arg)->ids);
}

/* Machines move from a former URL only while it is listed, so the cure lists both. */
static enum errc refuse_name(struct task *task, const struct endpoint_guard *guard,
                             const struct drop *drop, const char *machines) {
    const char *scope = guard->next->settings->scope;
    const char *after = settings_entry_find(guard->next, SETTING_PUBLIC_URL);
    const bool is_all = strcmp(scope, SETTINGS_OF_ALL) == 0;
    struct public_url current;

    (void)err_set(task->err, ERR_INVALID_REQUEST,
                  "%.400s may still be needed by %s. A machine leaves a URL that follows the "
                  "current one in " SETTING_PUBLIC_URL ", and `redoubt machine list` then shows it "
                  "as current. To lock such machines out, use `redoubt config` with "
                  "--" HOW_ACCEPT_LOCKOUT ".",
                  drop->urls[0] != '\0' ? drop->urls : drop->hosts, machines);
    return drop->urls[0] != '\0' && drop->gained_urls[0] != '\0' &&
                   public_urls_next(&after, &current)
               ? err_advise(task->err, ADVICE_URL_IN_USE, task->service->region,
                            "config set " SETTING_PUBLIC_URL "=%s,%s%s%s", current.text, drop->urls,
                            is_all ? "" : " --region ", is_all ? "" : scope)
               : task->err->code;
}

static enum errc check_machines(struct task *task, const struct endpoint_guard *guard,
                                const struct drop *drop) {
    const int64_t now_ms = task->context->now_ms;
    struct machine_tally tally = {.n = 0};
    char machines[MACHINE_TALLY_TEXT];
    enum errc code = OK;

    if (drop->urls[0] != '\0' || drop->hosts[0] != '\0') {
        code = machines_count(task->view, now_ms, needs_name, drop, &tally);
    }
    if (code == OK && tally.n > 0) {
        return refuse_name(task, guard, drop, machine_tally_text(&tally, machines));
    }
    if (code == OK && drop->drops_authority) {
        code = machines_count(task->view, now_ms, needs_authority, drop, &tally);
    }
    return code == OK && tally.n > 0
               ? err_set(task->err, ERR_INVALID_REQUEST,
                         "The authority may still be needed by %s, which may not trust all the "
                         "others yet. Wait until `redoubt machine list` shows each machine as "
                         "current. To lock such machines out, add --" HOW_ACCEPT_LOCKOUT ".",
                         machine_tally_text(&tally, machines))
               : code;
}

enum errc endpoint_guard_begin(struct task *task, struct endpoint_guard *guard) {
    struct drop *drop = arena_alloc(task->arena, sizeof(*drop));

    guard->own_objection = "";
    if (drop == NULL) {
        return ERR_NO_MEMORY;
    }
    drop->next = guard->next;
    enum errc code = find_names(task, guard, drop);

    code = code == OK ? find_authorities(task, guard, drop) : code;
    /* If neither setting remains, nodes no longer evaluate their certificates. */
    const bool concerns_nodes = drop->gained_urls[0] != '\0' ||
                                (drop->authorities[0] != '\0' &&
                                 (drop->stored_ids[0] != '\0' || drop->kept_hosts[0] != '\0'));
    const struct in in = {.scope = guard->next->settings->scope,
                          .urls = drop->gained_urls,
                          .authorities = drop->authorities};

    if (code == OK && concerns_nodes) {
        code = iam_require_level(task->context, LEVEL_OF_PUBLIC_ENDPOINT);
    }
    code = code == OK && !guard->accepts_lockout ? check_machines(task, guard, drop) : code;
    if (code != OK || !concerns_nodes) {
        return code == OK ? guard->then(task) : code;
    }
    guard->own_objection = find_objection(task, &in);
    return guard->own_objection != NULL
               ? node_survey_ask(task, &guard->survey, 0, &op_admin_check_node_certificates, &in,
                                 guard->then)
               : ERR_NO_MEMORY;
}

enum errc endpoint_guard_finish(struct task *task, const struct endpoint_guard *guard,
                                const char **ret_unchecked) {
    const char *objections = "", *missing = "";
    const enum errc code = node_survey_join(task, &guard->survey, "objections",
                                            guard->own_objection, &objections, &missing);

    *ret_unchecked = code == OK && missing[0] != '\0' ? missing : NULL;
    return code == OK && objections[0] != '\0'
               ? err_set(task->err, ERR_INVALID_REQUEST,
                         "After this change, clients would refuse the certificate of%.1200s. First "
                         "give each such node a fitting certificate with `redoubt certificate "
                         "install`, or add its authority with `redoubt authority add`.",
                         objections)
               : code;
}
