#include "replication/identities/directory_takeover.h"

#include "base/log.h"
#include "model/json_text.h"
#include "replication/identities/directory_news.h"
#include "replication/witness.h"
#include "storage/groups/group_quorum.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    QUIET_MS = 2 * LIMIT_DIRECTORY_ASK_MS, /* after this silence the witnesses are asked */
    WITNESS_MS = 3000,                     /* the timeout of a call to a witness */
    /* A report or a testimony counts for so long. */
    FRESH_MS = LIMIT_DIRECTORY_AWAY_MS + LIMIT_DIRECTORY_ASK_MS,
    RECENT_MS = 60 * 1000, /* an older failover does not shorten the wait */
    /* A primary waits so much longer for each primary whose name sorts first. It then hears of that
     * primary's move before it makes a second one. */
    STAGGER_MS = 4 * LIMIT_DIRECTORY_ASK_MS,
    BODY_MAX = 512,
};

/* The observations of another region. Times are monotonic, and 0 means never. */
struct contact {
    struct directory_takeover *takeover;
    char name[LIMIT_REGION_NAME + 1];
    uint64_t heard_ms;
    bool has_site;
    struct directory_site site; /* points to the names in this struct */
    char home[LIMIT_REGION_NAME + 1];
    char move_home[LIMIT_REGION_NAME + 1];
    char move_source[LIMIT_REGION_NAME + 1];

    struct peer_call *call; /* not NULL while the peer client has a call to this witness */
    uint64_t asked_ms;
    uint64_t missed_ms; /* `asked_ms` of the last call to which it answered "silent" */
};

struct directory_takeover {
    const struct directory_follower_options *options;
    struct contact contacts[LIMIT_PEERS];
    char suspect[LIMIT_REGION_NAME + 1]; /* the silent region that the identities need, or "" */
    uint64_t suspected_ms;               /* earlier testimony is about another suspect */
    uint64_t agreed_ms; /* since when a majority misses the suspect; 0 if it does not */

    /* These members describe the last move. */
    char group[LIMIT_GROUP_NAME + 1];
    char lost[LIMIT_REGION_NAME + 1];
    char source[LIMIT_REGION_NAME + 1];
    uint64_t epoch;
};

static uint64_t now_ms(const struct directory_takeover *takeover) {
    return world_mono_ms(takeover->options->world);
}

static bool is_within(const struct directory_takeover *takeover, uint64_t time_ms, uint64_t ms) {
    return time_ms != 0 && now_ms(takeover) - time_ms <= ms;
}

static bool is_own(const struct directory_takeover *takeover, const char *region) {
    return strcmp(region, takeover->options->region) == 0;
}

static const char *copy_name(char out[LIMIT_REGION_NAME + 1], const char *name) {
    (void)snprintf(out, LIMIT_REGION_NAME + 1, "%.*s", LIMIT_REGION_NAME, name);
    return out;
}

static struct contact *find_contact(struct directory_takeover *takeover, const char *region) {
    for (size_t i = 0; i < ARRAY_LEN(takeover->contacts); i++) {
        if (strcmp(takeover->contacts[i].name, region) == 0) {
            return &takeover->contacts[i];
        }
    }
    return NULL;
}

/* Reuses the slot of the region that has been silent for the longest time. */
static struct contact *add_contact(struct directory_takeover *takeover, const char *region) {
    struct contact *oldest = NULL;

    for (size_t i = 0; i < ARRAY_LEN(takeover->contacts); i++) {
        struct contact *contact = &takeover->contacts[i];

        if (contact->call == NULL && (oldest == NULL || contact->heard_ms < oldest->heard_ms)) {
            oldest = contact;
        }
    }
    if (oldest != NULL) {
        *oldest = (struct contact){.takeover = takeover};
        (void)copy_name(oldest->name, region);
    }
    return oldest;
}

void directory_takeover_reset(struct directory_takeover *takeover) {
    takeover->suspect[0] = '\0';
    takeover->agreed_ms = 0;
}

void directory_takeover_note(struct directory_takeover *takeover, const char *region,
                             const Redoubt__DirectoryPage *page) {
    struct contact *contact = find_contact(takeover, region);

    if (strcmp(region, takeover->suspect) == 0) {
        directory_takeover_reset(takeover);
    }
    contact = contact != NULL ? contact : add_contact(takeover, region);
    if (contact == NULL) {
        return;
    }
    contact->heard_ms = now_ms(takeover);
    contact->has_site = page != NULL;
    if (page == NULL) {
        return;
    }
    struct directory_site *site = &contact->site;

    *site = directory_site_of_page(page);
    site->name = contact->name;
    site->home = copy_name(contact->home, site->home);
    if (site->move.home != NULL) {
        site->move =
            directory_move_of(copy_name(contact->move_home, site->move.home), site->move.epoch,
                              copy_name(contact->move_source, site->move.source));
    }
}

/* --- The witnesses --- */

