/* Spells a policy as the text of a request. Any thread. */
#ifndef API_IAM_APPLY_POLICY_SPELLING_H
#define API_IAM_APPLY_POLICY_SPELLING_H

#include <jansson.h>
#include <stdbool.h>

/* Returns an owned JSON string, or NULL if memory runs out. No other spelling of `document` is
 * shorter, so a policy that has fitted a quota once fits it again. With `is_latin`, the characters
 * above U+00FF are escaped, as IAM requires. */
json_t *policy_spell(const json_t *document, bool is_latin);

#endif
