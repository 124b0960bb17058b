/* Takes the steps of `redoubt rekey`, and waits for the nodes in between. Every step can be
 * repeated, and the deployment works between any two of them. */
#ifndef SERVER_SETUP_REKEY_STEPS_H
#define SERVER_SETUP_REKEY_STEPS_H

#include "api/status/overview.h"
#include "server/setup/rekey_plan.h"

/* A zeroed run is ready once it has `cli`. */
struct rekey_run {
    struct cli *cli;
    struct rekey_plan plan;
    json_t *survey, *nodes; /* owned; the last response of ExchangeAuthority, and its reports */
    struct overview overview;
    char awaited[OVERVIEW_SENTENCE]; /* the command has waited for this since `awaited_ms` */
    uint64_t awaited_ms;
    bool has_announced;
    bool has_new_material; /* rekey_replace_keys has seen all KMS keys rotate */
    bool is_dry;
};

void rekey_run_fini(struct rekey_run *run);

/* Reads `overview`. */
MUSTCHECK enum errc rekey_read_status(struct rekey_run *run, struct err *err);
/* Returns this region's record of the theft in `overview`, which is zeroed if none is open. */
const struct exposure_report *rekey_own_exposure(const struct rekey_run *run);

/* Creates an order, and asks the nodes whether they can follow it. Changes nothing on them. */
MUSTCHECK enum errc rekey_prepare(struct rekey_run *run, struct err *err);
/* Removes the stolen nodes from this region, and makes the peers refuse the stolen sites. */
MUSTCHECK enum errc rekey_shut_out(struct rekey_run *run, struct err *err);
/* Takes the order to its end. Sets the exit status instead if clients need the new authority. */
MUSTCHECK enum errc rekey_exchange(struct rekey_run *run, struct err *err);
/* Stores the record of the order's theft. */
MUSTCHECK enum errc rekey_open_record(struct rekey_run *run, struct err *err);
/* Replaces the directory's keys, and waits a while for the KMS keys. */
MUSTCHECK enum errc rekey_replace_keys(struct rekey_run *run, struct err *err);
/* Calls one step of ReplaceKeys, for all its pages. */
MUSTCHECK enum errc rekey_call_step(struct rekey_run *run, const char *how, struct err *err);

#endif
