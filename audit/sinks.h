/* The kinds of sinks. Each returns a running sink, or NULL and an error when it can never work; one
 * that does not work now is tried again and again. Internal to audit/, except for the check. */
#ifndef AUDIT_SINKS_H
#define AUDIT_SINKS_H

#include "audit/sink.h"

/* Lines in a file of mode 0600. When it would become too large it is put aside as `path.1`, what
 * was that as `path.2` and so on; the oldest goes. A file that was deleted or moved away is begun
 * anew at its name. */
struct file_sink_options {
    const char *path; /* borrowed, as the rest */
    uint64_t bytes;
    unsigned files;
    bool sync;
    void (*lost_cb)(void *arg); /* a file had gone when it was to be written to; sink's thread */
    void *arg;
};
struct sink *file_sink_new(const struct file_sink_options *options, const struct sink_owner *owner,
                           struct err *err);

/* A message of RFC 5424 for each record. `place`: unix:PATH, udp:HOST:PORT, tcp:HOST:PORT (counted
 * octets). A datagram counts as taken when it was sent. */
struct sink *syslog_sink_new(const char *place, const struct sink_owner *owner, struct err *err);
/* Whether syslog_sink_new would take the place. Sends nothing. */
MUSTCHECK enum errc syslog_place_check(const char *place, struct err *err);

/* POST of application/x-ndjson, many records a call; any 2xx takes them. */
struct sink *http_sink_new(const char *url, const struct sink_owner *owner, struct err *err);
/* Checks that http_sink_new would accept the URL. Sends nothing. */
MUSTCHECK enum errc http_sink_check(const char *url, struct err *err);

#endif
