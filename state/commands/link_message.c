#include "state/commands/link_message.h"

#include "base/check.h"
#include "state/commands/command.pb-c.h"
#include "state/commands/replica_key.h"

#include <stdio.h>
#include <string.h>

static const struct {
    uint32_t failure;
    const char *text;
} messages[] = {
#define M(verdict, text) {REDOUBT__VERDICT__VERDICT_##verdict, text},
#include "state/commands/link_message.def"
};

/* A verdict of a later release. */
static const char unknown[] = "Replication failed: Region {region} did not accept the secret.";

static const char *text_of(uint32_t failure) {
    for (size_t i = 0; i < ARRAY_LEN(messages); i++) {
        if (messages[i].failure == failure) {
            return messages[i].text;
        }
    }
    return unknown;
}

/* What stands at `at` in braces, and the end of it. NULL: no word of ours. */
static const char *word_at(const char *at, const char *name, const Redoubt__Link *link,
                           size_t *ret_len) {
    const struct {
        const char *word, *value;
    } words[] = {
        {"{name}", name},
        {"{region}", link->region},
        {"{key}", link_key_name(link)},
    };

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        size_t len = strlen(words[i].word);
        if (strncmp(at, words[i].word, len) == 0) {
            *ret_len = len;
            return words[i].value;
        }
    }
    return NULL;
}

static void fill_in(const char *text, const char *name, const Redoubt__Link *link,
                    char out[LINK_MESSAGE + 1]) {
    size_t len = 0;

    out[0] = '\0';
    for (const char *at = text; *at != '\0' && len < LINK_MESSAGE;) {
        size_t skip = 1;
        const char *value = word_at(at, name, link, &skip);
        if (value != NULL) {
            len += (size_t)snprintf(out + len, LINK_MESSAGE + 1 - len, "%s", value);
            len = len < LINK_MESSAGE ? len : LINK_MESSAGE;
        } else {
            out[len++] = *at;
            out[len] = '\0';
        }
        at += skip;
    }
}

void link_failure_message(const char *name, const Redoubt__Link *link, char out[LINK_MESSAGE + 1]) {
    fill_in(link->failure != 0 ? text_of(link->failure) : "", name, link, out);
}

void group_failure_message(const char *name, const Redoubt__Link *link,
                           char out[LINK_MESSAGE + 1]) {
    static const char unmatched[] =
        "Replication failed: KMS key {key} of region {region} did not exist when the secret "
        "arrived. An administrator has to confirm which key that region uses: redoubt "
        "failover-group update --map-key";

    if (link->failure == REDOUBT__VERDICT__VERDICT_DENIED_THERE) {
        fill_in(unmatched, name, link, out);
    } else {
        link_failure_message(name, link, out);
    }
}

bool link_has_lost_change(const Redoubt__Link *link) {
    return link->failure == REDOUBT__VERDICT__VERDICT_LOST_CHANGE ||
           link->failure == REDOUBT__VERDICT__VERDICT_STALE;
}
