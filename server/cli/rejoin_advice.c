/* Collects the regions that promoted their replicas of this region's secrets, and prints the
 * commands with which the operator can resolve the duplicates. */
#include "server/cli/rejoin_advice.h"

#include "base/check.h"
#include "base/print.h"

#include <stdio.h>
#include <string.h>

void rejoin_advice_add(struct rejoin_advice *advice, const struct failover_row *row) {
    advice->has_replicas = advice->has_replicas || row->replicas[0] != '\0';
    for (size_t i = 0; i < advice->n_regions; i++) {
        if (strcmp(advice->regions[i], row->region) == 0) {
            return;
        }
    }
    if (advice->n_regions < ARRAY_LEN(advice->regions)) {
        (void)snprintf(advice->regions[advice->n_regions++], sizeof(advice->regions[0]), "%s",
                       row->region);
    }
}

static void print_several(const struct rejoin_advice *advice) {
    print(stdout, "\nSeveral regions have promoted: ");
    for (size_t i = 0; i < advice->n_regions; i++) {
        print(stdout, "%s%s", i > 0 ? ", " : "", advice->regions[i]);
    }
    print(stdout, ". A secret has a row for each, with its own MISSED.\n"
                  "The survivor is the region that your clients have written to since. A return "
                  "from another one installs old values.\n");
}

void rejoin_advice_print(const struct rejoin_advice *advice, const char *own,
                         bool may_omit_regions) {
    const bool is_clear = advice->n_regions == 1 && !may_omit_regions;

    print(stdout,
          "\nEach of them lives on elsewhere, by itself. MISSED: changes that were made here "
          "and never got there.\nIt does not rotate here until you decide what becomes of it:\n\n"
          "  both stay       redoubt region rejoin --config FILE --keep NAME,... | --keep-all\n"
          "  delete it here  redoubt region rejoin --config FILE --delete NAME,... | --delete-all\n"
          "  take the other  in %s: redoubt region return %s --config FILE --overwrite "
          "NAME,... | --all\n",
          is_clear ? advice->regions[0] : "the survivor", own);
    if (advice->n_regions > 1) {
        print_several(advice);
    }
    if (may_omit_regions) {
        print(stdout,
              "\nThe list may be incomplete: below level 8, %s records only one of the regions "
              "that promoted a secret.\nAnother region may be the survivor, and may have missed "
              "more. `redoubt region return %s` in each region lists what it promoted.\n",
              own, own);
    }
    if (advice->has_replicas) {
        print(stdout,
              "\nOne with REPLICAS LEFT can be neither deleted nor overwritten before those are "
              "gone: RemoveRegionsFromReplication here.\n");
    }
}
