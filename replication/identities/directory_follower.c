/* A state machine on the leader that copies the identity directory (users, keys, roles and
 * policies) from its home, the region that manages it. Each step reads the replicated state, then
 * queries a region or proposes a command, and then sleeps.
 *
 * The setting `[identity] home` names the home, and each takeover starts a new epoch. Two rules
 * apply if regions disagree. First, a region takes over only if the former home is unreachable, or
 * has stepped down and its changes have been copied. Second, a home that finds another home with a
 * later epoch steps down. It loses the changes that no other region has copied, and does not take
 * over again under the same settings.
 *
 * A move by command overrides the setting, until the setting changes. */
#include "replication/identities/directory_follower.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "replication/directory_page.h"
#include "replication/identities/deactivation_exchange.h"
#include "replication/identities/directory_losses.h"
#include "replication/identities/directory_news.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    WAIT_MS = 50, /* poll interval while a command is pending */
    IDLE_MS = 10 * 1000,
    ASK_MAX = 1024,
};

enum state {
    RESTING,
    ASKED,    /* the peer client owns `call` */
    ANSWERED, /* `call` has completed */
    PROPOSED, /* the node owns `proposal` */
};

struct directory_follower {
    struct directory_follower_options options;
    enum state state;
    uint64_t due_ms; /* time of the next step; all times are monotonic */
    unsigned level;  /* this region's feature level */
    bool is_leading;
    char asked[LIMIT_REGION_NAME + 1]; /* the queried region, in ASKED and ANSWERED */
    struct peer_call *call;            /* owned, except while the state is ASKED */
    struct proposal *proposal;         /* owned, except while the state is PROPOSED */
    struct mailbox *recorded;          /* receives the completed proposal */
    uint64_t away_since_ms;            /* since when the home is unreachable; 0: it is reachable */
    _Atomic uint64_t current_ms;       /* when the copy was last up to date; 0: never */
    uint64_t followed_ms; /* last redirect to another home; rate-limits redirect loops */
    char watched[LIMIT_REGION_NAME + 1]; /* the peer last checked for a rival home, or "" */
    bool has_watched;                    /* all peers have been checked at least once */
    char told[256];                      /* the last warning, so that it is not logged again */
    struct directory_news *news;
    bool is_merging;        /* `proposal` stores the deactivation records of the answer in `call` */
    bool has_merged;        /* these records are stored, so the page of that answer is next */
    unsigned decisions;     /* the board's count of decisions at the last tick */
    atomic_bool is_hurried; /* the next step must not wait for a timer */
    bool is_woken;          /* the next step must not wait for a timer or for a query */
    uint64_t moving_since_ms; /* since when a move is under way; 0: none is */
};

/* A query has its own copy of the region's name, because the follower may abandon the query. */
struct query {
    struct directory_follower *follower;
    char region[LIMIT_REGION_NAME + 1];
};

static uint64_t now_ms(const struct directory_follower *follower) {
    return world_mono_ms(follower->options.world);
}

static const char *wanted_home(const struct directory_follower *follower,
                               const Redoubt__Directory *head) {
    if (directory_move(head) != NULL) {
        return head->move->home;
    }
    return follower->options.home != NULL ? follower->options.home : follower->options.region;
}

static bool is_own(const struct directory_follower *follower, const char *region) {
    return strcmp(follower->options.region, region) == 0;
}

/* ---- The end of a step ---- */

static void rest(struct directory_follower *follower, uint64_t ms) {
    CHECK(follower->state != ASKED && follower->state != PROPOSED);
    peer_call_free(follower->call);
    proposal_free(follower->proposal);
    follower->call = NULL;
    follower->proposal = NULL;
    follower->is_merging = follower->has_merged = false;
    follower->state = RESTING;
    follower->due_ms = now_ms(follower) + ms;
}

