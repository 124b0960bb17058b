#include "api/waiter.h"

#include "api/first_reads.h"
#include "api/group_monitor.h"
#include "api/peer_status.h"
#include "api/request.h"
#include "api/response.h"
#include "api/sign_in_calls.h"
#include "api/write_turns.h"
#include "base/log.h"
#include "base/wipe.h"

enum { WAITER_MAGIC = 0x57414954 };

/* --- turns --- */

static void turn(struct waiter *waiter, waiter_fn *run) {
    CHECK(waiter->magic == WAITER_MAGIC);
    if (run != NULL) {
        run(waiter);
    }
    while (waiter->is_back) {
        waiter->is_back = false;
        waiter->kind->resume(waiter);
    }
    if (waiter->write_turn != NULL && !(waiter->is_out && waiter->keeps_write_turn)) {
        write_turn_leave(waiter->write_turn);
        waiter->write_turn = NULL;
    }
    if (waiter->is_out || waiter->is_recording) {
        return;
    }
    CHECK(waiter->exchange == NULL);
    if (waiter->kind->fini != NULL) {
        waiter->kind->fini(waiter);
    }
    buf_fini(&waiter->record.events);
    waiter->magic = 0;
    wipe_free(waiter);
}

static void come_back(struct waiter *waiter) {
    bool is_late = waiter->exchange == NULL || waiter->is_decided;

    waiter->is_out = false;
    if (is_late && waiter->kind->late != NULL) {
        waiter->kind->late(waiter);
    }
    turn(waiter, is_late ? NULL : waiter->kind->resume);
}

static void task_run(struct worker_task *task) {
    come_back(CONTAINER_OF(task, struct waiter, task));
}

static void record_run(struct worker_task *task) {
    struct waiter *waiter = CONTAINER_OF(task, struct waiter, on_record);

    waiter->is_recording = false;
    turn(waiter, waiter->exchange != NULL ? waiter->kind->resume : NULL);
}

void *waiter_new(size_t size, const struct waiter_kind *kind, struct exchange *exchange,
                 const struct service *service) {
    struct waiter *waiter = wipe_calloc(1, size);

    if (waiter == NULL) {
        response_send_no_memory(exchange);
        return NULL;
    }
    waiter->magic = WAITER_MAGIC;
    waiter->kind = kind;
    waiter->limit_ms = kind->limit_ms;
    waiter->service = service;
    waiter->exchange = exchange;
    waiter->worker = exchange_worker(exchange);
    waiter->task.run = task_run;
    waiter->on_record.run = record_run;
    buf_init(&waiter->record.events, LIMIT_AUDIT_EVENTS);
    return waiter;
}

void waiter_start(struct waiter *waiter, waiter_fn *run) {
    turn(waiter, run);
}

/* --- time --- */

static void timer_run(void *arg) {
    struct waiter *waiter = arg;

    waiter->timer = NULL;
    turn(waiter, waiter->on_time);
}

void waiter_stop_timer(struct waiter *waiter) {
    worker_timer_cancel(waiter->timer);
    waiter->timer = NULL;
}

void waiter_timer(struct waiter *waiter, unsigned ms, waiter_fn *run) {
    waiter_stop_timer(waiter);
    waiter->on_time = run != NULL ? run : waiter->kind->overdue;
    waiter->timer = worker_timer_start(waiter->worker, ms, timer_run, waiter);
}

/* --- the answer --- */

struct exchange *waiter_end(struct waiter *waiter) {
    struct exchange *exchange = waiter->exchange;

    CHECK(exchange != NULL);
    waiter_stop_timer(waiter);
    waiter->exchange = NULL;
    return exchange;
}

void waiter_answer(struct waiter *waiter, enum errc code, const struct buf *body) {
    if (code == OK && body->failed) {
        code = ERR_NO_MEMORY;
    }
    if (code == OK) {
        response_send_raw(waiter_end(waiter), body->data, body->len);
    } else {
        LOG_DEBUG(waiter->kind->event, F_STR("from", exchange_peer_region(waiter->exchange)),
                  F_STR("code", errc_name(code)));
        response_send_text(waiter_end(waiter), peer_status(code), errc_sentence(code));
    }
}

