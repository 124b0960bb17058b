#include "fibers.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#if defined(__SANITIZE_ADDRESS__)
#define HAS_ASAN
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define HAS_ASAN
#endif
#endif
#ifdef HAS_ASAN
#include <sanitizer/common_interface_defs.h>
#endif

enum { STACK = 1024 * 1024 };

struct fiber {
    struct fiber *next;
    struct fibers *process;
    struct thread *thread;
    ucontext_t context, back;
    uint8_t *stack;
    struct bell *bell; /* the bell that it waits for; NULL before its start */
    uint64_t until_ms; /* the end of that wait */
    bool is_over;
};

static struct fiber *all, *running;
static struct fibers *chosen;

/* ---- stacks ---- */

/* Kept for the next thread: there are many, one after the other. */
static struct {
    uint8_t *items[128];
    size_t n;
} spare;

static uint8_t *stack_take(void) {
    uint8_t *stack;

    if (spare.n > 0) {
        return spare.items[--spare.n];
    }
    stack = mmap(NULL, STACK, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    CHECK(stack != MAP_FAILED && mprotect(stack, 4096, PROT_NONE) == 0);
    return stack;
}

static void stack_give(uint8_t *stack) {
    if (spare.n < ARRAY_LEN(spare.items)) {
        spare.items[spare.n++] = stack;
    } else {
        CHECK(munmap(stack, STACK) == 0);
    }
}

/* ---- from one stack to another ---- */

#ifdef HAS_ASAN /* it wants to know where the stack is */
static const void *main_stack;
static size_t main_size;

static void enter(struct fiber *thread) {
    void *fake = NULL;

    __sanitizer_start_switch_fiber(&fake, thread->stack, STACK);
    CHECK(swapcontext(&thread->back, &thread->context) == 0);
    __sanitizer_finish_switch_fiber(fake, NULL, NULL);
}

static void leave(struct fiber *thread) {
    void *fake = NULL;

    __sanitizer_start_switch_fiber(thread->is_over ? NULL : &fake, main_stack, main_size);
    CHECK(swapcontext(&thread->context, &thread->back) == 0);
    __sanitizer_finish_switch_fiber(fake, &main_stack, &main_size);
}

static void arrive(void) {
    __sanitizer_finish_switch_fiber(NULL, &main_stack, &main_size);
}
#else
static void enter(struct fiber *thread) {
    CHECK(swapcontext(&thread->back, &thread->context) == 0);
}

static void leave(struct fiber *thread) {
    CHECK(swapcontext(&thread->context, &thread->back) == 0);
}

static void arrive(void) {
}
#endif

static void go_on(struct fiber *fiber) {
    CHECK(running == NULL);
    running = fiber;
    enter(fiber);
    running = NULL;
}

/* ---- the test's side ---- */

void fibers_choose(struct fibers *process) {
    chosen = process;
}

struct fibers *fibers_current(void) {
    return running != NULL ? running->process : NULL;
}

static bool is_ready(const struct fiber *fiber) {
    return !fiber->is_over && (fiber->bell == NULL || fiber->bell->n_rings > 0 ||
                               fiber->until_ms <= fiber->process->now_ms);
}

uint64_t fibers_run(struct fibers *process, uint64_t now_ms) {
    uint64_t first_ms = BELL_FOREVER;

    process->now_ms = now_ms;
    for (struct fiber *fiber = all; fiber != NULL;) {
        if (fiber->process == process && is_ready(fiber)) {
            go_on(fiber);
            fiber = all; /* the thread may have woken, started or joined any other */
            first_ms = BELL_FOREVER;
            continue;
        }
        if (fiber->process == process && !fiber->is_over && fiber->until_ms < first_ms) {
            first_ms = fiber->until_ms;
        }
        fiber = fiber->next;
    }
    return first_ms == BELL_FOREVER ? first_ms : first_ms - now_ms;
}

/* ---- base/thread.h ---- */

static void run(void) {
    struct fiber *fiber = running;

    arrive();
    fiber->thread->run(fiber->thread->arg);
    fiber->is_over = true;
    leave(fiber);
}

bool thread_start(struct thread *thread, const char *name, void (*function)(void *arg), void *arg) {
    struct fiber *fiber = calloc(1, sizeof(*fiber));

    CHECK(fiber != NULL && getcontext(&fiber->context) == 0);
    *thread = (struct thread){.run = function, .arg = arg};
    fiber->thread = thread;
    fiber->process = running != NULL ? running->process : chosen;
    fiber->stack = stack_take();
    fiber->context.uc_stack.ss_sp = fiber->stack;
    fiber->context.uc_stack.ss_size = STACK;
    makecontext(&fiber->context, run, 0);
    fiber->next = all;
    all = fiber;
    return true;
}

/* No time passes in a join, so the thread must not wait for anything that has not happened. */
void thread_join(struct thread *thread) {
    struct fiber **link = &all;

    while ((*link)->thread != thread) {
        link = &(*link)->next;
    }
    struct fiber *fiber = *link;

    while (!fiber->is_over) {
        CHECK(is_ready(fiber));
        go_on(fiber);
    }
    for (link = &all; *link != fiber; link = &(*link)->next) {
    }
    *link = fiber->next;
    stack_give(fiber->stack);
    free(fiber);
}

void bell_init(struct bell *bell) {
    bell->n_rings = 0;
}

void bell_fini(struct bell *bell) {
}

void bell_ring(struct bell *bell) {
    bell->n_rings++;
    for (const struct fiber *fiber = all; fiber != NULL; fiber = fiber->next) {
        const struct fibers *process = fiber->process;

        if (fiber->bell == bell && process != fibers_current() && process->on_ring != NULL) {
            process->on_ring(process->arg);
        }
    }
}

bool bell_wait(struct bell *bell, uint64_t timeout_ms) {
    struct fiber *fiber = running;

    if (bell->n_rings == 0) {
        CHECK(fiber != NULL);
        fiber->bell = bell;
        fiber->until_ms =
            timeout_ms == BELL_FOREVER ? BELL_FOREVER : fiber->process->now_ms + timeout_ms;
        leave(fiber);
        fiber->bell = NULL;
    }
    const bool has_rung = bell->n_rings > 0;

    bell->n_rings -= has_rung ? 1 : 0;
    return has_rung;
}