static void complain(struct directory_follower *follower, const char *reason) {
    if (strcmp(follower->told, reason) != 0) {
        (void)snprintf(follower->told, sizeof(follower->told), "%s", reason);
        if (follower->state == ANSWERED && follower->call->code != OK) {
            LOG_WARN("directory.copy", F_STR("home", follower->asked), F_STR("detail", reason),
                     F_STR("reason", follower->call->error));
        } else {
            LOG_WARN("directory.copy", F_STR("home", follower->asked), F_STR("detail", reason));
        }
    }
}

/* ---- Commands ---- */

/* Runs on the Raft thread. */
static void proposal_done(struct proposal *proposal) {
    struct directory_follower *follower = proposal->arg;

    mailbox_push_reply(follower->recorded, &proposal->message);
}

/* Takes ownership of the proposal, which is NULL if its allocation failed. */
static void propose(struct directory_follower *follower, struct node *node,
                    struct proposal *proposal) {
    follower->proposal = proposal;
    if (proposal == NULL) {
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
        return;
    }
    proposal->done_cb = proposal_done;
    proposal->arg = follower;
    /* Set the state first, because the proposal may complete before node_propose returns. */
    follower->state = PROPOSED;
    if (node_propose(node, proposal) != OK) {
        follower->state = RESTING;
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
    }
}

static void propose_home(struct directory_follower *follower, struct node *node,
                         const Redoubt__Directory *head, const char *home, bool is_overruled) {
    Redoubt__DirectoryHome command = REDOUBT__DIRECTORY_HOME__INIT;
    char name[LIMIT_REGION_NAME + 1];

    LOG_INFO("directory.home", F_STR("from", head->home), F_STR("to", home),
             F_U64("epoch", head->epoch));
    if (is_own(follower, home) && (head->place == NULL || head->place->after != NULL)) {
        LOG_WARN("directory.home_is_incomplete",
                 F_STR("detail", "this region became the home before it had copied all identities, "
                                 "so some users, keys, roles or policies are missing"));
    }
    (void)snprintf(name, sizeof(name), "%s", home);
    command.home = name;
    command.former_home = head->home;
    command.has_former_epoch = true;
    command.former_epoch = head->epoch;
    command.has_epoch = true;
    /* A region without [identity] home does not share its directory, so it needs no new epoch. */
    command.epoch =
        head->epoch + (is_own(follower, home) && follower->options.home != NULL ? 1 : 0);
    command.has_overruled = is_overruled;
    command.overruled = is_overruled;
    propose(follower, node, proposal_new(COMMAND_DIRECTORY_HOME, &command.base));
}

static void take_recorded(struct directory_follower *follower) {
    struct message *message = mailbox_drain(follower->recorded);
    const struct proposal *proposal = follower->proposal;

    if (message == NULL) {
        return;
    }
    CHECK(follower->state == PROPOSED && message == &proposal->message && message->next == NULL);
    follower->state = RESTING;
    if (proposal->code != OK) {
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
    } else if (proposal->result->code == ERR_OUTDATED) {
        rest(follower, LIMIT_DIRECTORY_ASK_MS); /* retry until this node has the new root key */
    } else if (proposal->result->code != OK) {
        complain(follower, errc_sentence((enum errc)proposal->result->code));
        rest(follower, IDLE_MS);
    } else if (follower->is_merging) {
        proposal_free(follower->proposal);
        follower->proposal = NULL;
        follower->is_merging = false;
        follower->has_merged = true;
        follower->state = ANSWERED;
    } else {
        rest(follower, 0); /* more pages may be waiting */
    }
}

/* ---- Queries ---- */

/* Runs on the peer client's thread. */
static void call_done(struct peer_call *call) {
    struct query *query = call->arg;
    struct directory_follower *follower = query->follower;

    call->region = follower->asked;
    free(query);
    if (call != follower->call) {
        peer_call_free(call); /* the query was abandoned */
        return;
    }
    CHECK(follower->state == ASKED);
    follower->state = ANSWERED;
    peer_client_wake(follower->options.client);
}

