/* What every answer that waits rests on: it is given once, whatever comes back how late, and the
 * memory stays until then (the sanitizers look on). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "api/request.h"
#include "api/sign_in_calls.h"
#include "api/waiter.h"

/* --- the fakes --- */

struct exchange {
    unsigned replies;
    int status;
};
struct worker_timer {
    bool runs;
    void (*run)(void *arg);
    void *arg;
};

static struct {
    struct worker_task *posted[4];
    size_t n_posted;
    struct worker_timer timers[2];
    bool has_no_timers;
    enum errc barrier, refuse;
    struct ticket *ticket;
    struct proposal *proposals[4];
    size_t n_proposals;
    enum errc refuse_after; /* proposals from the second one */
    struct audit_entry *entry;
    unsigned resumed, freed;
} fake;
static struct exchange exchange;
static struct service service;

struct worker *exchange_worker(const struct exchange *of) {
    return NULL;
}
const char *exchange_peer_region(const struct exchange *of) {
    return "eu-west-1";
}
bool exchange_peer_is_witness(const struct exchange *of) {
    return false;
}
void exchange_reply(struct exchange *to, const struct http_response *response) {
    to->replies++;
    to->status = response->status;
}
void exchange_reply_unavailable(struct exchange *to, int status, const char *message) {
    exchange_reply(to, &(struct http_response){.status = status});
}
void worker_post(struct worker *worker, struct worker_task *task) {
    fake.posted[fake.n_posted++] = task;
}
void worker_aside(struct worker *worker, struct message *item, worker_aside_fn *run, void *arg) {
    item->next = NULL;
    run(arg, item, true);
}
struct worker_timer *worker_timer_start(struct worker *worker, unsigned ms, void (*run)(void *arg),
                                        void *arg) {
    struct worker_timer *timer = &fake.timers[fake.timers[0].runs ? 1 : 0];

    assert_false(timer->runs);
    *timer = (struct worker_timer){!fake.has_no_timers, run, arg};
    return fake.has_no_timers ? NULL : timer;
}
void worker_timer_cancel(struct worker_timer *timer) {
    if (timer != NULL) {
        assert_true(timer->runs);
        timer->runs = false;
    }
}
enum errc node_read_barrier(const struct node *node) {
    return fake.barrier;
}
enum errc node_ask(struct node *node, struct ticket *ticket) {
    fake.ticket = ticket;
    return fake.refuse;
}
enum errc node_propose(struct node *node, struct proposal *proposal) {
    fake.proposals[fake.n_proposals++] = proposal;
    return fake.n_proposals > 1 ? fake.refuse_after : fake.refuse;
}
enum errc node_change_ask(struct node *node, struct node_change *change) {
    return fake.refuse;
}
enum errc peer_client_call(struct peer_client *client, struct peer_call *call) {
    return fake.refuse;
}
enum errc functions_probe(struct functions *functions, struct function_probe *probe) {
    return fake.refuse;
}
enum errc root_key_manager_ask(struct root_key_manager *manager, struct root_ask *ask) {
    return fake.refuse;
}
enum errc sign_in_calls_submit(struct sign_in_calls *calls, struct sign_in_call *call) {
    return fake.refuse;
}
void trail_submit(struct trail *trail, struct message *entries, bool may_block) {
    fake.entry = CONTAINER_OF(entries, struct audit_entry, message);
}

static uint64_t mono_ms(void *ctx) {
    return 1000;
}
static const struct world world = {.mono_ms = mono_ms};

/* --- an owner, which answers when it is resumed --- */

static void resume(struct waiter *waiter) {
    fake.resumed++;
    waiter_answer(waiter, waiter->ticket.code, &waiter->record.events);
}

static void fini(struct waiter *waiter) {
    fake.freed++;
}

static void start(waiter_fn *run) {
    static const struct waiter_kind kind = {
        .resume = resume, .overdue = waiter_give_up, .fini = fini, .limit_ms = 10, .event = "test"};
    struct waiter *waiter = waiter_new(sizeof(*waiter), &kind, &exchange, &service);

    assert_non_null(waiter);
    waiter_start(waiter, run);
}

static void run_posted(void) {
    struct worker_task *task = fake.posted[0];

    assert_int_equal(fake.n_posted--, 1);
    task->run(task);
}

static void strike(size_t i) {
    assert_true(fake.timers[i].runs);
    fake.timers[i].runs = false;
    fake.timers[i].run(fake.timers[i].arg);
}

