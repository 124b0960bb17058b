#include "jobs/witness_key.h"

#include "base/log.h"
#include "replication/groups/witness_seal.h"
#include "storage/directory_seal.h"

static void note_witness(void *arg, const struct peer_region *region) {
    *(bool *)arg |= peer_region_is_witness(region);
}

bool witness_key_is_missing(const struct job_host *host) {
    bool knows_witness = false, exists = true;

    peer_regions_each(host->regions, note_witness, &knows_witness);
    struct view *view = knows_witness ? view_new(host->engine) : NULL;
    const bool is_read = view != NULL && witness_key_exists(view, &exists) == OK;

    view_free(view);
    return is_read && !exists;
}

/* The command expects that the entry is absent, so it never replaces a key. */
static void propose(struct job *job, Redoubt__DirectoryEntry *entry) {
    Redoubt__DirectoryChange change = REDOUBT__DIRECTORY_CHANGE__INIT;
    Redoubt__DirectoryExpected absent = REDOUBT__DIRECTORY_EXPECTED__INIT, *expected = &absent;
    struct directory_name name;

    CHECK(directory_name_of(&name, entry));
    absent.name = name.text;
    FIELD_SET(&change, now_ms, world_wall_ms(job_host(job)->world));
    change.expected = &expected;
    change.n_expected = 1;
    change.puts = &entry;
    change.n_puts = 1;
    struct proposal *proposal = proposal_new(COMMAND_DIRECTORY_CHANGE, &change.base);

    if (job_propose(job, proposal) == OK) {
        LOG_INFO("directory.witness_key");
    }
    proposal_free(proposal);
}

void witness_key_create(struct job *job) {
    const struct job_host *host = job_host(job);
    Redoubt__WitnessKey key = REDOUBT__WITNESS_KEY__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    struct secret secret;

    if (!secret_init(&secret, KEYRING_KEY)) {
        return;
    }
    AUTO(buf_fini) struct buf sealed;

    buf_init(&sealed, LIMIT_DIRECTORY_ENTRY);
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_WITNESS_KEY;
    entry.witness_key = &key;
    key.has_id = true;
    world_random(host->world, &key.id, sizeof(key.id));
    world_random(host->world, secret.data, secret.len);
    const enum errc code =
        directory_secret_seal(host->keyring, LEVEL_OF_WITNESSES, &entry, &secret, &sealed);

    secret_fini(&secret);
    if (code == OK) {
        FIELD_SET(&key, secret, ((ProtobufCBinaryData){sealed.len, sealed.data}));
        propose(job, &entry);
    }
}
