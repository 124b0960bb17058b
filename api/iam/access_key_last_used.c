/* GetAccessKeyLastUsed, and the member RoleLastUsed of GetRole. Programs delete what is reported as
 * unused, so neither says "never" or an old date while the uses of a region are missing. */
#include "api/access/used_keys.h"
#include "api/iam/iam_resources.h"
#include "base/iso_time.h"
#include "base/shell.h"
#include "base/shifted_world.h"
#include "replication/key_use_page.h"

#include <string.h>

/* A key that is younger than this has had no time to be reported by another region. */
enum { NEW_KEY_MS = 10 * 1000 };

struct last_used {
    struct opt_int date;
    const char *service;
    const char *region;
};

static const struct shape last_used_shape =
    IAM_SHAPE(struct last_used, IAM_SHOWN(struct last_used, TIME, date, "LastUsedDate", NULL),
              IAM_SHOWN(struct last_used, STR, service, "ServiceName", NULL),
              IAM_SHOWN(struct last_used, STR, region, "Region", NULL));

/* *ret is NULL if the account has no such key. */
static enum errc look_up(struct op_context *context, const char *id, Redoubt__AccessKey **ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = iam_read(context, NULL, DIRECTORY_ACCESS_KEY, id, &entry);

    *ret = entry != NULL && strcmp(entry->access_key->account, context->account) == 0
               ? entry->access_key
               : NULL;
    return code;
}

static enum errc check_level(struct op_context *context) {
    unsigned level = 0;
    const enum errc code = view_level(context->view, &level);

    if (code != OK || level >= LEVEL_OF_ACCESS_KEY_USES) {
        return code != OK ? err_default(context->err, code) : OK;
    }
    return err_set(context->err, ERR_UNAVAILABLE,
                   "Region %s is at level %u, but uses of access keys are recorded only from level "
                   "%d. Upgrade all nodes of that region, then run: redoubt node raise-level",
                   context->region, level, LEVEL_OF_ACCESS_KEY_USES);
}

/* Takes the later of the stored use and of the use that this node has not stored yet. */
static enum errc find_use(struct op_context *context, const char *id, int64_t created_ms,
                          struct last_used *ret) {
    Redoubt__AccessKeyUse *stored = NULL;
    struct used_key recent;
    const bool has_recent =
        used_keys_find(context->used_keys, id, &recent) && recent.used_ms >= created_ms;
    const enum errc code = view_access_key_use(context->view, id, &stored);

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (stored != NULL && !op_keep(context->arena, stored)) {
        return op_no_memory(context);
    }
    *ret = (struct last_used){.service = "N/A", .region = "N/A"};
    if (has_recent && (stored == NULL || recent.used_ms >= stored->used_ms)) {
        *ret = (struct last_used){op_int(recent.used_ms), aws_services[recent.service].name,
                                  context->region};
    } else if (stored != NULL) {
        *ret = (struct last_used){op_int(stored->used_ms), stored->service, stored->region};
    }
    return OK;
}

static enum errc refuse_unheard(struct op_context *context, const char *key_id, const char *region,
                                const struct last_used *known) {
    char date[ISO_TIME] = "";

    if (known->date.present) {
        iso_time(known->date.value, date);
    }
    return err_set(context->err, ERR_UNAVAILABLE,
                   "The last use of %s is not known, because region %s has not reported its uses "
                   "of access keys. That region cannot be reached, or is below level %d. %s%s. Try "
                   "again later. If the region is lost for good, run: redoubt region remove %s",
                   key_id, region, LEVEL_OF_ACCESS_KEY_USES,
                   known->date.present ? "The latest known use was at " : "No use is known so far",
                   date, SHELL(region));
}

static enum errc check_all_heard(struct op_context *context, const char *id, int64_t created_ms,
                                 const struct last_used *known) {
    const bool is_recent = known->date.present
                               ? context->now_ms - known->date.value < KEY_USES_STALE_MS
                               : context->now_ms - created_ms < NEW_KEY_MS;
    Redoubt__AccessKeyUseHead *head = NULL;
    char peer[LIMIT_REGION_NAME + 1] = "";

    if (is_recent || !context->shares_identities) {
        return OK;
    }
    enum errc code = view_access_key_use_head(context->view, &head);

    if (code != OK) {
        return err_default(context->err, code);
    }
    while (code == OK && key_uses_next_peer(context->regions, peer)) {
        const char *lacking = key_uses_lacking(head, peer, world_real_ms(context->world));

        code = lacking != NULL ? refuse_unheard(context, id, lacking, known) : OK;
    }
    redoubt__access_key_use_head__free_unpacked(head, NULL);
    return code;
}

static enum errc get_last_used(struct op_context *context, const void *in_any, void *out_any) {
    const struct iam_request *in = in_any;
    struct iam_reply *out = out_any;
    struct last_used *last_used = arena_alloc(context->arena, sizeof(*last_used));
    Redoubt__AccessKey *key;
    enum errc code = look_up(context, in->key_id, &key);

    if (code == OK && key == NULL) {
        return err_set(context->err, ERR_NO_SUCH_ENTITY,
                       "The Access Key with id %s cannot be found.", in->key_id);
    }
    if (code != OK || last_used == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    out->name = key->user;
    out->entity = last_used;
    code = check_level(context);
    code = code == OK ? find_use(context, key->id, key->created_ms, last_used) : code;
    return code == OK ? check_all_heard(context, key->id, key->created_ms, last_used) : code;
}

/* GetRole must work while a region is away, so an uncertain RoleLastUsed is left out. */
enum errc iam_role_last_used(struct op_context *context, const Redoubt__DirectoryEntry *role,
                             struct iam_entity *ret) {
    struct iam_entity *shown = arena_alloc(context->arena, sizeof(*shown));
    const int64_t created_ms = role->role->created_ms;
    struct directory_name name;
    struct last_used use;
    unsigned level = 0;
    enum errc code = shown != NULL ? view_level(context->view, &level) : ERR_NO_MEMORY;

    if (code != OK || level < LEVEL_OF_ROLE_USES || !directory_name_of(&name, role)) {
        return code == OK ? OK : err_default(context->err, code);
    }
    code = find_use(context, name.text, created_ms, &use);
    code = code == OK ? check_all_heard(context, name.text, created_ms, &use) : code;
    if (code == OK) {
        *shown =
            (struct iam_entity){.changed = use.date, .name = use.date.present ? use.region : NULL};
        ret->last_use = shown;
    }
    return code == ERR_UNAVAILABLE ? (context->err->code = OK) : code;
}

/* Makes the access key's owner the resource for authorization. If the key does not exist, *ret is
 * left unchanged. */
static enum errc target_owner(struct op_context *context, const void *in, struct op_target *ret) {
    Redoubt__AccessKey *key;
    enum errc code = look_up(context, ((const struct iam_request *)in)->key_id, &key);

    return code == OK && key != NULL
               ? iam_target(context, &(struct iam_request){.user = key->user}, ret)
               : code;
}

const struct op op_iam_get_access_key_last_used = IAM_OP(
    "GetAccessKeyLastUsed", "When, for which service and in which region a key was last used",
    .class = OP_READ, .target = target_owner, .in = IAM_IN(IAM_KEY_ID),
    .out = IAM_OUT(IAM_ANSWER(STR, name, "UserName", NULL),
                   IAM_ANSWER(STRUCT, entity, "AccessKeyLastUsed", &last_used_shape)),
    .errors = ERRS(ERR_NO_SUCH_ENTITY), .read = get_last_used);
