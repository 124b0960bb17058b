#include "transfer/aws/service_lag.h"

#include "base/world.h"
#include "transfer/aws/service_secret.h"

enum { PAUSE_MIN_MS = 250, PAUSE_MAX_MS = 5000 };

uint64_t service_lag_pause_ms(uint64_t waited_ms) {
    const uint64_t pause_ms = waited_ms / 2 > PAUSE_MIN_MS ? waited_ms / 2 : PAUSE_MIN_MS;

    return pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS;
}

/* Returns whether `read` is older than the change time that ListSecrets reported. Allows for
 * services that truncate the time to whole seconds in DescribeSecret but not in ListSecrets. */
static bool is_older(const Redoubt__Secret *read, int64_t listed_ms) {
    return read->changed_ms < listed_ms &&
           (read->changed_ms % 1000 != 0 || read->changed_ms + 1000 <= listed_ms);
}

/* Returns how long to wait for a listed secret or value to become readable. Reads can be stale for
 * at most SERVICE_LAG_MAX_MS after the last change, at `changed_ms`. A secret that is still missing
 * after that was probably deleted (ListSecrets shows deleted secrets for minutes), so only the
 * minimum wait applies. */
static uint64_t timeout_ms(int64_t changed_ms) {
    const int64_t age_ms = world_wall_ms(world_system()) - changed_ms;
    const int64_t left_ms = SERVICE_LAG_MAX_MS - (age_ms > 0 ? age_ms : 0);

    return left_ms > SERVICE_LAG_MIN_MS ? (uint64_t)left_ms : SERVICE_LAG_MIN_MS;
}

enum errc service_secret_await(struct service_client *client, struct moved_secret **secret,
                               struct err *err) {
    const uint64_t began_ms = world_mono_ms(world_system());
    const int64_t listed_ms = (*secret)->record->changed_ms;

    for (;;) {
        const enum errc code = service_secret_fill(client, secret, NULL, NULL, err);
        struct moved_secret *read = *secret;
        const uint64_t waited_ms = world_mono_ms(world_system()) - began_ms;
        const bool is_old = is_older(read->record, listed_ms);
        if (code != OK) {
            return code;
        }
        if (!read->is_behind && !is_old) {
            if (read->lacks_pending) {
                moved_secret_note(read, "Its AWSPENDING version has no value yet and is left out.");
            }
            return OK;
        }
        if (waited_ms >= timeout_ms(is_old ? listed_ms : read->record->changed_ms)) {
            if (is_old) {
                moved_secret_refuse(read, "The service lists a recent change, but still returns "
                                          "the older state. Repeat the command.");
            }
            return OK;
        }
        read->is_behind = false;
        read->problem[0] = '\0';
        (void)service_pace_sleep(service_lag_pause_ms(waited_ms), NULL);
    }
}
