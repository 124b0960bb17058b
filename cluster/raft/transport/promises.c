#include "cluster/raft/transport/promises.h"

#include "base/bytes.h"
#include "cluster/raft/core/core_message.h"

bool promise_exceeds(const struct promise *promise, const struct promise *other) {
    return promise->term > other->term ||
           (promise->term == other->term && promise->index > other->index);
}

static void raise_to(struct promise *promise, const struct promise *other) {
    if (promise_exceeds(other, promise)) {
        *promise = *other;
    }
}

void promises_add(struct promises *promises, uint64_t run, const struct promise *made) {
    for (size_t i = 0; i < PROMISE_RUNS; i++) {
        if (promises->runs[i].run == run) {
            raise_to(&promises->runs[i].made, made);
            return;
        }
    }
    raise_to(&promises->older, &promises->runs[PROMISE_RUNS - 1].made);
    for (size_t i = PROMISE_RUNS - 1; i > 0; i--) {
        promises->runs[i] = promises->runs[i - 1];
    }
    promises->runs[0].run = run;
    promises->runs[0].made = *made;
}

struct promise promises_before(const struct promises *promises, uint64_t run) {
    struct promise before = promises->older;

    for (size_t i = 0; i < PROMISE_RUNS; i++) {
        if (promises->runs[i].run != run) {
            raise_to(&before, &promises->runs[i].made);
        }
    }
    return before;
}

/* The offsets follow the layouts in core_message.h. A sender persists its term before it sends a
 * message in that term, so the message proves that the term is on its disk. Pre-votes are the
 * exception, because they name a future term that may never begin. */
bool promise_of_message(struct core_bytes message, struct promise *ret) {
    enum { TYPE = 1, FLAGS = 3, TERM = 4, REJECTED = 12, LAST = 20, PRE_VOTE = 2 };
    const uint8_t *data = message.data;
    const bool is_vote = data[TYPE] == RAFT_REQUEST_VOTE || data[TYPE] == RAFT_REQUEST_VOTE_RESULT;

    if (data[TYPE] >= CORE_PING || (is_vote && (data[FLAGS] & PRE_VOTE) != 0)) {
        return false;
    }
    *ret = (struct promise){.term = get_le64(data + TERM)};
    if (data[TYPE] == RAFT_APPEND_ENTRIES_RESULT && get_le64(data + REJECTED) == 0) {
        ret->index = get_le64(data + LAST);
    }
    return true;
}
