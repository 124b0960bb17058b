/* Reads the directory's record of the last theft of a node (docs/stolen.md), and decides what the
 * thief may still have. Any thread may call these functions. */
#ifndef STORAGE_INCIDENT_H
#define STORAGE_INCIDENT_H

#include "crypto/keyring.h"
#include "storage/directory.h"

enum { INCIDENT_NAMES = 512, INCIDENT_CREDENTIALS = 256 };

/* A copy of the record Incident, which storage/directory.proto explains. */
struct incident {
    bool is_there, is_accepted;
    int64_t started_ms, closed_ms, keys_ms, safe_ms, rotate_ms;
    char stolen[INCIDENT_NAMES], regions[INCIDENT_NAMES];
    uint64_t credentials[INCIDENT_CREDENTIALS];
    size_t n_credentials;
    uint8_t token_salt[KEYRING_SALT];
};

/* Zeroes *ret if there is no record. */
MUSTCHECK enum errc view_incident(const struct view *view, struct incident *ret);
/* Returns the time before which all material of KMS keys counts as stolen, or 0. */
int64_t incident_keys_ms(const struct view *view);

bool incident_exposes_access_key(const struct incident *incident, const Redoubt__AccessKey *key);
bool incident_exposes_machine(const struct incident *incident, const Redoubt__Machine *machine);
/* `version` may be NULL. */
bool incident_exposes_version(const struct incident *incident, const Redoubt__Secret *secret,
                              const Redoubt__Version *version);

#endif
