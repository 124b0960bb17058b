/* The hosts for which a certificate is valid. Any thread may call these functions. */
#ifndef CRYPTO_TLS_TLS_HOSTS_H
#define CRYPTO_TLS_TLS_HOSTS_H

#include "crypto/tls/tls.h"

/* Calls `visit` for each DNS name and IP address of the first certificate in the file, in the
 * certificate's order and in the form that a URL has. Wildcards and the names that only nodes use
 * are left out. A file that cannot be read has no hosts. */
void tls_hosts_each(const char *cert_path, void (*visit)(void *arg, const char *host), void *arg);

/* A list is a text whose hosts are separated by commas or blanks. Case does not matter. */

/* Finds the next host, and advances *list. Returns false at the end. */
bool tls_hosts_next(const char **list, const char **ret_host, size_t *ret_len);
bool tls_hosts_have(const char *list, const char *host, size_t len);
/* Returns true if `list` has all hosts of `others`. */
bool tls_hosts_cover(const char *list, const char *others);
/* Appends one word, unless `list` has it. Returns false if the word does not fit. */
bool tls_hosts_append(char *list, size_t size, const char *host, size_t len);
/* Appends the hosts of `others` that `list` lacks. Returns false if they do not fit. */
bool tls_hosts_add(char list[TLS_HOSTS_MAX + 1], const char *others);

#endif
