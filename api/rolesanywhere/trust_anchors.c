/* A trust anchor lists certificate authorities whose certificates an account accepts. This server
 * sends no notifications about expiring certificates, so it stores only settings that disable them.
 * It does not record subjects, and refuses the operations on them. */
#include "api/rolesanywhere/anywhere_resource.h"
#include "crypto/pki/pki_trust.h"
#include "model/levels.h"

#include <string.h>

#define BUNDLE "CERTIFICATE_BUNDLE"

struct source_data {
    const char *certificates;
    const char *authority_arn;
};

struct source {
    const char *type;
    void *data;
};

struct notification {
    struct opt_bool enabled;
    const char *event, *channel, *configured_by;
    struct opt_int threshold;
};

static const struct str_rule type_rule = {
    .values = (const char *const[]){"AWS_ACM_PCA", BUNDLE, "SELF_SIGNED_REPOSITORY", NULL}};
static const struct str_rule event_rule = {
    .values =
        (const char *const[]){"CA_CERTIFICATE_EXPIRY", "END_ENTITY_CERTIFICATE_EXPIRY", NULL}};
static const struct str_rule channel_rule = {.values = (const char *const[]){"ALL", NULL}};

#define DATA_SHAPE(flags)                                                                          \
    ANYWHERE_SHAPE(struct source_data,                                                             \
                   ANYWHERE_FIELD(struct source_data, STR, certificates, "x509CertificateData",    \
                                  flags, 1, 16000, NULL),                                          \
                   ANYWHERE_FIELD(struct source_data, STR, authority_arn, "acmPcaArn", F_NONE, 0,  \
                                  SHAPE_NO_MAX, NULL))
#define SOURCE_SHAPE(shape)                                                                        \
    ANYWHERE_SHAPE(                                                                                \
        struct source,                                                                             \
        ANYWHERE_FIELD(struct source, STR, type, "sourceType", F_NONE, 0, SHAPE_NO_MAX,            \
                       &type_rule),                                                                \
        ANYWHERE_FIELD(struct source, STRUCT, data, "sourceData", F_NONE, 0, SHAPE_NO_MAX, shape))

/* A request's text is kept out of errors and audit records, because a user may paste a private key
 * by mistake. The audit trail gets the accepted certificates from the reply. */
static const struct shape data_shape = DATA_SHAPE(F_UNTOLD);
static const struct shape source_shape = SOURCE_SHAPE(&data_shape);
static const struct shape shown_data_shape = DATA_SHAPE(F_NONE);
static const struct shape shown_source_shape = SOURCE_SHAPE(&shown_data_shape);

#define NOTIFICATION(...) ANYWHERE_FIELD(struct notification, __VA_ARGS__)
#define NOTIFICATION_KEY                                                                           \
    NOTIFICATION(STR, event, "event", F_REQ, 0, SHAPE_NO_MAX, &event_rule),                        \
        NOTIFICATION(STR, channel, "channel", F_NONE, 0, SHAPE_NO_MAX, &channel_rule)

static const struct shape notification_key_shape =
    ANYWHERE_SHAPE(struct notification, NOTIFICATION_KEY);
static const struct shape notification_shape = ANYWHERE_SHAPE(
    struct notification, NOTIFICATION(BOOL, enabled, "enabled", F_REQ, 0, SHAPE_NO_MAX, NULL),
    NOTIFICATION_KEY, NOTIFICATION(INT, threshold, "threshold", F_NONE, 1, 360, NULL));
static const struct shape shown_notification_shape = ANYWHERE_SHAPE(
    struct notification, NOTIFICATION(BOOL, enabled, "enabled", F_NONE, 0, SHAPE_NO_MAX, NULL),
    NOTIFICATION_KEY, NOTIFICATION(INT, threshold, "threshold", F_NONE, 0, SHAPE_NO_MAX, NULL),
    NOTIFICATION(STR, configured_by, "configuredBy", F_NONE, 0, SHAPE_NO_MAX, NULL));

static const struct shape detail_shape = ANYWHERE_SHAPE(
    struct anywhere_detail, ANYWHERE_SHOWN_COMMON("trustAnchor"),
    ANYWHERE_SHOWN(STRUCT, source, "source", &shown_source_shape),
    ANYWHERE_SHOWN(LIST, notifications, "notificationSettings", &shown_notification_shape));
