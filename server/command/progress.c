#include "server/command/progress.h"

#include "base/print.h"
#include "base/world.h"

#include <inttypes.h>
#include <stdbool.h>
#include <unistd.h>

enum { REST_MS = 100, BAR = 30 };

static bool is_shown;
static uint64_t shown_ms;

void progress_show(const char *what, uint64_t n, uint64_t total) {
    const uint64_t now_ms = world_mono_ms(world_system());
    char bar[BAR + 1];

    if (!isatty(STDERR_FILENO) || (is_shown && now_ms < shown_ms + REST_MS)) {
        return;
    }
    is_shown = true;
    shown_ms = now_ms;
    if (total < n || total == 0) {
        print(stderr, "\r\033[K%" PRIu64 " %s", n, what);
    } else {
        for (uint64_t i = 0; i < BAR; i++) {
            bar[i] = i * total < n * BAR ? '#' : '.';
        }
        bar[BAR] = '\0';
        print(stderr, "\r\033[K%s %" PRIu64 " of %" PRIu64 " %s", bar, n, total, what);
    }
    (void)fflush(stderr);
}

void progress_clear(void) {
    if (is_shown) {
        print(stderr, "\r\033[K");
        (void)fflush(stderr);
        is_shown = false;
    }
}
