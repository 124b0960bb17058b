#include "replication/identities/directory_news.h"

#include "base/log.h"
#include "replication/identities/deactivation_exchange.h"
#include "replication/identities/directory_losses.h"
#include "replication/identities/sign_out_exchange.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    WAIT_MS = 50,        /* the poll interval while a command is pending */
    IDLE_MS = 10 * 1000, /* the pause for a region that refuses the query or is below level 9 */
    ASK_MAX = 1024,
    CHECK_MS = 100, /* between two checks whether a region needs a query */
};

struct source {
    struct directory_news *news;
    char region[LIMIT_REGION_NAME + 1];
    struct peer_call *call; /* owned once `is_answered` is set */
    bool is_answered;
    uint64_t due_ms, asked_ms;
    /* These members describe both regions before the last query. `position` is that of
     * peer_regions_position, or 0 if the answer has left something to do. */
    uint32_t position;
    uint64_t applied;
    struct sign_out_cursor sign_outs;
};

struct directory_news {
    const struct directory_follower_options *options;
    struct source sources[LIMIT_PEERS];
    uint64_t due_ms;
    struct proposal *proposal; /* not NULL while the node has a command */
    struct mailbox *recorded;
    bool is_move;   /* `proposal` follows a move */
    bool has_moved; /* see directory_news_take_move */
};

static bool is_member(const struct directory_follower_options *options, const char *region) {
    return directory_is_shared_with(options->regions, options->region, region);
}

bool directory_news_has_move(const struct directory_follower_options *options,
                             const Redoubt__Directory *head, const Redoubt__DirectoryPage *page) {
    const Redoubt__DirectoryMove *move = page->move;

    if (!directory_may_follow(head, options->region, options->home) ||
        !directory_move_is_news(head, move) || !is_member(options, move->home)) {
        return false;
    }
    if (strcmp(move->home, options->region) != 0) {
        return true;
    }
    if (move->is_of_group) {
        return false; /* this region has lost the group, and has to get its changes back from it */
    }
    /* If the move names this region as both the new home and the source, following it makes this
     * region the home without copying anything. That is safe only with a complete copy of the
     * identities. A region that lost its store after the move has no such copy. */
    return strcmp(move->source, options->region) == 0
               ? directory_has_had_copy(head, options->region)
               : is_member(options, move->source);
}

struct proposal *directory_follow_new(const Redoubt__DirectoryMove *move, const char *setting,
                                      bool only_at_home) {
    Redoubt__DirectoryFollow command = REDOUBT__DIRECTORY_FOLLOW__INIT;
    Redoubt__DirectoryMove copy = *move;
    char name[LIMIT_REGION_NAME + 1];

    LOG_INFO("directory.move", F_STR("to", move->home), F_U64("epoch", move->epoch),
             F_STR("detail", setting != NULL ? "this region follows the move"
                                             : "[identity] home decides again"));
    (void)snprintf(name, sizeof(name), "%s", setting != NULL ? setting : "");
    command.move = &copy;
    command.setting = setting != NULL ? name : NULL;
    command.has_only_at_home = command.only_at_home = only_at_home;
    return proposal_new(COMMAND_DIRECTORY_FOLLOW, &command.base);
}

/* Runs on the Raft thread. */
static void proposal_done(struct proposal *proposal) {
    struct directory_news *news = proposal->arg;

    mailbox_push_reply(news->recorded, &proposal->message);
}

/* A command that fails needs no retry, because the next query brings the same news. */
static void propose(struct directory_news *news, struct node *node, struct proposal *proposal) {
    news->proposal = proposal;
    if (proposal == NULL) {
        return;
    }
    proposal->done_cb = proposal_done;
    proposal->arg = news;
    if (node_propose(node, proposal) != OK) {
        proposal_free(proposal);
        news->proposal = NULL;
    }
}

