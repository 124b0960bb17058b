/* Formats durations and sizes for people to read. These functions are pure and thread-safe. */
#ifndef SERVER_COMMAND_AGE_TEXT_H
#define SERVER_COMMAND_AGE_TEXT_H

#include <stdint.h>

enum { AGE_TEXT = 32 };

/* Writes "850 ms", "12.3 s", "4 min", "3 h" or "5 d", or "-" if `ms` < 0. Returns `out`. */
const char *age_text(char out[AGE_TEXT], int64_t ms);

enum { SIZE_TEXT = 32 };

/* Formats a size, as in "512 bytes" or "1.5 MiB". Returns `out`. */
const char *size_text(char out[SIZE_TEXT], uint64_t bytes);
#endif