void waiter_give_up(struct waiter *waiter) {
    waiter_answer(waiter, ERR_UNAVAILABLE, NULL);
}

/* --- waits --- */

/* Starts a wait for `n` completions. Call this before submitting the work, because its callback may
 * run before the submitting function returns. */
static void begin(struct waiter *waiter, size_t n) {
    CHECK(!waiter->is_out && waiter->exchange != NULL);
    waiter->is_out = true;
    waiter->keeps_write_turn = false;
    atomic_store(&waiter->n_out, n);
    if (waiter->timer == NULL) {
        waiter_timer(waiter, waiter->limit_ms, NULL);
    }
}

/* Runs on any thread. The last completion posts the waiter to its worker. */
static void pass_on(struct waiter *waiter) {
    if (atomic_fetch_sub(&waiter->n_out, 1) == 1) {
        worker_post(waiter->worker, &waiter->task);
    }
}

static void on_ticket(struct ticket *ticket) {
    pass_on(ticket->arg);
}

static void on_proposal(struct proposal *proposal) {
    pass_on(proposal->arg);
}

static void on_change(struct node_change *change) {
    pass_on(change->arg);
}

static void on_call(struct peer_call *call) {
    pass_on(call->arg);
}

static void on_probe(struct function_probe *probe) {
    pass_on(probe->arg);
}

static void on_root(struct root_ask *ask) {
    pass_on(ask->arg);
}

/* Counts one completion on the worker's own thread, during the current turn. */
static void end_here(struct waiter *waiter) {
    if (atomic_fetch_sub(&waiter->n_out, 1) == 1) {
        waiter->is_out = false;
        waiter->is_back = true;
    }
}

/* If a submission was refused, stores `code` as its result and counts it as complete. */
static void given(struct waiter *waiter, enum errc code, enum errc *ret_code) {
    if (code != OK) {
        *ret_code = code;
        end_here(waiter);
    }
}

void waiter_ask(struct waiter *waiter, enum ticket_kind kind, uint64_t deadline_ms) {
    const uint64_t soon_ms = world_mono_ms(waiter->service->world) + LIMIT_ELECTION_WAIT_MS;

    waiter->ticket = (struct ticket){.kind = kind,
                                     .deadline_ms = deadline_ms != 0 ? deadline_ms : soon_ms,
                                     .done_cb = on_ticket,
                                     .arg = waiter};
    begin(waiter, 1);
    given(waiter, node_ask(waiter->service->node, &waiter->ticket), &waiter->ticket.code);
}

void waiter_read(struct waiter *waiter) {
    if (node_read_barrier(waiter->service->node) == OK) {
        waiter->ticket.code = OK;
        waiter->is_back = true;
    } else {
        waiter_ask(waiter, TICKET_READ, 0);
        waiter->keeps_write_turn = true;
    }
}

void waiter_propose(struct waiter *waiter, struct proposal **proposals, size_t n) {
    begin(waiter, n + 1); /* n + 1, so that the wait cannot complete inside the loop */
    for (size_t i = 0; i < n; i++) {
        proposals[i]->done_cb = on_proposal;
        proposals[i]->arg = waiter;
        given(waiter, node_propose(waiter->service->node, proposals[i]), &proposals[i]->code);
    }
    end_here(waiter);
}

static void on_write_turn(void *waiter) {
    pass_on(waiter);
}

void waiter_propose_in_turn(struct waiter *waiter, struct proposal *proposal) {
    struct write_turn *new_turn =
        waiter->write_turn == NULL ? write_turn_new(waiter->service->write_turns, proposal) : NULL;

    begin(waiter, 1);
    waiter->keeps_write_turn = true;
    if (new_turn != NULL) {
        waiter->write_turn = new_turn;
        if (!write_turn_enter(new_turn, on_write_turn, waiter)) {
            proposal->code = ERR_OUTDATED;
            return;
        }
    }
    proposal->done_cb = on_proposal;
    proposal->arg = waiter;
    given(waiter, node_propose(waiter->service->node, proposal), &proposal->code);
}

