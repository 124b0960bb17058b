/* The functions by which a simulated test causes faults. tests/process/simulator.py calls them. */
#include "library.h"

static struct host *find_host(unsigned number) {
    if (number >= HOSTS_MAX) {
        die("the simulator supports only %d hosts", HOSTS_MAX);
    }
    return &sim->hosts[number];
}

EXPORT void simulator_set_link(unsigned from, unsigned to, uint64_t delay, bool is_cut) {
    (void)find_host(to);
    find_host(from)->to[to] = (struct link){.delay = delay, .is_cut = is_cut};
}

EXPORT void simulator_set_clock(unsigned host, int64_t offset) {
    find_host(host)->clock_offset = offset;
}

EXPORT void simulator_set_disk(unsigned host, uint64_t sync_time) {
    find_host(host)->sync_time = sync_time;
}

static struct mark *find_mark(unsigned number) {
    if (number >= MARKS_MAX) {
        die("the simulator supports only %d marks", MARKS_MAX);
    }
    return &sim->marks[number];
}

/* The product calls this function (base/mark.h). */
EXPORT void simulator_count_mark(unsigned number) {
    find_mark(number)->count++;
    find_mark(number)->host = own_process()->host;
}

EXPORT const struct mark *simulator_read_mark(unsigned number) {
    return find_mark(number);
}

EXPORT uint64_t simulator_fingerprint(void) {
    const uint64_t fingerprint = sim->fingerprint;

    sim->fingerprint = 0;
    return fingerprint;
}