/* `head` is NULL if this region only checks for a rival home. */
static void ask(struct directory_follower *follower, const char *region,
                const Redoubt__Directory *head) {
    struct peer_call *call = peer_call_new();
    struct query *query = calloc(1, sizeof(*query));

    (void)snprintf(follower->asked, sizeof(follower->asked), "%s", region);
    follower->call = call;
    if (call == NULL || query == NULL) {
        free(query);
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
        return;
    }
    buf_init(&call->body, ASK_MAX);
    directory_ask_write(&call->body, region, head != NULL ? head->place : NULL, follower->level);
    if (head != NULL && follower->level >= LEVEL_OF_HOME_MOVES) {
        directory_ask_add_deactivations(&call->body, head);
    }
    query->follower = follower;
    memcpy(query->region, follower->asked, sizeof(query->region));
    call->region = query->region;
    call->path = DIRECTORY_PATH;
    call->content_type = WIRE_CONTENT_TYPE;
    call->timeout_ms = LIMIT_DIRECTORY_AWAY_MS;
    call->done_cb = call_done;
    call->arg = query;
    follower->state = ASKED;
    if (call->body.failed || peer_client_call(follower->options.client, call) != OK) {
        free(query);
        follower->state = RESTING;
        if (!peer_client_knows(follower->options.client, region)) {
            complain(follower, "[identity] home names a region that is not a peer of this region");
        }
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
    }
}

/* The home queries its peers one by one, to detect whether another region has taken over while this
 * region was down. It sleeps after the last peer. */
static void watch(struct directory_follower *follower) {
    char next[LIMIT_REGION_NAME + 1] = "";

    if (follower->options.regions != NULL && follower->options.home != NULL) {
        /* Skip regions that are isolated from our identities, so that they cannot claim a
         * takeover. */
        do {
            peer_regions_next(follower->options.regions, follower->watched, next);
            memcpy(follower->watched, next, sizeof(next));
        } while (peer_regions_is_isolated(follower->options.regions, next));
    }
    memcpy(follower->watched, next, sizeof(next));
    if (next[0] == '\0') {
        follower->has_watched = true;
        rest(follower, IDLE_MS);
    } else {
        ask(follower, next, NULL);
    }
}

enum rivalry {
    NO_RIVAL,
    RIVAL_WINS,
    RIVAL_STANDS, /* both regions remain homes until an operator decides */
};

/* Decides between two regions that both claim to be the home. The later epoch wins. Within one
 * epoch, the name that sorts first wins. In epoch 1 the directories are unrelated, so neither
 * wins. */
static enum rivalry rivalry_with(const Redoubt__Directory *head,
                                 const Redoubt__DirectoryPage *page) {
    if (page->epoch != head->epoch) {
        /* A rival with an earlier epoch steps down by itself. */
        return page->epoch > head->epoch ? RIVAL_WINS : NO_RIVAL;
    }
    if (head->epoch == 1) {
        return RIVAL_STANDS;
    }
    return strcmp(page->home, head->home) < 0 ? RIVAL_WINS : NO_RIVAL;
}

static void take_watched(struct directory_follower *follower, struct node *node,
                         const Redoubt__Directory *head, const Redoubt__DirectoryPage *page) {
    const bool is_home = strcmp(page->home, follower->asked) == 0;
    const enum rivalry rivalry = is_home ? rivalry_with(head, page) : NO_RIVAL;

    peer_regions_note_level(follower->options.regions, follower->asked, directory_page_level(page));
    /* The peer names this region as the home, but has a later epoch. Follow the peer until its
     * changes have been copied. */
    if (is_own(follower, page->home) && page->to != NULL && page->epoch > head->epoch) {
        propose_home(follower, node, head, follower->asked, false);
        return;
    }
    if (rivalry == RIVAL_WINS) {
        LOG_WARN("directory.overruled", F_STR("home", page->home), F_U64("epoch", page->epoch),
                 F_STR("detail", "another region has taken over as the home of the identities. Set "
                                 "[identity] home to that region"));
        propose_home(follower, node, head, page->home, true);
        return;
    }
    /* Do not warn during the first pass over the peers: a new region is briefly its own home. */
    if (rivalry == RIVAL_STANDS && follower->has_watched) {
        complain(follower, "both regions are configured as the home, so each has its own users. "
                           "Set [identity] home to the same region in both");
    }
    rest(follower, 0);
}

