#include "storage/lives.h"

#include "storage/view_inner.h"

#include <stdlib.h>

enum errc view_lives(const struct view *view, Redoubt__Lives **ret) {
    struct key key;
    enum errc code;

    key_begin(&key, KEY_SPACE_LIVES);
    *ret = view_get(view, true, &key, RECORD_LIVES, &code);
    return code;
}

enum errc view_contact(const struct view *view, const char *region, Redoubt__Contact **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_contact(&key, region), &key, RECORD_CONTACT, &code);
    return code;
}

enum errc view_gaps(const struct view *view, const char *account, const char *name,
                    Redoubt__Gaps **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_gaps(&key, account, name), &key, RECORD_GAPS, &code);
    return code;
}

bool gaps_have(Redoubt__Gap *const *gaps, size_t n, uint64_t revision) {
    for (size_t i = 0; i < n; i++) {
        if (gaps[i]->after < revision && revision < gaps[i]->before) {
            return true;
        }
    }
    return false;
}

uint64_t lives_present(const Redoubt__Lives *lives) {
    return lives == NULL || lives->n_items == 0 ? 0 : lives->items[lives->n_items - 1]->id;
}

bool lives_include(Redoubt__Life *const *lives, size_t n, uint64_t id) {
    for (size_t i = 0; i < n; i++) {
        if (lives[i]->id == id) {
            return true;
        }
    }
    return false;
}

bool lives_is_overtaken(const Redoubt__Contact *contact, uint64_t id) {
    return contact->n_lives > 0 && lives_include(contact->lives, contact->n_lives - 1, id);
}

bool lives_have(Redoubt__Life *const *lives, size_t n, const Redoubt__Moment *moment) {
    for (size_t i = 0; i < n; i++) {
        if (lives[i]->id == moment->life) {
            return i + 1 == n || moment->index < lives[i + 1]->since;
        }
    }
    return n == 0 && moment->life == 0;
}

enum errc view_is_confirmed(const struct view *view, const char *region, bool *ret) {
    Redoubt__Lives *lives = NULL;
    Redoubt__Contact *contact = NULL;
    unsigned level = 0;
    enum errc code = view_level(view, &level);

    /* Below LEVEL_OF_LIVES, no incarnations are recorded and all links count as confirmed. That
     * includes a new region (level 0), which has applied no command yet. */
    if (code == OK && level < LEVEL_OF_LIVES) {
        *ret = true;
        return OK;
    }
    if (code == OK) {
        code = view_lives(view, &lives);
    }
    if (code == OK) {
        code = view_contact(view, region, &contact);
    }
    if (code == OK) {
        *ret = contact == NULL ? lives_present(lives) == 0
                               : contact->compare == 0 && contact->question == 0 &&
                                     contact->confirmed == lives_present(lives);
    }
    redoubt__contact__free_unpacked(contact, NULL);
    redoubt__lives__free_unpacked(lives, NULL);
    return code;
}

enum link_status view_link_status(const struct view *view, const Redoubt__Secret *secret,
                                  const Redoubt__Link *link) {
    enum link_status status = link_status(link->failure, link->acked_revision, secret->revision);
    bool is_confirmed = false;

    if (status == LINK_IN_SYNC &&
        (view_is_confirmed(view, link->region, &is_confirmed) != OK || !is_confirmed)) {
        return LINK_IN_PROGRESS;
    }
    return status;
}

static Redoubt__Life *life_new(uint64_t id, uint64_t since) {
    Redoubt__Life *life = malloc(sizeof(*life));

    if (life != NULL) {
        redoubt__life__init(life);
        life->has_id = true;
        life->id = id;
        life->has_since = true;
        life->since = since;
    }
    return life;
}

/* Copies the region's incarnations from `lives` into the message header `standing`. If none is
 * recorded, adds a single incarnation with id 0. */
static bool tell_lives(Redoubt__Standing *standing, const Redoubt__Lives *lives) {
    size_t n = lives == NULL ? 0 : lives->n_items;

    standing->lives = calloc(n + 1, sizeof(struct Redoubt__Life *));
    if (standing->lives == NULL) {
        return false;
    }
    for (size_t i = 0; i < n || i == 0; i++) {
        standing->lives[i] =
            n == 0 ? life_new(0, 0) : life_new(lives->items[i]->id, lives->items[i]->since);
        if (standing->lives[i] == NULL) {
            return false;
        }
        standing->n_lives++;
    }
    return true;
}

static enum errc standing_make(const struct view *view, const char *region,
                               Redoubt__Standing *standing) {
    Redoubt__Lives *lives = NULL;
    Redoubt__Contact *contact = NULL;
    enum errc code = view_lives(view, &lives);

    if (code == OK) {
        code = view_contact(view, region, &contact);
    }
    if (code == OK) {
        standing->has_index = true;
        code = view_applied(view, &standing->index);
    }
    if (code == OK && !tell_lives(standing, lives)) {
        code = ERR_NO_MEMORY;
    }
    if (code == OK && contact != NULL) {
        standing->seen = contact->seen; /* moves ownership */
        standing->lost = contact->lost;
        contact->seen = NULL;
        contact->lost = NULL;
        standing->has_question = contact->question != 0;
        standing->question = contact->question;
        standing->has_repeated = contact->to_repeat != 0;
        standing->repeated = contact->to_repeat;
    }
    redoubt__contact__free_unpacked(contact, NULL);
    redoubt__lives__free_unpacked(lives, NULL);
    return code;
}

enum errc standing_load(const struct view *view, const char *region, Redoubt__Standing **ret) {
    Redoubt__Standing *standing;
    unsigned level = 0;
    enum errc code = view_level(view, &level);

    if (code != OK || level < LEVEL_OF_LIVES) {
        *ret = NULL;
        return code;
    }
    standing = malloc(sizeof(*standing));
    if (standing == NULL) {
        return ERR_NO_MEMORY;
    }
    redoubt__standing__init(standing);
    code = standing_make(view, region, standing);
    if (code != OK) {
        redoubt__standing__free_unpacked(standing, NULL);
        return code;
    }
    *ret = standing;
    return OK;
}
