/* The settings that the directory stores for many nodes (docs/settings.md), and what a node reports
 * about its own settings. server/reload.c applies them. Any thread may call these functions. */
#ifndef API_SHARED_SETTINGS_H
#define API_SHARED_SETTINGS_H

#include "storage/directory.h"

#include <pthread.h>

/* The scope of the settings for every region. No region can have this name. */
#define SETTINGS_OF_ALL "all"

/* The stored settings that apply to one region. Both entries are owned, and may be NULL. */
struct shared_settings {
    Redoubt__DirectoryEntry *of_all, *of_region;
};

/* Call shared_settings_fini on *ret, even after an error. */
MUSTCHECK enum errc shared_settings_read(const struct view *view, const char *region,
                                         struct shared_settings *ret);
void shared_settings_fini(struct shared_settings *settings);
/* Returns the borrowed value of SECTION.KEY in one entry, or NULL. `entry` may be NULL. */
const char *settings_entry_find(const Redoubt__DirectoryEntry *entry, const char *name);
/* Returns the region's value if it has one, or else the value for all regions, or else NULL. */
const char *shared_settings_find(const struct shared_settings *settings, const char *name);

/* A witness follows only the settings for metrics and the log. The others name the deployment's
 * networks and destinations, which it need not know. */
bool setting_is_for_witness(const char *name);
/* Removes the settings that a witness does not use (see setting_is_for_witness). */
void shared_settings_narrow(struct shared_settings *settings);

/* Checks the new value of one setting. `settings` has all values after the change. */
typedef enum errc setting_check_fn(const struct shared_settings *settings, const char *name,
                                   const char *value, struct err *err);

/* Lists are separated by commas. They name settings, and have no values, because other regions read
 * this report. */
struct settings_report {
    bool is_there;
    char refused[256];    /* the node could not apply their new values */
    char overridden[256]; /* the node's file has another value than the stored one */
    char digests[768];    /* NAME=DIGEST for each shared setting that is not at its default */
    char hosts[384];      /* the names in the API's certificate; "" if they do not fit */
    bool has_audit_copy;  /* the audit trail goes to syslog or to a URL */
    bool is_renewal_failing;
};

enum { WITNESS_SETTINGS_MAX = 16 * 1024 };

/* The main thread publishes the report, and requests read it. In a witness, a job also leaves the
 * stored settings for the main thread. */
struct settings_board {
    pthread_mutex_t lock;
    struct settings_report report;
    bool has_received;
    size_t received_len;
    uint8_t received[WITNESS_SETTINGS_MAX]; /* an encoded WitnessSettings */
};

void settings_board_init(struct settings_board *board);
void settings_board_fini(struct settings_board *board);
void settings_board_publish(struct settings_board *board, const struct settings_report *report);
/* Accepts NULL, and then reports nothing. */
void settings_board_read(struct settings_board *board, struct settings_report *ret);

void settings_board_receive(struct settings_board *board, const uint8_t *data, size_t len);
/* Returns false if no valid settings have been received. *ret must be zeroed. */
MUSTCHECK bool settings_board_read_received(struct settings_board *board,
                                            struct shared_settings *ret);

#endif
