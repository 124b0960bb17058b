/* Converts a witness's message between its sealed form and a plain form that a fuzzer can change.
 *
 * In the plain form each ciphertext is replaced by its plaintext, and each proof is empty. Sealing
 * checks nothing, so the fuzzer's bytes reach the code that reads a decrypted message. */
#ifndef TESTS_FUZZ_SUPPORT_WITNESS_PLAIN_H
#define TESTS_FUZZ_SUPPORT_WITNESS_PLAIN_H

#include "replication/batch.pb-c.h"
#include "replication/groups/witness_seal.h"

enum witness_form { WITNESS_PLAIN, WITNESS_SEALED };

/* Changes the report and the items in place. Their new parts are borrowed from the seal, so the
 * messages must be in an arena. A field that cannot be converted stays as it is. */
void witness_convert(struct witness_seal *seal, enum witness_form to, Redoubt__GroupReport *report,
                     Redoubt__WireItem *const *items, size_t n_items);

#endif
