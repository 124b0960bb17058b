#include "api/admin/groups/group_matches.h"

#include "storage/groups/group_keys.h"

#include <stdio.h>
#include <string.h>

enum { SCAN_MS = 2000, MATCHES_MAX = 64 }; /* both limits hold for each member */

#define IN(X) IN_GROUP(X, F_REQ)
OP_IN(IN)
#define OUT(X) OUT_MEMBER(X, STR, matches) OUT_MEMBER(X, BOOL, is_partial)
OP_OUT(OUT)

static void add_text(struct task *task, const char *text) {
    struct group_matches *matches = task->work;
    const char *joined = arena_printf(task->arena, "%s%s%s", matches->text,
                                      matches->text[0] != '\0' && text[0] != '\0' ? " " : "", text);

    matches->text = joined != NULL ? joined : matches->text;
}

static bool is_listed(const char *list, const char *match) {
    const size_t len = strlen(match);

    for (const char *at = strstr(list, match); at != NULL; at = strstr(at + 1, match)) {
        if ((at == list || at[-1] == ' ') && (at[len] == '\0' || at[len] == ' ')) {
            return true;
        }
    }
    return false;
}

static bool see_secret(void *arg, const Redoubt__Secret *secret) {
    struct task *task = arg;
    struct group_matches *matches = task->work;
    const char *here = task->service->region;
    char match[2 * (LIMIT_REGION_NAME + LIMIT_KMS_KEY_ID + 2)];

    if (group_key_is_unconfirmed(matches->config, secret, here)) {
        (void)snprintf(match, sizeof(match), "%s=%s,%s=%s", secret->group->key->region,
                       group_key_short(secret->group->key->name), here, secret->kms_key_id);
        if (!is_listed(matches->text, match)) {
            add_text(task, match);
            matches->n_found++;
        }
    }
    (void)snprintf(matches->after, sizeof(matches->after), "%s", secret->name);
    return ++matches->scanned < LIMIT_LIST_SCAN && matches->n_found < MATCHES_MAX;
}

static enum errc scan_secrets(struct task *task) {
    struct group_matches *matches = task->work;
    char after[LIMIT_NAME + 1];

    memcpy(after, matches->after, sizeof(after));
    matches->scanned = 0;
    const enum errc code = view_each_prefixed(task->view, matches->config->account,
                                              matches->config->prefix, after, see_secret, task);
    const bool has_more = matches->scanned == LIMIT_LIST_SCAN;

    if (code != OK || task->arena->failed) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    if (matches->n_found == MATCHES_MAX ||
        (has_more && world_mono_ms(task->service->world) >= matches->until_ms)) {
        matches->is_partial = true;
    } else if (has_more) {
        return task_pause(task, 0, scan_secrets);
    }
    return matches->then(task);
}

static enum errc scan_here(struct task *task, const Redoubt__Group *group) {
    struct group_matches *matches = task->work;

    if (group == NULL) {
        return matches->then(task);
    }
    matches->config = group->config;
    matches->until_ms = world_mono_ms(task->service->world) + SCAN_MS;
    return scan_secrets(task);
}

/* --- One member --- */

static enum errc reply_scanned(struct task *task) {
    const struct group_matches *matches = task->work;

    *(struct out *)task->out = (struct out){matches->text, op_bool(matches->is_partial)};
    return OK;
}

static enum errc list_key_matches(struct task *task) {
    struct group_matches *matches = task_work_new(task, sizeof(*matches), NULL);
    Redoubt__Groups *groups = NULL;
    const enum errc code = group_read_all(task, &groups);

    if (code != OK || matches == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    matches->text = "";
    matches->then = reply_scanned;
    return scan_here(task, groups_find_name(groups, ((const struct in *)task->in)->group));
}

const struct op op_admin_list_key_matches = {
    ADMIN_OP(READ, "ListKeyMatches", "POST /v1/groups/matches", VIA_PEER),
    .summary = "List the KMS keys that this member of a failover group uses without a mapping",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.run = list_key_matches,
};

/* --- All members --- */

static enum errc members_answered(struct task *task) {
    struct group_matches *matches = task->work;
    const struct group_survey *survey = &matches->survey;

    for (size_t i = 0; i < survey->n_calls; i++) {
        struct out out = {.matches = NULL};

        if (group_call_read(task, survey->calls[i], &out_shape, &out) && out.matches != NULL) {
            add_text(task, out.matches);
        }
        matches->is_partial = matches->is_partial || out.matches == NULL || out.is_partial.value;
    }
    return scan_here(task, group_survey_state(survey, task->service->region)->group);
}

enum errc group_matches_run(struct task *task, task_fn *then) {
    struct group_matches *matches = task->work;
    struct group_survey *survey = &matches->survey;
    const Redoubt__GroupConfig *config = survey->newest->config;

    matches->text = "";
    matches->then = then;
    survey->n_calls = 0;
    for (size_t i = 0; i < config->n_members; i++) {
        const struct task_call spec = {.region = config->members[i]->region,
                                       .op = &op_admin_list_key_matches,
                                       .in = &(struct in){.group = survey->name},
                                       .timeout_ms = SCAN_MS + LIMIT_PEER_CONNECT_MS};

        if (!group_survey_state(survey, spec.region)->answers) {
            matches->is_partial = true;
        } else if (strcmp(spec.region, task->service->region) != 0) {
            survey->calls[survey->n_calls++] = task_call_new(task, &spec);
        }
    }
    return task_call_all(task, survey->calls, survey->n_calls, members_answered);
}