static void take_recorded(struct directory_news *news) {
    if (news->proposal != NULL && mailbox_drain(news->recorded) != NULL) {
        news->has_moved = news->has_moved || news->is_move;
        proposal_free(news->proposal);
        news->proposal = NULL;
    }
}

static void take_answer(struct source *source, struct node *node, const struct view *view,
                        const Redoubt__Directory *head) {
    struct directory_news *news = source->news;
    const struct peer_call *call = source->call;
    struct directory_answer answer = {.page = NULL};
    const bool is_read = call->code == OK && call->status == 200 &&
                         directory_answer_read(&answer, source->region, call->response.data,
                                               call->response.len) == OK;

    const struct sign_out_cursor former = source->sign_outs;
    bool is_done = false;

    if (is_read) {
        peer_regions_note_level(news->options->regions, source->region,
                                directory_page_level(answer.page));
    }
    if (is_read ? directory_page_level(answer.page) < LEVEL_OF_HOME_MOVES
                : call->code == OK && call->status < 500) {
        source->due_ms = world_mono_ms(news->options->world) + IDLE_MS;
    } else if (is_read) {
        struct proposal *merge = NULL;

        news->is_move = directory_news_has_move(news->options, head, answer.page);
        if (news->is_move) {
            directory_log_losses(view, news->options->region, head, answer.page);
            propose(news, node,
                    directory_follow_new(answer.page->move, news->options->home, false));
        } else if (deactivation_page_take(view, news->options->region, answer.page, &merge) == OK &&
                   merge != NULL) {
            propose(news, node, merge); /* the next answer brings the sign-outs again */
        } else if (sign_out_answer_take(view, answer.page, world_wall_ms(news->options->world),
                                        &source->sign_outs, &merge) == OK) {
            propose(news, node, merge);
            is_done = merge == NULL && strcmp(former.after, source->sign_outs.after) == 0;
        }
    }
    source->position = is_done ? source->position : 0;
    directory_answer_fini(&answer);
}

static void call_done(struct peer_call *call) {
    struct source *source = call->arg;

    source->is_answered = true;
    peer_client_wake(source->news->options->client);
}

static void end_call(struct source *source) {
    peer_call_free(source->call);
    source->call = NULL;
    source->is_answered = false;
}

static void ask(struct source *source, const Redoubt__Directory *head, unsigned level) {
    struct peer_call *call = source->call = peer_call_new();

    if (call == NULL) {
        source->position = 0;
        return;
    }
    buf_init(&call->body, ASK_MAX);
    directory_ask_write_news(&call->body, source->region, head, level);
    directory_ask_add_deactivations(&call->body, head);
    if (level >= LEVEL_OF_SIGN_OUTS) {
        sign_out_ask_add(&call->body, head, source->sign_outs);
    }
    call->region = source->region;
    call->path = DIRECTORY_PATH;
    call->content_type = WIRE_CONTENT_TYPE;
    call->timeout_ms = LIMIT_DIRECTORY_AWAY_MS;
    call->done_cb = call_done;
    call->arg = source;
    if (call->body.failed || peer_client_call(source->news->options->client, call) != OK) {
        source->position = 0;
        end_call(source);
    }
}

/* Returns false if neither region has changed since an answer without news. Otherwise the query
 * counts as sent. */
static bool begin_query(struct source *source, const char *region, uint64_t applied,
                        uint64_t now_ms) {
    const uint32_t position = peer_regions_position(source->news->options->regions, region, now_ms);

    if (position != 0 && position == source->position && applied == source->applied &&
        strcmp(region, source->region) == 0 && now_ms - source->asked_ms < LIMIT_PEER_UNPOLLED_MS) {
        return false;
    }
    source->position = position;
    source->applied = applied;
    source->asked_ms = now_ms;
    source->due_ms = now_ms + LIMIT_DIRECTORY_ASK_MS;
    return true;
}

