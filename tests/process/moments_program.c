/* States of a region's past as its backups have them, for test_backup_moments.py.
 *
 *     moments_program CONFIG SCRATCH
 *
 * Each line of standard input is a moment in milliseconds since 1970. Answers with lines:
 *     moment MS INDEX EXACT BACKUP          EXACT: 1, or 0 where the log ends before
 *     secret NAME CURRENT VERSIONS DESCRIPTION TAGS        "-" for what there is not
 *     alias NAME
 *     end
 * or "error CODE MESSAGE". What it writes lies in SCRATCH, and is gone after each answer. */
#include "backup/rebuild.h"
#include "base/folder.h"
#include "server/cli/backup_source.h"
#include "storage/view.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct telling {
    struct view *view;
    const char *account;
};

static const char *current_of(const Redoubt__Secret *secret) {
    for (size_t i = 0; i < secret->n_versions; i++) {
        for (size_t j = 0; j < secret->versions[i]->n_stages; j++) {
            if (strcmp(secret->versions[i]->stages[j], "AWSCURRENT") == 0) {
                return secret->versions[i]->id;
            }
        }
    }
    return "-";
}

static bool tell_secret(void *arg, const Redoubt__Secret *secret) {
    const char *description = secret->description;

    (void)arg;
    (void)printf("secret %s %s %zu %s %zu\n", secret->name, current_of(secret), secret->n_versions,
                 description != NULL && description[0] != '\0' ? description : "-", secret->n_tags);
    return true;
}

static bool tell_alias(void *arg, const char *alias, const char *key_id) {
    (void)arg, (void)key_id;
    (void)printf("alias %s\n", alias);
    return true;
}

static bool tell_account(void *arg, const char *account) {
    struct telling *telling = arg;

    CHECK(view_each_secret(telling->view, account, 0, tell_secret, telling) == OK);
    CHECK(view_each_alias(telling->view, account, "", tell_alias, telling) == OK);
    return true;
}

static void tell(const struct rebuilt *rebuilt, int64_t at_ms) {
    struct telling telling = {.view = view_new(rebuilt->engine)};

    (void)printf("moment %" PRId64 " %" PRIu64 " %d %s\n", at_ms, rebuilt->index, rebuilt->is_exact,
                 rebuilt->backup);
    CHECK(telling.view != NULL);
    CHECK(view_each_account(telling.view, "", tell_account, &telling) == OK);
    view_free(telling.view);
    (void)printf("end\n");
}

static void answer(const struct backup_source *source, const char *region, const char *path,
                   int64_t at_ms) {
    const struct rebuild_options options = {
        .repository = source->repository, .region = region, .path = path, .at_ms = at_ms};
    struct rebuilt rebuilt;
    struct err err;

    if (state_rebuild(&options, &rebuilt, &err) != OK) {
        (void)printf("error %s %s\n", errc_name(err.code), err.message);
    } else {
        tell(&rebuilt, at_ms);
        engine_close(rebuilt.engine);
        CHECK(folder_remove(path, &err) == OK);
    }
    (void)fflush(stdout);
}

int main(int argc, char **argv) {
    struct backup_source source = {.from = NULL};
    struct config *config = NULL;
    char line[64];
    struct err err;
    enum errc code;

    if (argc != 3) {
        return 2;
    }
    code = config_load(argv[1], &config, &err);
    if (code == OK) {
        source.config = config;
        code = backup_source_open(&source, &err);
        while (code == OK && fgets(line, sizeof(line), stdin) != NULL) {
            answer(&source, config->region, argv[2], strtoll(line, NULL, 10));
        }
        code = backup_source_close(&source, code, &err);
    }
    if (code != OK) {
        (void)fprintf(stderr, "%s\n", err.message);
    }
    config_free(config);
    return code == OK ? 0 : 1;
}
