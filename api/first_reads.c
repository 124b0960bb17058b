#include "api/first_reads.h"

#include "base/check.h"
#include "base/limits.h"
#include "storage/keys.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* One command in flight. */
struct write {
    struct first_reads *reads;
    struct proposal *proposal;                  /* held by the node; NULL if the slot is free */
    void (*done_cb)(struct proposal *proposal); /* the proposal's original callback and `arg` */
    void *arg;
    struct message *sharers; /* list of the proposals that wait for this command */
    size_t n_sharers;
};

/* A hash table with one command in each slot. If a slot holds a different command, the new command
 * is proposed without deduplication. There are no chains, so an attacker cannot slow down lookups
 * by choosing names that collide. */
struct first_reads {
    pthread_mutex_t lock;
    size_t n_sharers;
    struct write writes[LIMIT_FIRST_READS];
};

struct first_reads *first_reads_new(void) {
    struct first_reads *reads = calloc(1, sizeof(*reads));

    if (reads != NULL) {
        CHECK(pthread_mutex_init(&reads->lock, NULL) == 0);
    }
    return reads;
}

void first_reads_free(struct first_reads *reads) {
    if (reads != NULL) {
        CHECK(reads->n_sharers == 0);
        CHECK(pthread_mutex_destroy(&reads->lock) == 0);
        free(reads);
    }
}

static struct write *place_of(struct first_reads *reads, const struct buf *command) {
    const uint64_t hash = key_hash((uintptr_t)reads, command->data, command->len);

    return &reads->writes[hash % LIMIT_FIRST_READS];
}

static bool are_equal(const struct buf *a, const struct buf *b) {
    return a->len == b->len && memcmp(a->data, b->data, a->len) == 0;
}

/* Frees the slot, restores the original callback, and completes the waiting proposals. */
static void end_write(struct write *write, enum errc code) {
    struct first_reads *reads = write->reads;
    struct message *message;

    CHECK(pthread_mutex_lock(&reads->lock) == 0);
    write->proposal->done_cb = write->done_cb;
    write->proposal->arg = write->arg;
    write->proposal = NULL;
    message = write->sharers;
    reads->n_sharers -= write->n_sharers;
    CHECK(pthread_mutex_unlock(&reads->lock) == 0);
    while (message != NULL) {
        struct proposal *sharer = CONTAINER_OF(message, struct proposal, message);
        message = message->next;
        sharer->code = code;
        sharer->done_cb(sharer);
    }
}

/* Runs on the Raft thread. */
static void on_written(struct proposal *proposal) {
    end_write(proposal->arg, proposal->code);
    proposal->done_cb(proposal);
}

enum errc first_reads_propose(struct first_reads *reads, struct node *node,
                              struct proposal *proposal) {
    struct write *write;
    bool is_first, shares;
    enum errc code;

    if (reads == NULL) {
        return node_propose(node, proposal);
    }
    write = place_of(reads, &proposal->command);
    CHECK(pthread_mutex_lock(&reads->lock) == 0);
    is_first = write->proposal == NULL;
    shares = !is_first && reads->n_sharers < LIMIT_FIRST_READ_SHARERS &&
             are_equal(&write->proposal->command, &proposal->command);
    if (is_first) {
        *write = (struct write){.reads = reads,
                                .proposal = proposal,
                                .done_cb = proposal->done_cb,
                                .arg = proposal->arg};
        proposal->done_cb = on_written;
        proposal->arg = write;
    } else if (shares) {
        proposal->message.next = write->sharers;
        write->sharers = &proposal->message;
        write->n_sharers++;
        reads->n_sharers++;
    }
    CHECK(pthread_mutex_unlock(&reads->lock) == 0);
    code = shares ? OK : node_propose(node, proposal);
    if (code != OK && is_first) {
        end_write(write, code);
    }
    return code;
}