/* ---- Copying ---- */

static bool may_take_over(const struct directory_follower *follower,
                          const Redoubt__Directory *head) {
    return is_own(follower, wanted_home(follower, head));
}

/* Returns true if the home's revision is lower than the revision that this region has copied.
 * Revisions normally rise even across a restore, so the home has a new store, or was restored at a
 * level below LEVEL_OF_LIVES. Copying from it would delete the entries that it has lost. */
static bool has_lost_changes(const Redoubt__Directory *head, const Redoubt__DirectoryPage *page) {
    return head->place != NULL && page->epoch == head->place->epoch &&
           page->revision < head->place->revision;
}

static enum errc take(const struct directory_follower *follower, const struct directory_eyes *eyes,
                      const Redoubt__Directory *head, struct directory_answer *answer,
                      struct proposal **ret) {
    if (answer->page->went_back) {
        LOG_WARN("directory.went_back", F_STR("home", follower->asked), F_U64("epoch", head->epoch),
                 F_STR("detail",
                       "the home region may have lost changes that this region has. This region's "
                       "users, keys, roles and policies are being replaced by the home's"));
    }
    return directory_answer_take(eyes, head, answer, ret);
}

/* Handles a region that says that it is not the home, while this region follows a move. Returns
 * false if this region is the new home and may go on to copy and take over. */
static bool take_refusal_in_move(struct directory_follower *follower, struct node *node,
                                 const Redoubt__Directory *head,
                                 const Redoubt__DirectoryPage *page) {
    const Redoubt__DirectoryMove *move = head->move;
    const bool is_target = is_own(follower, move->home);
    /* Two concurrent forced moves can have the same epoch. If the queried region follows a move, it
     * may have reached our move's epoch through the other move. In that case only a higher epoch
     * shows that our move is over. */
    const bool is_past =
        page->move != NULL ? page->epoch > move->epoch : page->epoch >= move->epoch;
    const bool is_handed_over =
        is_past ||
        (page->move != NULL && page->move->epoch == move->epoch && is_own(follower, page->home));

    /* The new home needs either a page from the source or an earlier complete copy. A new home that
     * lost its store after the move has neither, because the source stops sending pages once the
     * move has finished. A takeover would then replace all identities with an empty directory. */
    if (is_target && is_handed_over &&
        (page->to != NULL || directory_has_had_copy(head, follower->options.region))) {
        return false;
    }
    if (is_past && !directory_move_is_news(head, page->move)) {
        /* The new home has given up its role without a command, so the settings have changed. */
        propose(follower, node, directory_follow_new(move, NULL, false));
    } else if (now_ms(follower) - follower->moving_since_ms < IDLE_MS) {
        rest(follower, WAIT_MS);
    } else {
        complain(follower, "a move of the home has not finished. Check that all regions run and "
                           "are peers of each other, or force another move");
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
    }
    return true;
}

/* Handles a response in which the queried region says that it is not the home. If this region had
 * stepped down in favour of the queried region, it follows the home that the response names.
 * Otherwise, if it is configured as the home, it copies the remaining changes and takes over. */
static void take_refusal(struct directory_follower *follower, struct node *node,
                         const struct directory_eyes *eyes, const Redoubt__Directory *head,
                         struct directory_answer *answer) {
    const Redoubt__DirectoryPage *page = answer->page;
    const bool is_passed_over = head->overruled && !is_own(follower, page->home);
    struct proposal *proposal = NULL;
    enum errc code = OK;

    if (directory_move(head) != NULL && take_refusal_in_move(follower, node, head, page)) {
        return;
    }
    if (is_passed_over && peer_client_knows(follower->options.client, page->home) &&
        now_ms(follower) - follower->followed_ms >= IDLE_MS) {
        follower->followed_ms = now_ms(follower);
        propose_home(follower, node, head, page->home, true);
        return;
    }
    if (is_passed_over || !may_take_over(follower, head)) {
        complain(follower, "the configured home region says that it is not the home. Check "
                           "[identity] home in both regions");
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
        return;
    }
    if (page->to != NULL && page->epoch >= head->epoch && !has_lost_changes(head, page)) {
        code = take(follower, eyes, head, answer, &proposal);
    }
    if (code != OK) {
        complain(follower, errc_sentence(code));
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
    } else if (proposal != NULL) {
        propose(follower, node, proposal);
    } else {
        propose_home(follower, node, head, follower->options.region, false);
    }
}

