#include "replication/standing.h"

#include "base/limits.h"
#include "replication/wire.h"

#include <stdlib.h>
#include <string.h>

enum errc standing_write(const struct view *view, const char *to, struct buf *out) {
    /* `out` already holds an encoded WireBatch. Protobuf merges concatenated messages, so appending
     * a second WireBatch that holds only the header adds the header to that batch. */
    Redoubt__WireBatch part = REDOUBT__WIRE_BATCH__INIT;
    enum errc code = standing_load(view, to, &part.standing);

    if (code != OK || part.standing == NULL) {
        return code;
    }
    (void)wire_append(out, &part.base);
    redoubt__standing__free_unpacked(part.standing, NULL);
    return OK;
}

Redoubt__Standing *standing_copy(const Redoubt__Standing *standing) {
    const Redoubt__Standing silence = REDOUBT__STANDING__INIT;
    const Redoubt__Standing *from = standing != NULL ? standing : &silence;
    size_t len = redoubt__standing__get_packed_size(from);
    uint8_t *packed = malloc(len + 1);
    Redoubt__Standing *copy = NULL;

    if (packed != NULL) {
        copy = redoubt__standing__unpack(NULL, redoubt__standing__pack(from, packed), packed);
        free(packed);
    }
    return copy;
}

/* Returns true if recording the peer's incarnation header could change the stored state. */
static bool is_news(const Redoubt__Lives *own, const Redoubt__Contact *contact,
                    const Redoubt__Standing *standing) {
    size_t n_own = own == NULL ? 0 : own->n_items;

    if (standing == NULL || standing->n_lives == 0) {
        return contact == NULL ? lives_present(own) != 0
                               : contact->n_lives > 0 || contact->confirmed != lives_present(own);
    }
    return contact == NULL || contact->n_lives == 0 || contact->confirmed != lives_present(own) ||
           contact->lost != NULL || contact->question != 0 ||
           (standing->question != 0 && standing->question != contact->to_repeat) ||
           contact->lives[contact->n_lives - 1]->id != standing->lives[standing->n_lives - 1]->id ||
           (standing->seen != NULL &&
            !lives_have(own == NULL ? NULL : own->items, n_own, standing->seen)) ||
           (contact->seen != NULL &&
            !lives_have(standing->lives, standing->n_lives, contact->seen));
}

static bool is_news_here(const struct view *view, const char *from,
                         const Redoubt__Standing *standing) {
    Redoubt__Lives *own = NULL;
    Redoubt__Contact *contact = NULL;
    unsigned level = 0;
    bool is = view_level(view, &level) == OK && level >= LEVEL_OF_LIVES &&
              view_lives(view, &own) == OK && view_contact(view, from, &contact) == OK &&
              is_news(own, contact, standing);

    redoubt__contact__free_unpacked(contact, NULL);
    redoubt__lives__free_unpacked(own, NULL);
    return is;
}

struct proposal *standing_heard(const struct view *view, const char *from, const uint8_t *answer,
                                size_t len, int64_t now_ms) {
    Redoubt__Standing silence = REDOUBT__STANDING__INIT;
    Redoubt__OutcomeBatch command = REDOUBT__OUTCOME_BATCH__INIT;
    char region[LIMIT_REGION_NAME + 1];
    Redoubt__WireVerdicts *verdicts = NULL;
    struct proposal *proposal = NULL;
    struct wire_memory memory;

    CHECK(strlen(from) < sizeof(region));
    memcpy(region, from, strlen(from) + 1);
    wire_memory_init(&memory, LIMIT_COMPARE_DECODE);
    if (wire_read_verdicts(&memory, answer, len, &verdicts) != OK) {
        return NULL;
    }
    if (is_news_here(view, from, verdicts->standing)) {
        command.region = region;
        command.has_now_ms = true;
        command.now_ms = now_ms;
        command.standing = verdicts->standing != NULL ? verdicts->standing : &silence;
        proposal = proposal_new(COMMAND_OUTCOME_BATCH, &command.base);
    }
    redoubt__wire_verdicts__free_unpacked(verdicts, &memory.allocator);
    return proposal;
}
