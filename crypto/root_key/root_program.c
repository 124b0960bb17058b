/* A root key from a program of the operator's: for a cloud's key service, a vault, a TPM. What it
 * prints is bounded, and so is its time. */
#include "base/child.h"
#include "base/limits.h"
#include "crypto/root_key/root_source_inner.h"

enum errc root_program_run(const char *path, const atomic_bool *is_cancelled, struct secret *ret,
                           struct err *err) {
    const struct child_run run = {.path = path,
                                  .output_max = LIMIT_ROOT_TEXT - 1,
                                  .timeout_ms = LIMIT_ROOT_PROGRAM_MS,
                                  .is_cancelled = is_cancelled,
                                  .is_part_of_server = true};
    struct err why = {.message = ""};
    const enum errc code = child_run(&run, ret, &why);

    return code == OK || code == ERR_NO_MEMORY
               ? code
               : err_set(err, ERR_IO, "the root key program %s failed: %s", path, why.message);
}