static void witness_answered(struct peer_call *call) {
    struct contact *contact = call->arg;
    AUTO(json_text_release) json_t *reply = NULL;
    const bool is_read =
        call->code == OK && call->status == 200 &&
        json_text_parse(call->response.data, call->response.len, &reply, NULL) == OK;
    const char *state = is_read ? json_string_value(json_object_get(reply, "state")) : NULL;

    if (state != NULL && strcmp(state, WITNESS_SILENT) == 0) {
        contact->missed_ms = contact->asked_ms;
    } else if (state != NULL &&
               (strcmp(state, WITNESS_ALIVE) == 0 || strcmp(state, WITNESS_UNSURE) == 0)) {
        /* The suspect works for this witness, whether or not the witness is a member. */
        directory_takeover_reset(contact->takeover);
    }
    contact->call = NULL;
    peer_call_free(call);
}

static void ask_witness(struct contact *contact) {
    const struct directory_takeover *takeover = contact->takeover;
    struct peer_call *call = contact->call = peer_call_new();

    if (call == NULL) {
        return;
    }
    /* The suspect is a member of a group, so its name is valid and needs no escaping. */
    buf_init(&call->body, BODY_MAX);
    buf_printf(&call->body, "{\"region\":\"%s\",\"how\":\"" WITNESS_QUICK "\"}", takeover->suspect);
    call->region = contact->name;
    call->path = WITNESS_PATH;
    call->content_type = "application/json";
    call->timeout_ms = WITNESS_MS;
    call->done_cb = witness_answered;
    call->arg = contact;
    contact->asked_ms = now_ms(takeover);
    if (call->body.failed || peer_client_call(takeover->options->client, call) != OK) {
        contact->call = NULL;
        peer_call_free(call);
    }
}

static bool has_fresh_site(const struct directory_takeover *takeover,
                           const struct contact *contact) {
    const struct directory_follower_options *options = takeover->options;

    return contact->has_site && is_within(takeover, contact->heard_ms, FRESH_MS) &&
           directory_is_shared_with(options->regions, options->region, contact->name);
}

static void ask_witnesses(struct directory_takeover *takeover) {
    for (size_t i = 0; i < ARRAY_LEN(takeover->contacts); i++) {
        struct contact *contact = &takeover->contacts[i];

        if (contact->call == NULL && has_fresh_site(takeover, contact) &&
            strcmp(contact->name, takeover->suspect) != 0) {
            ask_witness(contact);
        }
    }
}

/* --- The groups --- */

static bool may_decide(const Redoubt__Group *group, const char *region, const char *suspect) {
    return group->config->is_automatic && !group->is_leaving && group_is_led_by(group, region) &&
           group_find_member(group->config, suspect) != NULL;
}

static bool majority_misses_suspect(struct directory_takeover *takeover,
                                    const Redoubt__GroupConfig *config) {
    size_t votes = 1;

    for (size_t i = 0; i < config->n_members; i++) {
        const Redoubt__GroupMember *member = config->members[i];
        const struct contact *contact = find_contact(takeover, member->region);

        if (!member->is_joining && contact != NULL &&
            contact->missed_ms >= takeover->suspected_ms &&
            is_within(takeover, contact->missed_ms, FRESH_MS)) {
            votes++;
        }
    }
    return votes >= group_majority(config);
}

static bool has_just_deposed_suspect(const struct directory_takeover *takeover,
                                     const struct view *view, const Redoubt__Group *group) {
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;

    return view_group_log(view, group->id, &log) == OK && log != NULL &&
           log->cause == REDOUBT__GROUP_CAUSE__GROUP_CAUSE_AUTOMATIC && log->deposed != NULL &&
           strcmp(log->deposed, takeover->suspect) == 0 &&
           !group_has_waited(group->epoch->began_ms, world_wall_ms(takeover->options->world),
                             RECENT_MS);
}

/* Counts the other primaries that may take the home over, and whose names sort before this one. */
static unsigned count_earlier_primaries(const struct directory_takeover *takeover,
                                        const Redoubt__Groups *groups) {
    unsigned n = 0;

    for (size_t i = 0; i < ARRAY_LEN(takeover->contacts); i++) {
        const struct contact *contact = &takeover->contacts[i];
        const bool is_earlier = has_fresh_site(takeover, contact) &&
                                strcmp(contact->name, takeover->options->region) < 0;
        bool decides = false;

        for (size_t k = 0; is_earlier && k < groups->n_items; k++) {
            decides = decides || may_decide(groups->items[k], contact->name, takeover->suspect);
        }
        n += decides ? 1 : 0;
    }
    return n;
}

