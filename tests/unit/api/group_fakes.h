/* Replaces storage/groups/groups.c in programs that have no store. The region has no failover
 * groups unless a test fills `fake_groups`. */
#ifndef TESTS_UNIT_API_GROUP_FAKES_H
#define TESTS_UNIT_API_GROUP_FAKES_H

#include "api/routing/request_kms.h"
#include "storage/groups/groups.h"

/* The records belong to the test, so the release functions free nothing. */
static struct {
    Redoubt__Groups *groups;
    Redoubt__GroupLog *log;
    Redoubt__GroupPending *pending; /* applies to every name */
} fake_groups;

void groups_release(Redoubt__Groups **groups) {
}
void group_log_release(Redoubt__GroupLog **log) {
}
void group_pending_release(Redoubt__GroupPending **pending) {
}

/* No group owns a KMS key. */
Redoubt__Group *groups_find_keys(const Redoubt__Groups *groups, const char *account) {
    return NULL;
}
Redoubt__Group *groups_find_owner(const Redoubt__Groups *groups, const Redoubt__Key *key) {
    return NULL;
}
enum errc view_owned_key(const struct view *view, const Redoubt__Group *group, const char *name,
                         const char *region, Redoubt__Key **ret) {
    *ret = NULL;
    return OK;
}
enum errc view_common_key(const struct view *view, const Redoubt__Group *group, const char *name,
                          const char *region, Redoubt__Key **ret) {
    return view_owned_key(view, group, name, region, ret);
}
enum errc request_kms_subject(const struct request *request, const struct view *view,
                              const Redoubt__Groups *groups, struct kms_subject *ret) {
    *ret = (struct kms_subject){.kind = SUBJECT_REGIONAL};
    return OK;
}
enum errc request_kms_coverage(const struct request *request, const struct view *view,
                               enum coverage *ret) {
    *ret = COVERAGE_NONE;
    return OK;
}
enum errc request_kms_group_of_write(struct request *request, const struct view *view,
                                     struct group_lookup *ret, const char **ret_name) {
    *ret = (struct group_lookup){.role = GROUP_OUTSIDE};
    return OK;
}
enum errc request_kms_check_read(struct request *request, const struct view *view) {
    return OK;
}
enum errc request_kms_refuse_late(struct request *request) {
    return ERR_NOT_PRIMARY;
}

enum errc view_groups(const struct view *view, Redoubt__Groups **ret) {
    *ret = fake_groups.groups;
    return OK;
}

enum errc view_all_groups(const struct view *view, Redoubt__Groups **ret) {
    return view_groups(view, ret);
}

enum errc view_identity_group(const struct view *view, Redoubt__Groups **ret) {
    *ret = NULL;
    return OK;
}

enum errc view_group_log(const struct view *view, uint64_t id, Redoubt__GroupLog **ret) {
    *ret = fake_groups.log;
    return OK;
}

enum errc view_group_tombstone(const struct view *view, uint64_t id, const char *name,
                               uint64_t *ret) {
    *ret = 0;
    return OK;
}

enum errc view_group_pending(const struct view *view, uint64_t id, const char *name,
                             Redoubt__GroupPending **ret) {
    *ret = fake_groups.pending;
    return OK;
}

enum errc view_group_head(const struct view *view, uint64_t id, uint64_t *ret) {
    *ret = 0;
    return OK;
}

enum errc view_each_group_change(const struct view *view, uint64_t id, uint64_t after,
                                 bool (*each)(void *arg, uint64_t stamp,
                                              const Redoubt__GroupChange *change),
                                 void *arg) {
    return OK;
}

enum errc view_each_group_pending(const struct view *view, uint64_t id, const char *after,
                                  bool (*each)(void *arg, const Redoubt__GroupPending *pending),
                                  void *arg) {
    if (fake_groups.pending != NULL) {
        (void)each(arg, fake_groups.pending);
    }
    return OK;
}

#endif