static void expect(int status, unsigned resumed, unsigned freed) {
    assert_int_equal(exchange.replies, status != 0 ? 1 : 0);
    assert_int_equal(exchange.status, status);
    assert_int_equal(fake.resumed, resumed);
    assert_int_equal(fake.freed, freed);
}

static int setup(void **state) {
    memset(&fake, 0, sizeof(fake));
    exchange = (struct exchange){0};
    service = (struct service){.world = &world};
    return 0;
}

static int teardown(void **state) {
    assert_int_equal(exchange.replies, 1);
    assert_int_equal(fake.freed, 1);
    assert_int_equal(fake.n_posted, 0);
    assert_false(fake.timers[0].runs || fake.timers[1].runs);
    return 0;
}

/* --- one thing at a time --- */

static void test_a_read(void **state) {
    start(waiter_read); /* the state is known to be current */
    expect(200, 1, 1);
    (void)setup(state);
    fake.barrier = ERR_UNAVAILABLE;
    start(waiter_read);
    expect(0, 0, 0);
    assert_int_equal(fake.ticket->deadline_ms, 1000 + LIMIT_ELECTION_WAIT_MS);
    fake.ticket->done_cb(fake.ticket);
    expect(0, 0, 0); /* that was another thread */
    run_posted();
    expect(200, 1, 1);
}

static void test_a_refusal_goes_on_in_the_same_turn(void **state) {
    fake.barrier = ERR_UNAVAILABLE;
    fake.refuse = ERR_BUSY;
    start(waiter_read);
    expect(503, 1, 1);
}

static void test_the_deadline_comes_first(void **state) {
    fake.barrier = ERR_UNAVAILABLE;
    start(waiter_read);
    strike(0);
    expect(503, 0, 0);
    fake.ticket->done_cb(fake.ticket);
    run_posted(); /* finds nobody */
    expect(503, 0, 1);
}

static void pause(struct waiter *waiter) {
    waiter_pause(waiter, 5);
}

static void test_a_pause(void **state) {
    start(pause);
    strike(1);
    expect(200, 1, 1);
    (void)setup(state);
    fake.has_no_timers = true; /* without memory it is short */
    start(pause);
    run_posted();
    expect(200, 1, 1);
}

/* --- many things --- */

static struct proposal two[2];

static void propose_two(struct waiter *waiter) {
    struct proposal *pointers[] = {&two[0], &two[1]};

    waiter_propose(waiter, pointers, 2);
}

static void propose_none(struct waiter *waiter) {
    waiter_propose(waiter, NULL, 0);
}

static void test_many_are_back_together(void **state) {
    start(propose_two);
    two[1].done_cb(&two[1]);
    assert_int_equal(fake.n_posted, 0);
    two[0].done_cb(&two[0]);
    run_posted();
    expect(200, 1, 1);
    (void)setup(state);
    fake.refuse_after = ERR_BUSY;
    start(propose_two);
    assert_int_equal(two[1].code, ERR_BUSY);
    expect(0, 0, 0);
    two[0].done_cb(&two[0]);
    run_posted();
    expect(200, 1, 1);
    (void)setup(state);
    start(propose_none);
    expect(200, 1, 1);
}

/* --- the record --- */

static void test_a_record(void **state) {
    start(waiter_record);
    expect(0, 0, 0);
    fake.entry->done_cb(fake.entry);
    run_posted();
    expect(200, 1, 1);
    (void)setup(state);
    start(waiter_record);
    strike(0); /* it takes too long */
    expect(200, 1, 0);
    fake.entry->done_cb(fake.entry);
    run_posted();
    expect(200, 1, 1);
}

static void record_late(struct waiter *waiter) {
    waiter_timer(waiter, 1, waiter_record); /* as an answer of the deadline */
    waiter_read(waiter);
}

static void test_what_comes_back_beside_the_record(void **state) {
    fake.barrier = ERR_UNAVAILABLE;
    start(record_late);
    strike(0);
    fake.ticket->done_cb(fake.ticket);
    run_posted();
    expect(0, 0, 0); /* the answer was decided, and waits for its record alone */
    fake.entry->done_cb(fake.entry);
    run_posted();
    expect(200, 1, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_read),
        TEST(test_a_refusal_goes_on_in_the_same_turn),
        TEST(test_the_deadline_comes_first),
        TEST(test_a_pause),
        TEST(test_many_are_back_together),
        TEST(test_a_record),
        TEST(test_what_comes_back_beside_the_record),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