/* Returns a group whose majority has missed the suspect for long enough, or NULL. */
static const Redoubt__Group *find_due_group(struct directory_takeover *takeover,
                                            const struct view *view,
                                            const Redoubt__Groups *groups) {
    const uint64_t stagger_ms = (uint64_t)count_earlier_primaries(takeover, groups) * STAGGER_MS;
    bool agrees = false;

    for (size_t i = 0; i < groups->n_items; i++) {
        const Redoubt__Group *group = groups->items[i];

        if (!may_decide(group, takeover->options->region, takeover->suspect) ||
            !majority_misses_suspect(takeover, group->config)) {
            continue;
        }
        const uint64_t wait_ms = has_just_deposed_suspect(takeover, view, group)
                                     ? TAKEOVER_DEPOSED_MS
                                     : TAKEOVER_MISSED_MS;
        agrees = true;
        takeover->agreed_ms = takeover->agreed_ms != 0 ? takeover->agreed_ms : now_ms(takeover);
        if (now_ms(takeover) - takeover->agreed_ms >= wait_ms + stagger_ms) {
            return group;
        }
    }
    takeover->agreed_ms = agrees ? takeover->agreed_ms : 0;
    return NULL;
}

/* --- The decision --- */

static bool is_quiet(struct directory_takeover *takeover, const char *region) {
    const struct contact *contact = find_contact(takeover, region);

    return !is_own(takeover, region) &&
           (contact == NULL || !is_within(takeover, contact->heard_ms, QUIET_MS));
}

/* Returns a silent region without which the identities cannot change, or NULL. */
static const char *find_suspect(struct directory_takeover *takeover,
                                const struct directory_survey *survey) {
    const char *home = survey->is_unfinished ? survey->last->home : survey->top->home;

    if (is_quiet(takeover, home)) {
        return home;
    }
    return survey->is_unfinished && is_quiet(takeover, survey->last->source) ? survey->last->source
                                                                             : NULL;
}

static bool leads_group_with(const struct directory_takeover *takeover,
                             const Redoubt__Groups *groups, const char *suspect) {
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        if (may_decide(groups->items[i], takeover->options->region, suspect)) {
            return true;
        }
    }
    return false;
}

bool directory_takeover_poll(struct directory_takeover *takeover, const struct view *view,
                             const Redoubt__Directory *head, Redoubt__DirectoryMove *ret) {
    const struct directory_follower_options *options = takeover->options;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct directory_site sites[LIMIT_PEERS + 1];
    size_t n = 0;

    sites[n++] = directory_site_of_head(head, options->region, options->home, LEVEL_OF_MAJORITIES);
    for (size_t i = 0; i < ARRAY_LEN(takeover->contacts); i++) {
        if (has_fresh_site(takeover, &takeover->contacts[i])) {
            sites[n++] = takeover->contacts[i].site;
        }
    }
    const struct directory_survey survey = directory_survey_of(sites, n);
    const char *suspect = find_suspect(takeover, &survey);

    /* This region does not query a home that it has isolated, so it cannot judge that home. */
    if (suspect == NULL || !directory_is_shared_with(options->regions, options->region, suspect) ||
        view_groups(view, &groups) != OK || !leads_group_with(takeover, groups, suspect)) {
        directory_takeover_reset(takeover);
        return false;
    }
    if (strcmp(suspect, takeover->suspect) != 0) {
        (void)copy_name(takeover->suspect, suspect);
        takeover->suspected_ms = now_ms(takeover);
        takeover->agreed_ms = 0;
    }
    const Redoubt__Group *group = find_due_group(takeover, view, groups);

    if (group == NULL || !region_auditor_is_working(&options->auditor) ||
        directory_survey_find_rival(&survey) != NULL ||
        !directory_survey_force(&survey, &sites[0], ret)) {
        ask_witnesses(takeover);
        return false;
    }
    (void)snprintf(takeover->group, sizeof(takeover->group), "%s", group->config->name);
    (void)copy_name(takeover->lost, suspect);
    (void)copy_name(takeover->source, ret->source);
    takeover->epoch = ret->epoch;
    return true;
}

void directory_takeover_report(const struct directory_takeover *takeover) {
    const struct directory_follower_options *options = takeover->options;
    char epoch[sizeof("18446744073709551615")];
    const struct region_event_detail details[] = {{"group", takeover->group},
                                                  {"formerHome", takeover->lost},
                                                  {"home", options->region},
                                                  {"source", takeover->source},
                                                  {"epoch", epoch}};
    const struct region_event event = {.name = "IdentityHomeMoved",
                                       .time_ms = world_wall_ms(options->world),
                                       .details = details,
                                       .n_details = ARRAY_LEN(details)};

    LOG_WARN("directory.automatic_move", F_STR("from", takeover->lost),
             F_STR("to", options->region), F_STR("source", takeover->source),
             F_U64("epoch", takeover->epoch), F_STR("group", takeover->group),
             F_STR("detail", "a majority of the group's members cannot reach the home of the "
                             "identities, so the group's primary takes the home over. Changes of "
                             "identities that the source had not copied are lost"));
    (void)snprintf(epoch, sizeof(epoch), "%" PRIu64, takeover->epoch);
    region_auditor_write(&options->auditor, &event);
}

struct directory_takeover *
directory_takeover_new(const struct directory_follower_options *options) {
    struct directory_takeover *takeover = calloc(1, sizeof(*takeover));

    if (takeover != NULL) {
        takeover->options = options;
    }
    return takeover;
}

void directory_takeover_free(struct directory_takeover *takeover) {
    free(takeover);
}