static const struct shape reply_shape = ANYWHERE_SHAPE(
    struct anywhere_reply, ANYWHERE_ANSWER(STRUCT, detail, "trustAnchor", &detail_shape));

static void describe(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                     struct anywhere_detail *ret) {
    struct source *source = arena_alloc(context->arena, sizeof(*source));
    struct source_data *data = arena_alloc(context->arena, sizeof(*data));

    if (source != NULL && data != NULL) {
        data->certificates = entry->trust_anchor->certificates;
        *source = (struct source){.type = BUNDLE, .data = data};
        ret->source = source;
    }
    const Redoubt__TrustAnchor *anchor = entry->trust_anchor;
    struct notification *items =
        arena_alloc(context->arena, (anchor->n_notifications + 1) * sizeof(*items));

    ret->notifications = (struct shape_list){.present = true, .items = items};
    for (size_t i = 0; items != NULL && i < anchor->n_notifications; i++) {
        const Redoubt__NotificationSetting *setting = anchor->notifications[i];

        items[ret->notifications.n++] = (struct notification){
            .enabled = op_bool(false),
            .event = setting->event,
            .channel = "ALL",
            .configured_by = anchor->resource->account,
            .threshold = {.present = setting->has_threshold, .value = setting->threshold}};
    }
}

const struct anywhere_kind anywhere_trust_anchors = {.kind = DIRECTORY_TRUST_ANCHOR,
                                                     .word = "trust-anchor",
                                                     .noun = "trust anchor",
                                                     .quota = 50,
                                                     .describe = describe};

static enum errc set_source(struct op_context *context, const struct source *source,
                            Redoubt__TrustAnchor *anchor) {
    const struct source_data *data = source->data;

    if (data == NULL || data->certificates == NULL || data->authority_arn != NULL ||
        (source->type != NULL && strcmp(source->type, BUNDLE) != 0)) {
        return err_set(context->err, ERR_VALIDATION,
                       "This server supports only the source type " BUNDLE ". Put the certificates "
                       "of the CA, in PEM, into sourceData.x509CertificateData.");
    }
    if (strstr(data->certificates, "PRIVATE KEY-----") != NULL) {
        return err_set(context->err, ERR_VALIDATION,
                       "x509CertificateData contains a private key, which everybody who may read "
                       "the trust anchor could see. Send only the certificates of the CA.");
    }
    anchor->certificates = op_lend(data->certificates);
    /* `redoubt apply` checks the expiry itself (api/iam/apply/identity_anywhere.c). */
    return pki_bundle_check(data->certificates, context->pending == NULL ? context->now_ms : 0,
                            context->err);
}

static void drop_notification(Redoubt__TrustAnchor *anchor, const char *event) {
    size_t n = 0;

    for (size_t i = 0; i < anchor->n_notifications; i++) {
        if (anchor->notifications[i]->event != NULL &&
            strcmp(anchor->notifications[i]->event, event) != 0) {
            anchor->notifications[n++] = anchor->notifications[i];
        }
    }
    anchor->n_notifications = n;
}

static enum errc put_notification(struct op_context *context, const struct notification *given,
                                  Redoubt__TrustAnchor *anchor) {
    Redoubt__NotificationSetting *setting = arena_alloc(context->arena, sizeof(*setting));

    drop_notification(anchor, given->event);
    Redoubt__NotificationSetting **list = arena_alloc(
        context->arena, (anchor->n_notifications + 1) * sizeof(Redoubt__NotificationSetting *));
    if (setting == NULL || list == NULL) {
        return op_no_memory(context);
    }
    redoubt__notification_setting__init(setting);
    setting->event = op_lend(given->event);
    setting->has_threshold = given->threshold.present;
    setting->threshold = (uint32_t)given->threshold.value;
    for (size_t i = 0; i < anchor->n_notifications; i++) {
        list[i] = anchor->notifications[i];
    }
    list[anchor->n_notifications++] = setting;
    anchor->notifications = list;
    return OK;
}