static void take_page(struct directory_follower *follower, struct node *node,
                      const struct directory_eyes *eyes, const Redoubt__Directory *head,
                      struct directory_answer *answer) {
    const Redoubt__DirectoryPage *page = answer->page;
    struct proposal *proposal = NULL;
    enum errc code;

    if (page->epoch < head->epoch) {
        complain(follower,
                 "this region has newer identities than the home region, because another "
                 "region was the home for a while. The home must copy those changes first");
        rest(follower, IDLE_MS);
        return;
    }
    if (has_lost_changes(head, page)) {
        complain(follower, "the home region has lost changes that this region has, so nothing is "
                           "copied from it. Move the home with `redoubt region move-home --force`, "
                           "or set [identity] home to a region that has the changes");
        rest(follower, IDLE_MS);
        return;
    }
    if (may_take_over(follower, head) && !directory_is_moving(head)) {
        complain(follower, "both regions are configured as the home. This region copies from the "
                           "other region, which has the newer identities. Correct [identity] home");
    }
    code = take(follower, eyes, head, answer, &proposal);
    if (code != OK) {
        complain(follower, errc_sentence(code));
        rest(follower, IDLE_MS);
    } else if (proposal != NULL) {
        propose(follower, node, proposal);
    } else {
        follower->current_ms = now_ms(follower);
        if (!may_take_over(follower, head)) {
            follower->told[0] = '\0';
        }
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
    }
}

static void take_failure(struct directory_follower *follower, struct node *node,
                         const Redoubt__Directory *head, const char *reason) {
    const uint64_t now = now_ms(follower);

    if (is_own(follower, head->home)) {
        rest(follower, 0); /* this region is the home and only checked for a rival */
        return;
    }
    follower->away_since_ms = follower->away_since_ms == 0 ? now : follower->away_since_ms;
    if (may_take_over(follower, head) && !head->overruled && !directory_is_moving(head) &&
        now - follower->away_since_ms >= LIMIT_DIRECTORY_TAKEOVER_MS) {
        propose_home(follower, node, head, follower->options.region, false);
        return;
    }
    complain(follower, reason);
    rest(follower, LIMIT_DIRECTORY_ASK_MS);
}

/* Returns true if the queried region is the home, so that this region may copy its page. During a
 * move, this region ignores the new home's pages until they have the move's epoch. Earlier pages
 * may be empty, because a new region starts as the home of an empty directory. Copying them would
 * delete this region's identities. */
static bool is_from_home(const struct directory_follower *follower, const Redoubt__Directory *head,
                         const Redoubt__DirectoryPage *page) {
    const bool awaits_takeover = directory_is_moving(head) && !is_own(follower, head->move->home) &&
                                 page->epoch < head->move->epoch;

    return strcmp(page->home, follower->asked) == 0 && !awaits_takeover;
}

/* Stores the deactivation records of an answer before its page. Otherwise this region could have
 * an inactive key without its record, and an older copy of the directory would activate the key. */
static void take_copy(struct directory_follower *follower, struct node *node,
                      const struct directory_eyes *eyes, const Redoubt__Directory *head,
                      struct directory_answer *answer) {
    struct proposal *merge = NULL;
    const enum errc code =
        follower->has_merged || follower->level < LEVEL_OF_HOME_MOVES
            ? OK
            : deactivation_page_take(eyes->view, eyes->region, answer->page, &merge);

    follower->away_since_ms = 0;
    follower->is_merging = merge != NULL;
    if (code != OK) {
        complain(follower, errc_sentence(code));
        rest(follower, LIMIT_DIRECTORY_ASK_MS);
    } else if (merge != NULL) {
        propose(follower, node, merge);
    } else if (!is_from_home(follower, head, answer->page)) {
        take_refusal(follower, node, eyes, head, answer);
    } else {
        take_page(follower, node, eyes, head, answer);
    }
}

