/* Recognizes text that stands in for a secret's value: the ciphertext of a tool that encrypts
 * files, or a placeholder that a tool replaces on deployment. Only a tool's full syntax counts, so
 * that no password is refused by chance. No result quotes the text. Any thread. */
#ifndef TRANSFER_FILES_STAND_INS_H
#define TRANSFER_FILES_STAND_INS_H

#include "transfer/moved_secret.h"

#include <stdbool.h>
#include <stddef.h>

#define STAND_IN_ARGO                                                                              \
    "a placeholder of Argo CD's Vault plugin: fill it in, as in `argocd-vault-plugin generate "    \
    "FILE | redoubt import kubernetes -`"

/* Returns what the text is and what to do about it, as a static phrase that begins with a noun, or
 * NULL for an ordinary value. */
const char *stand_in_find(const char *text, size_t len);
/* Refuses the secret with such a phrase. */
void stand_in_refuse(struct moved_secret *secret, const char *phrase);
/* Refuses the secret if the value is a stand-in, or is JSON with a string that is one. Returns
 * false if memory runs out. */
MUSTCHECK bool stand_in_judge(struct moved_secret *secret, const char *text, size_t len);

#endif