/* A region of a lower level accepts a disabled setting without storing it, as release 0.3.0 did. */
static enum errc set_notifications(struct op_context *context, const struct shape_list *list,
                                   Redoubt__TrustAnchor *anchor) {
    const struct notification *items = list->items;
    unsigned level = 0;
    enum errc code = view_level(context->view, &level);

    for (size_t i = 0; code == OK && i < list->n; i++) {
        if (items[i].enabled.value) {
            return err_set(context->err, ERR_VALIDATION,
                           "This server sends no notifications about expiring certificates. Leave "
                           "out notificationSettings, or disable %s.",
                           items[i].event);
        }
        if (level >= LEVEL_OF_NOTIFICATION_SETTINGS) {
            code = put_notification(context, &items[i], anchor);
        }
    }
    return code == OK ? OK : err_default(context->err, code);
}

static enum errc refuse_distribution_points(struct op_context *context,
                                            const struct anywhere_request *in) {
    return in->checks_distribution_points.value
               ? err_set(context->err, ERR_VALIDATION,
                         "This server does not fetch CRLs from distribution points, so it would "
                         "accept revoked certificates. Leave out crlDpRevocationEnabled, and "
                         "upload each CRL with ImportCrl.")
               : OK;
}

static enum errc create(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    Redoubt__TrustAnchor *anchor = arena_alloc(context->arena, sizeof(*anchor));
    struct anywhere_item item;
    enum errc code = anywhere_begin(context, &anywhere_trust_anchors, in, &item);

    if (code != OK || anchor == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    redoubt__trust_anchor__init(anchor);
    anchor->resource = item.resource;
    item.entry->who_case = REDOUBT__DIRECTORY_ENTRY__WHO_TRUST_ANCHOR;
    item.entry->trust_anchor = anchor;
    if (item.replaced != NULL) { /* the revocation lists stay in force */
        *anchor = *item.replaced->trust_anchor;
        anchor->resource = item.resource;
    }
    code = set_source(context, in->source, anchor);
    code = code == OK ? refuse_distribution_points(context, in) : code;
    code = code == OK ? set_notifications(context, &in->notifications, anchor) : code;
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

static enum errc update(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    struct anywhere_item item;
    enum errc code = anywhere_edit(context, in, &item);

    code = code == OK ? refuse_distribution_points(context, in) : code;
    if (code == OK && in->source != NULL) {
        code = set_source(context, in->source, item.entry->trust_anchor);
    }
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

/* The anchor's revocation lists go with it, because they cannot be moved to another anchor. */
static enum errc delete_anchor(struct op_context *context, const void *in, struct op_command *ret) {
    struct anywhere_item item;
    enum errc code = anywhere_find(context, in, &item);

    if (code != OK) {
        return code;
    }
    const Redoubt__TrustAnchor *anchor = item.entry->trust_anchor;

    iam_delete(item.change, item.entry);
    for (size_t i = 0; code == OK && i < anchor->n_crl_ids; i++) {
        Redoubt__DirectoryEntry *crl = NULL;

        code = iam_read(context, item.change, DIRECTORY_REVOCATION_LIST, anchor->crl_ids[i], &crl);
        if (code == OK && crl != NULL) {
            iam_delete(item.change, crl);
        }
    }
    return code == OK ? iam_propose(context, item.change, item.entry, ret) : code;
}

static enum errc list(struct op_context *context, const void *in, void *out) {
    return anywhere_list(context, &anywhere_trust_anchors, in, out);
}

static enum errc put_notifications(struct op_context *context, const void *in_any,
                                   struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    struct anywhere_item item;
    enum errc code = anywhere_edit(context, in, &item);

    if (code == OK) {
        code = set_notifications(context, &in->notifications, item.entry->trust_anchor);
    }
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

static enum errc reset_notifications(struct op_context *context, const void *in_any,
                                     struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    const struct notification *keys = in->notifications.items;
    struct anywhere_item item;
    const enum errc code = anywhere_edit(context, in, &item);

    for (size_t i = 0; code == OK && i < in->notifications.n; i++) {
        drop_notification(item.entry->trust_anchor, keys[i].event);
    }
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

static enum errc refuse_subjects(struct op_context *context, const void *in, void *out) {
    return err_set(context->err, ERR_VALIDATION,
                   "This server keeps no records of subjects. The audit trail has an event "
                   "CreateSession for each use of a certificate.");
}

#define ID(place) ANYWHERE_ID_IN(place, anchor_id, "trustAnchorId")
#define SOURCE(flags)                                                                              \
    ANYWHERE_MEMBER(STRUCT, source, "source", flags, 0, SHAPE_NO_MAX, &source_shape)
#define NOTIFICATIONS(wire, flags, shape)                                                          \
    ANYWHERE_MEMBER(LIST, notifications, wire, flags, 0, 50, shape)
#define LIMITED ANYWHERE_ALIAS, ANYWHERE_FLAG(checks_distribution_points, "crlDpRevocationEnabled")
#define PATH    "/trustanchor/{trustAnchorId}"

static const struct shape id_shape = ANYWHERE_SHAPE(struct anywhere_request, ID(F_IN_PATH));

const struct op op_rolesanywhere_create_trust_anchor = ANYWHERE_CREATE(
    "CreateTrustAnchor", "POST /trustanchors", "Trust a certificate authority", create,
    ANYWHERE_IN(ANYWHERE_NAME(F_REQ), SOURCE(F_REQ), ANYWHERE_FLAG(enabled, "enabled"),
                ANYWHERE_TAGS(F_NONE), LIMITED,
                NOTIFICATIONS("notificationSettings", F_NONE, &notification_shape)),
    &reply_shape);
const struct op op_rolesanywhere_get_trust_anchor = ANYWHERE_GET(
    "GetTrustAnchor", "GET " PATH, "A trust anchor and its certificates", &id_shape, &reply_shape);
const struct op op_rolesanywhere_list_trust_anchors =
    ANYWHERE_LIST("ListTrustAnchors", "GET /trustanchors", "The trust anchors of the account", list,
                  ANYWHERE_OUT_LIST("trustAnchors", &detail_shape));
const struct op op_rolesanywhere_update_trust_anchor = ANYWHERE_CHANGE(
    "UpdateTrustAnchor", "PATCH " PATH, "Change the name or the certificates of a trust anchor",
    update, ANYWHERE_IN(ID(F_IN_PATH), ANYWHERE_NAME(F_NONE), SOURCE(F_NONE), LIMITED),
    &reply_shape);
const struct op op_rolesanywhere_enable_trust_anchor = ANYWHERE_CHANGE(
    "EnableTrustAnchor", "POST " PATH "/enable", "Accept the certificates of a trust anchor",
    anywhere_enable, &id_shape, &reply_shape);
const struct op op_rolesanywhere_disable_trust_anchor = ANYWHERE_CHANGE(
    "DisableTrustAnchor", "POST " PATH "/disable", "Refuse new sessions for a trust anchor",
    anywhere_disable, &id_shape, &reply_shape);
const struct op op_rolesanywhere_delete_trust_anchor =
    ANYWHERE_CHANGE("DeleteTrustAnchor", "DELETE " PATH, "Delete a trust anchor and its CRLs",
                    delete_anchor, &id_shape, &reply_shape);
const struct op op_rolesanywhere_put_notification_settings = ANYWHERE_CHANGE(
    "PutNotificationSettings", "PATCH /put-notifications-settings",
    "Store settings that disable notifications. Enabling one is refused: this server sends none",
    put_notifications,
    ANYWHERE_IN(ID(F_NONE), NOTIFICATIONS("notificationSettings", F_REQ, &notification_shape)),
    &reply_shape);
const struct op op_rolesanywhere_reset_notification_settings =
    ANYWHERE_CHANGE("ResetNotificationSettings", "PATCH /reset-notifications-settings",
                    "Forget the settings of notifications, which stay off", reset_notifications,
                    ANYWHERE_IN(ID(F_NONE), NOTIFICATIONS("notificationSettingKeys", F_REQ,
                                                          &notification_key_shape)),
                    &reply_shape);
const struct op op_rolesanywhere_list_subjects =
    ANYWHERE_LIST("ListSubjects", "GET /subjects", "Always refused: subjects are not recorded",
                  refuse_subjects, NULL);
const struct op op_rolesanywhere_get_subject = ANYWHERE_OP(
    "GetSubject", "GET /subject/{subjectId}", "Always refused: subjects are not recorded",
    .class = OP_READ, .in = ANYWHERE_IN(ANYWHERE_ID_IN(F_IN_PATH, name, "subjectId")),
    .errors = ERRS_NONE, .read = refuse_subjects);
