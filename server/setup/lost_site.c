#include "server/setup/lost_site.h"

#include "api/status/overview_judge.h"
#include "base/print.h"
#include "base/shell.h"

#include <string.h>

static enum errc check_levels(const struct overview *overview, struct err *err) {
    const struct overview_region *low = judge_find_region_below(overview, LEVEL_OF_GENERATIONS);

    if (low == NULL) {
        return OK;
    }
    (void)err_set(err, ERR_LEVEL,
                  "%s is at level %u, and needs level %d to tell a site from its replacement.",
                  low->region, (unsigned)low->level, LEVEL_OF_GENERATIONS);
    return err_advise(err, ADVICE_LEVEL_TOO_LOW, low->region, "node raise-level");
}

/* A group takes over without a majority once all its members answer, even if they are empty. An
 * operator must therefore accept the loss of writes before the second site is replaced. */
static const struct group_summary *find_stopped_group(const struct overview *overview) {
    const struct group_summary *identities = judge_find_identities(overview);

    for (size_t i = 0; i < overview->n_regions; i++) {
        for (size_t k = 0; k < overview->regions[i].n_groups; k++) {
            const struct group_summary *group = &overview->regions[i].groups[k];

            if (overview_group_source(overview, group) == group &&
                !overview_group_is_writable(overview, group)) {
                return group;
            }
        }
    }
    return identities != NULL && !judge_are_identities_writable(overview, identities) ? identities
                                                                                      : NULL;
}

enum errc lost_site_check(const struct overview *overview, const char *site, const char *home,
                          struct err *err) {
    const struct overview_region *region = judge_find_region(overview, site);

    if (region == NULL) {
        return err_set(err, ERR_RESOURCE_NOT_FOUND, "%s is not a peer of %s any more", site,
                       overview->region);
    }
    if (region->answers || region->is_running || region->reached_by[0] != '\0') {
        return err_set(
            err, ERR_RESOURCE_EXISTS,
            "%s is not lost: it answers %s. To replace it anyway, stop all its servers first", site,
            region->reached_by[0] != '\0' ? region->reached_by : overview->region);
    }
    const struct group_summary *stopped = find_stopped_group(overview);
    const enum errc code = check_levels(overview, err);

    if (code != OK || region->is_witness) {
        return code;
    }
    if (stopped != NULL) {
        return err_set(
            err, ERR_INVALID_REQUEST,
            "the failover group %s takes no writes, and may need what only %s has. Let it "
            "take writes first, as `redoubt status` says",
            stopped->name, site);
    }
    return strcmp(home, site) != 0
               ? OK
               : err_set(
                     err, ERR_INVALID_REQUEST,
                     "%s is the home of the users, keys and policies. Move the home first: redoubt "
                     "region move-home %s --force",
                     site, SHELL(overview->region));
}

int64_t lost_site_next_generation(const json_t *row, int64_t now_ms) {
    const int64_t known = member_int(row, "generation");

    return now_ms / 1000 > known ? now_ms / 1000 : known + 1;
}

enum errc lost_site_retire(struct server *server, const json_t *row, int64_t generation,
                           struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("region", member_text(row, "name"));

    member_set(request, "addresses",
               json_sprintf("%s%s", member_bool(row, "witness") ? WITNESS_PREFIX : "",
                            member_text(row, "addresses")));
    member_set(request, "generation", json_integer(generation));
    return server_retry(server, "AddRegion", request, NULL, err);
}

void lost_site_describe(const struct overview *overview, const char *site) {
    const struct region_risks risks = overview_last_risks(overview, site);
    const struct overview_region *holder = judge_find_replicas(overview, site);
    char secrets[COUNT_TEXT], keys[COUNT_TEXT];

    print(stderr, "The former machines of %s are refused from now on.\n", site);
    if (judge_find_region(overview, site)->is_witness) {
        return;
    }
    if (!risks.is_there) {
        print(stderr,
              "It is not known whether %s had secrets or KMS keys that no other region has.\n",
              site);
    } else if (risks.secrets + risks.keys > 0) {
        print(stderr, "At its last report, %s had %s and %s that no other region has.\n", site,
              count_text(secrets, risks.secrets, "secret", "secrets"),
              count_text(keys, risks.keys, "KMS key", "KMS keys"));
    } else {
        print(stderr,
              "At its last report, %s had no secret or KMS key that the other regions lack.\n",
              site);
    }
    if (!risks.is_there || risks.secrets > 0) {
        print(stderr,
              "To get such secrets from its backups, run on the new machine: redoubt backup "
              "restore-secret '*' --deleted --at TIME --root-key FORMER_ROOT_KEY\n");
    }
    if (holder != NULL) {
        print(stderr,
              "To write the secrets that had their primary in %s, run in %s: redoubt region "
              "promote %s\n",
              site, holder->region, SHELL(site));
    }
}
