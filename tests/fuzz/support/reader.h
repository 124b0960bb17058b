/* Runs a Call (inputs.proto) as the account's root in a recorded state, and then follows the token
 * of the reply. A token that the server has just issued must be accepted.
 *
 * The linker passes the opening of tokens and cursors through this module. If the input has their
 * content, the module seals that content for the scope that the operation asks for. */
#ifndef TESTS_FUZZ_SUPPORT_READER_H
#define TESTS_FUZZ_SUPPORT_READER_H

#include "api/operations/op.h"

#include <string.h>

/* Calls of the other kind are skipped. */
enum reader_kind { READS_LISTS, READS_FEED };

void reader_play(enum reader_kind kind, const uint8_t *data, size_t size);

/* Returns the name of the member that continues a list or a watch, or NULL if there is none. */
static inline const char *token_member(const struct shape *shape) {
    static const char *const names[] = {"NextMarker", "NextToken", "nextToken", "Marker", "Cursor"};

    for (size_t i = 0; shape != NULL && i < shape->n_fields; i++) {
        for (size_t k = 0; k < ARRAY_LEN(names); k++) {
            if (shape->fields[i].kind == FIELD_STR &&
                strcmp(shape->fields[i].wire, names[k]) == 0) {
                return names[k];
            }
        }
    }
    return NULL;
}

#endif