static void take_answer_in_view(struct directory_follower *follower, struct node *node,
                                const struct directory_eyes *eyes, const Redoubt__Directory *head) {
    const struct peer_call *call = follower->call;
    struct directory_answer answer = {.page = NULL};
    char reason[sizeof(call->error)];
    enum errc code;

    if (call->code != OK || call->status != 200) {
        peer_call_refusal(call, reason, sizeof(reason));
        take_failure(follower, node, head,
                     call->code != OK ? "the home region cannot be reached" : reason);
        return;
    }
    code = directory_answer_read(&answer, follower->asked, call->response.data, call->response.len);
    if (code != OK) {
        complain(follower, errc_sentence(code));
        rest(follower, IDLE_MS);
    } else if (follower->level >= LEVEL_OF_HOME_MOVES &&
               directory_news_has_move(&follower->options, head, answer.page)) {
        directory_log_losses(eyes->view, follower->options.region, head, answer.page);
        propose(follower, node,
                directory_follow_new(answer.page->move, follower->options.home, false));
    } else if (is_own(follower, head->home)) {
        take_watched(follower, node, head, answer.page);
    } else if (strcmp(head->home, follower->asked) != 0) {
        rest(follower, 0); /* the home has changed since the query was sent */
    } else {
        take_copy(follower, node, eyes, head, &answer);
    }
    directory_answer_fini(&answer);
}

/* ---- The tick ---- */

static void begin_in_view(struct directory_follower *follower, struct node *node,
                          const Redoubt__Directory *head) {
    const char *wanted = wanted_home(follower, head);
    const bool is_home = is_own(follower, head->home);

    metric_set(METRIC_DIRECTORY_HOME, is_home ? 1 : 0);
    if (is_home) { /* the age metric applies only to regions that copy the directory */
        follower->current_ms = 0;
        metric_unset(METRIC_DIRECTORY_AGE);
    }
    if (!directory_is_moving(head)) {
        follower->moving_since_ms = 0;
    } else if (follower->moving_since_ms == 0) {
        follower->moving_since_ms = now_ms(follower);
    }
    if (head->is_grouped && follower->options.home != NULL) {
        follower->current_ms = 0;
        rest(follower, LIMIT_DIRECTORY_ASK_MS); /* jobs/identity_keeper.c sets the age */
    } else if (head->overridden != NULL &&
               (follower->options.home == NULL ||
                strcmp(follower->options.home, head->overridden) != 0)) {
        propose(follower, node, directory_follow_new(head->move, NULL, false));
    } else if (is_home && is_own(follower, wanted)) {
        watch(follower);
    } else if (!is_own(follower, wanted)) {
        if (strcmp(head->home, wanted) != 0 || (head->overruled && directory_move(head) == NULL)) {
            propose_home(follower, node, head, wanted, false);
        } else {
            ask(follower, head->home, head);
        }
    } else if (follower->options.home == NULL ||
               !peer_client_knows(follower->options.client, head->home)) {
        propose_home(follower, node, head, wanted, false);
    } else {
        ask(follower, head->home, head);
    }
}

/* Rereads the replicated state in each step, because another leader may have changed it. */
static void look(struct directory_follower *follower, struct node *node) {
    struct view *view = view_new(follower->options.engine);
    const struct directory_eyes eyes = {
        .region = follower->options.region, .view = view, .keyring = follower->options.keyring};
    Redoubt__Directory *head = NULL;
    unsigned level = 0;
    enum errc code = view != NULL ? view_level(view, &level) : ERR_NO_MEMORY;

    follower->level = level;
    if (code == OK && level > 0) {
        code = directory_head(view, follower->options.region, &head);
    }
    if (code != OK || head == NULL) {
        rest(follower, code == OK ? LIMIT_DIRECTORY_ASK_MS : IDLE_MS);
    } else if (follower->state == ANSWERED && !head->is_grouped) {
        take_answer_in_view(follower, node, &eyes, head);
    } else {
        begin_in_view(follower, node, head);
    }
    redoubt__directory__free_unpacked(head, NULL);
    view_free(view);
}

