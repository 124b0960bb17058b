/* Sends libevent's own warnings to the log, so that standard error has one format. */
#ifndef API_HTTP_HTTP_LOG_H
#define API_HTTP_HTTP_LOG_H

/* Call before any thread uses libevent. */
void http_log_take_over(void);

#endif
