/* Finds the operating system's file of trusted certificate authorities. */
#ifndef CRYPTO_TLS_SYSTEM_AUTHORITIES_H
#define CRYPTO_TLS_SYSTEM_AUTHORITIES_H

/* Returns a static path, which does not exist on a system without such a file. Any thread. */
const char *tls_system_authorities(void);

#endif