static void tell_age(const struct directory_follower *follower) {
    if (follower->current_ms != 0) {
        metric_set(METRIC_DIRECTORY_AGE, (int64_t)(now_ms(follower) - follower->current_ms));
    }
}

/* Drops all progress, because this node is not the leader. The next leader starts over. */
static void follow(struct directory_follower *follower) {
    if (follower->state == ANSWERED) {
        rest(follower, 0);
    }
    if (follower->is_leading) {
        metric_unset(METRIC_DIRECTORY_HOME);
        metric_unset(METRIC_DIRECTORY_AGE);
        follower->current_ms = 0;
        follower->away_since_ms = 0;
        follower->watched[0] = '\0';
        follower->has_watched = false;
        follower->told[0] = '\0';
        follower->is_leading = false;
    }
}

/* After a move, the follower must not wait for its timer or for the answer of a silent home. */
static void wake(struct directory_follower *follower) {
    const unsigned decisions = ship_board_decisions(follower->options.board);

    if (directory_news_take_move(follower->news) || decisions != follower->decisions) {
        follower->decisions = decisions;
        follower->is_woken = true;
    }
    if (!follower->is_woken || follower->state == PROPOSED) {
        return;
    }
    if (follower->state == ASKED) {
        follower->call = NULL; /* call_done frees it */
        follower->state = RESTING;
    }
    follower->is_woken = false;
    rest(follower, 0);
}

static uint64_t tick(struct directory_follower *follower, struct node *node) {
    uint64_t now = now_ms(follower);

    take_recorded(follower);
    if (node == NULL) {
        follow(follower);
        return follower->state == PROPOSED ? WAIT_MS : UINT64_MAX;
    }
    follower->is_leading = true;
    wake(follower);
    if (follower->state == RESTING && atomic_exchange(&follower->is_hurried, false)) {
        follower->due_ms = now;
    }
    if (follower->state == ANSWERED || (follower->state == RESTING && now >= follower->due_ms)) {
        look(follower, node);
    }
    tell_age(follower);
    if (follower->state == RESTING) {
        now = now_ms(follower);
        return follower->due_ms > now ? follower->due_ms - now : 0;
    }
    return follower->state == PROPOSED ? WAIT_MS : UINT64_MAX;
}

void directory_follower_hurry(struct directory_follower *follower) {
    atomic_store(&follower->is_hurried, true);
}

uint64_t directory_follower_tick(struct directory_follower *follower, struct node *node) {
    const uint64_t news_ms = directory_news_tick(follower->news, node);
    const uint64_t own_ms = tick(follower, node);

    return news_ms < own_ms ? news_ms : own_ms;
}

uint64_t directory_follower_current_ms(const struct directory_follower *follower) {
    return follower->current_ms;
}

/* ---- Construction ---- */

struct directory_follower *
directory_follower_new(const struct directory_follower_options *options) {
    struct directory_follower *follower = calloc(1, sizeof(*follower));

    if (follower == NULL) {
        return NULL;
    }
    follower->options = *options;
    follower->recorded = mailbox_new(1); /* mailbox_push_reply ignores the capacity */
    follower->news = directory_news_new(&follower->options);
    if (follower->recorded == NULL || follower->news == NULL) {
        directory_news_free(follower->news);
        mailbox_free(follower->recorded);
        free(follower);
        return NULL;
    }
    return follower;
}

void directory_follower_free(struct directory_follower *follower) {
    struct pollfd recorded;

    if (follower == NULL) {
        return;
    }
    recorded = (struct pollfd){.fd = mailbox_fd(follower->recorded), .events = POLLIN};
    for (take_recorded(follower); follower->state == PROPOSED; take_recorded(follower)) {
        (void)poll(&recorded, 1, WAIT_MS);
    }
    rest(follower, 0);
    directory_news_free(follower->news);
    mailbox_free(follower->recorded);
    free(follower);
}