void waiter_first_read(struct waiter *waiter, struct proposal *proposal) {
    const struct service *service = waiter->service;

    proposal->done_cb = on_proposal;
    proposal->arg = waiter;
    begin(waiter, 1);
    given(waiter, first_reads_propose(service->first_reads, service->node, proposal),
          &proposal->code);
}

void waiter_change(struct waiter *waiter, struct node_change *change) {
    change->done_cb = on_change;
    change->arg = waiter;
    begin(waiter, 1);
    given(waiter, node_change_ask(waiter->service->node, change), &change->code);
}

void waiter_call(struct waiter *waiter, struct peer_call *call) {
    enum errc code;

    call->done_cb = on_call;
    call->arg = waiter;
    begin(waiter, 1);
    code = peer_client_call(waiter->service->peers, call);
    if (code != OK) {
        call->is_unsent = true;
        given(waiter, code, &call->code);
    }
}

void waiter_calls(struct waiter *waiter, struct peer_call **calls, size_t n) {
    begin(waiter, n + 1); /* n + 1, so that the wait cannot complete inside the loop */
    for (size_t i = 0; i < n; i++) {
        enum errc code;
        calls[i]->done_cb = on_call;
        calls[i]->arg = waiter;
        code = peer_client_call(waiter->service->peers, calls[i]);
        if (code != OK) {
            calls[i]->is_unsent = true;
            given(waiter, code, &calls[i]->code);
        }
    }
    end_here(waiter);
}

void waiter_probe(struct waiter *waiter, struct function_probe *probe) {
    struct functions *functions = waiter->service->functions;

    probe->done_cb = on_probe;
    probe->arg = waiter;
    begin(waiter, 1);
    given(waiter, functions != NULL ? functions_probe(functions, probe) : ERR_ACCESS_DENIED,
          &probe->code);
}

void waiter_root(struct waiter *waiter, struct root_ask *ask) {
    ask->done_cb = on_root;
    ask->arg = waiter;
    begin(waiter, 1);
    given(waiter, root_key_manager_ask(waiter->service->manager, ask), &ask->code);
}

static void on_sign_in(struct sign_in_call *call) {
    pass_on(call->arg);
}

void waiter_sign_in(struct waiter *waiter, struct sign_in_call *call) {
    call->done_cb = on_sign_in;
    call->arg = waiter;
    begin(waiter, 1);
    given(waiter, sign_in_calls_submit(waiter->service->sign_ins, call), &call->code);
}

static void on_majority(struct majority_wait *wait) {
    come_back(wait->arg);
}

void waiter_majority(struct waiter *waiter, struct majority_wait *wait, unsigned ms) {
    wait->done_cb = on_majority;
    wait->arg = waiter;
    begin(waiter, 1);
    if (group_monitor_wait(waiter->service->group_monitor, waiter->worker, wait, ms) != OK) {
        end_here(waiter);
    }
}

static void pause_over(void *arg) {
    come_back(arg);
}

void waiter_pause(struct waiter *waiter, unsigned ms) {
    begin(waiter, 1);
    if (ms == 0 || worker_timer_start(waiter->worker, ms, pause_over, waiter) == NULL) {
        pass_on(waiter);
    }
}

/* --- the record --- */

/* Runs on any thread. */
static void on_record(struct audit_entry *entry) {
    struct waiter *waiter = entry->arg;

    worker_post(waiter->worker, &waiter->on_record);
}

static void write_records(void *trail, struct message *entries, bool may_block) {
    trail_submit(trail, entries, may_block);
}

void waiter_record(struct waiter *waiter) {
    struct audit_entry *entry = &waiter->record;

    entry->done_cb = on_record;
    entry->arg = waiter;
    waiter->is_decided = true;
    waiter->is_recording = true;
    waiter_timer(waiter, LIMIT_AUDIT_WAIT_MS, waiter->kind->resume);
    if (entry->events.failed) {
        entry->code = ERR_UNRECORDED;
        waiter->is_recording = false;
        waiter->is_back = true;
    } else {
        worker_aside(waiter->worker, &entry->message, write_records, waiter->service->trail);
    }
}

bool waiter_is_recorded(const struct waiter *waiter) {
    return !waiter->is_recording && waiter->record.code == OK;
}