/* Makes news->due_ms earlier if a region needs a query or a check before then. */
static void ask_all(struct directory_news *news, const Redoubt__Directory *head, unsigned level,
                    uint64_t applied, uint64_t now_ms) {
    char region[LIMIT_REGION_NAME + 1] = "";
    char after[LIMIT_REGION_NAME + 1] = "";

    for (size_t i = 0; i < ARRAY_LEN(news->sources); i++) {
        struct source *source = &news->sources[i];

        peer_regions_next(news->options->regions, after, region);
        if (region[0] == '\0') {
            return;
        }
        memcpy(after, region, sizeof(after));
        if (source->call != NULL || !is_member(news->options, region)) {
            continue;
        }
        if (now_ms >= source->due_ms && begin_query(source, region, applied, now_ms)) {
            memcpy(source->region, region, sizeof(region));
            ask(source, head, level);
        }
        const uint64_t due_ms = source->due_ms > now_ms ? source->due_ms : now_ms + CHECK_MS;

        news->due_ms = due_ms < news->due_ms ? due_ms : news->due_ms;
    }
}

static bool has_answer(const struct directory_news *news) {
    for (size_t i = 0; i < ARRAY_LEN(news->sources); i++) {
        if (news->sources[i].is_answered) {
            return true;
        }
    }
    return false;
}

static void look(struct directory_news *news, struct node *node, uint64_t now_ms) {
    struct view *view = view_new(news->options->engine);
    Redoubt__Directory *head = NULL;
    unsigned level = 0;
    uint64_t applied = 0;
    const bool is_ready = view != NULL && view_level(view, &level) == OK &&
                          view_applied(view, &applied) == OK && level >= LEVEL_OF_HOME_MOVES &&
                          directory_head(view, news->options->region, &head) == OK;

    for (size_t i = 0; i < ARRAY_LEN(news->sources) && news->proposal == NULL; i++) {
        if (news->sources[i].is_answered) {
            if (is_ready) {
                take_answer(&news->sources[i], node, view, head);
            } else {
                news->sources[i].position = 0;
            }
            end_call(&news->sources[i]);
        }
    }
    news->due_ms = now_ms + LIMIT_DIRECTORY_ASK_MS;
    if (is_ready) {
        ask_all(news, head, level, applied, now_ms);
    }
    redoubt__directory__free_unpacked(head, NULL);
    view_free(view);
}

uint64_t directory_news_tick(struct directory_news *news, struct node *node) {
    const uint64_t now_ms = world_mono_ms(news->options->world);

    take_recorded(news);
    if (node == NULL || news->options->home == NULL || news->options->regions == NULL) {
        return news->proposal != NULL ? WAIT_MS : UINT64_MAX;
    }
    if (news->proposal == NULL && (now_ms >= news->due_ms || has_answer(news))) {
        look(news, node, now_ms);
    }
    return news->proposal != NULL ? WAIT_MS : news->due_ms - now_ms;
}

bool directory_news_take_move(struct directory_news *news) {
    const bool has_moved = news->has_moved;

    news->has_moved = false;
    return has_moved;
}

struct directory_news *directory_news_new(const struct directory_follower_options *options) {
    struct directory_news *news = calloc(1, sizeof(*news));

    if (news == NULL) {
        return NULL;
    }
    news->options = options;
    for (size_t i = 0; i < ARRAY_LEN(news->sources); i++) {
        news->sources[i].news = news;
    }
    news->recorded = mailbox_new(1);
    if (news->recorded == NULL) {
        free(news);
        return NULL;
    }
    return news;
}

void directory_news_free(struct directory_news *news) {
    if (news == NULL) {
        return;
    }
    struct pollfd recorded = {.fd = mailbox_fd(news->recorded), .events = POLLIN};

    for (take_recorded(news); news->proposal != NULL; take_recorded(news)) {
        (void)poll(&recorded, 1, WAIT_MS);
    }
    for (size_t i = 0; i < ARRAY_LEN(news->sources); i++) {
        end_call(&news->sources[i]);
    }
    mailbox_free(news->recorded);
    free(news);
}
