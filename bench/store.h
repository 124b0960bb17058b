/* Helpers for the benchmarks of a node's store: a scratch folder, a store full of secrets, and rows
 * that report the cost of a step.
 *
 * A failure ends the program; nothing here is for production. One thread. */
#ifndef BENCH_STORE_H
#define BENCH_STORE_H

#include "storage/engine/engine.h"

#include <stdint.h>

struct path {
    char text[512];
};
/* A new folder in TMPDIR, removed with all that is in it. */
void scratch_make(void);
void scratch_remove(void);
/* One that another process of the benchmark has made. */
void scratch_use(const char *folder);
const char *scratch_folder(void);
struct path in(const char *name);

void must(enum errc code, const struct err *err);

/* Around a step: then its row says time, processor time, bytes a second (where there are bytes) and
 * the peak of memory since step_begin. */
void step_begin(void);
void step_end(const char *what, uint64_t bytes);
void print_head(void);

enum { STORE_VALUE = 1024 };
/* The secrets of these numbers, each with a new value, 64 a commit: at the index behind the last
 * one and on. Returns the last index. */
uint64_t store_fill(struct engine *engine, uint64_t index, uint64_t first, uint64_t last,
                    uint64_t step);
uint64_t store_hash(struct engine *engine);

/* All files of a folder, one after the other: read, written, synced. Returns their bytes. */
uint64_t copy_synced(const char *from, const char *to);

#endif
