/* The OpenID Connect providers whose tokens can assume an account's roles (access/web_identity.h).
 */
#include "api/access/open_id_provider.h"
#include "api/iam/iam_replies.h"
#include "api/iam/iam_resources.h"
#include "model/partition.h"

#include <string.h>

#define HTTPS "https://"

enum { PROVIDERS_MAX = 100, CLIENTS_MAX = 100, THUMBPRINTS_MAX = 5 };

struct asked {
    const char *arn;
    const char *url;
    const char *client;
    struct str_list clients;
    struct str_list thumbprints;
    struct shape_list tags;
    struct str_list keys;
    struct opt_int max_items;
    const char *marker;
    struct opt_bool refused;
};

struct told {
    const char *arn;
    const char *url;
    struct str_list clients;
    struct str_list thumbprints;
    struct opt_int created;
    struct shape_list tags;
    struct shape_list providers;
    struct opt_bool is_truncated;
    const char *marker;
};

static bool thumbprint_matches(const char *text) {
    return text[strspn(text, "0123456789abcdefABCDEF")] == '\0';
}

static const struct str_rule client_rule = {.min = 1, .max = 255};
static const struct str_rule thumbprint_rule = {.min = 40, .max = 40};

#define ASKED(...) IAM_FIELD(struct asked, __VA_ARGS__)
#define TOLD(...)  IAM_SHOWN(struct told, __VA_ARGS__)
#define IN(...)    (&(const struct shape)IAM_SHAPE(struct asked, __VA_ARGS__))
#define OUT(...)   (&(const struct shape)IAM_SHAPE(struct told, __VA_ARGS__))

#define ARN        ASKED(STR, arn, "OpenIDConnectProviderArn", F_REQ, 20, 2048, NULL)
#define CLIENT     ASKED(STR, client, "ClientID", F_REQ, 1, 255, NULL)
#define THUMBPRINTS(flags)                                                                         \
    ASKED(STRS, thumbprints, "ThumbprintList", flags, 0, SHAPE_NO_MAX, &thumbprint_rule)
#define TAGS(flags) ASKED(LIST, tags, "Tags", flags, 0, LIMIT_IAM_TAGS, &iam_tag_shape)

static const struct shape listed_shape = IAM_SHAPE(struct told, TOLD(STR, arn, "Arn", NULL));

static const char *arn_of(struct op_context *context, const char *url) {
    return iam_arn(context, context->account, "oidc-provider/", "", url);
}

/* Returns the URL in the ARN, or NULL if the ARN does not name a provider in this account. */
static const char *url_in(struct op_context *context, const char *arn) {
    const char *head = arn_of(context, "");
    const char *own = arn_behind_partition(arn);
    const char *wanted = head != NULL ? arn_behind_partition(head) : NULL;

    return own != NULL && wanted != NULL && strncmp(own, wanted, strlen(wanted)) == 0 &&
                   own[strlen(wanted)] != '\0'
               ? own + strlen(wanted)
               : NULL;
}

static enum errc find(struct op_context *context, struct iam_change *change, const char *arn,
                      struct iam_resource *ret) {
    const char *url = url_in(context, arn);
    char id[OPEN_ID_PROVIDER_ID + 1];
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code;

    if (strstr(arn, ":oidc-provider/") == NULL) {
        return err_set(context->err, ERR_INVALID_INPUT, "Invalid ARN: %s", arn);
    }
    open_id_provider_id(url != NULL ? url : "", id);
    code = iam_read(context, change, DIRECTORY_OPEN_ID_PROVIDER, id, &entry);
    if (code == OK && entry == NULL) {
        return err_set(context->err, ERR_NO_SUCH_ENTITY,
                       "OpenIDConnect Provider not found for arn %s", arn);
    }
    *ret =
        (struct iam_resource){.kind = DIRECTORY_OPEN_ID_PROVIDER, .entry = entry, .change = change};
    if (code == OK) {
        ret->tags = &entry->open_id_provider->tags;
        ret->n_tags = &entry->open_id_provider->n_tags;
    }
    return code;
}

static enum errc edit(struct op_context *context, const struct asked *in,
                      struct iam_resource *ret) {
    struct iam_change *change = iam_change_new(context);

    return change != NULL ? find(context, change, in->arn, ret) : op_no_memory(context);
}

static enum errc target(struct op_context *context, const void *in_any, struct op_target *ret) {
    const struct asked *in = in_any;
    struct iam_resource resource;
    enum errc code;

    if (in->arn == NULL) {
        const char *url = in->url;
        url += strncmp(url, HTTPS, strlen(HTTPS)) == 0 ? strlen(HTTPS) : 0;
        ret->arn = arn_of(context, url);
        return op_done(context);
    }
    ret->arn = in->arn;
    code = find(context, NULL, in->arn, &resource);
    if (code == OK) {
        ret->tags = *resource.tags;
        ret->n_tags = *resource.n_tags;
    }
    return code == ERR_NO_SUCH_ENTITY || code == ERR_INVALID_INPUT ? OK : code;
}

static bool has_text(char *const *texts, size_t n, const char *text, size_t *ret_at) {
    for (size_t i = 0; i < n; i++) {
        if (strcmp(texts[i], text) == 0) {
            *ret_at = i;
            return true;
        }
    }
    return false;
}

static enum errc add_client(struct op_context *context, Redoubt__OpenIdProvider *provider,
                            const char *client) {
    char **grown;
    size_t at;

    if (has_text(provider->client_ids, provider->n_client_ids, client, &at)) {
        return OK;
    }
    if (provider->n_client_ids >= CLIENTS_MAX) {
        return err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                       "Cannot exceed quota for ClientIdsPerOpenIdConnectProvider: %d",
                       CLIENTS_MAX);
    }
    grown = iam_with_room(context, provider->client_ids, provider->n_client_ids);
    if (grown == NULL) {
        return op_no_memory(context);
    }
    grown[provider->n_client_ids++] = op_lend(client);
    provider->client_ids = grown;
    return OK;
}

static enum errc set_thumbprints(struct op_context *context, Redoubt__OpenIdProvider *provider,
                                 const struct str_list *from) {
    if (from->n > THUMBPRINTS_MAX) {
        return err_set(context->err, ERR_INVALID_INPUT,
                       "Thumbprint list must contain fewer than %d entries.", THUMBPRINTS_MAX + 1);
    }
    for (size_t i = 0; i < from->n; i++) {
        if (!thumbprint_matches(from->items[i])) {
            return err_set(context->err, ERR_INVALID_INPUT,
                           "A thumbprint must be a SHA-1 hash in hexadecimal digits: %s",
                           from->items[i]);
        }
    }
    provider->thumbprints = (char **)(uintptr_t)from->items;
    provider->n_thumbprints = from->n;
    return OK;
}

/* Accepts "https://HOST[:PORT][/PATH]". A token's issuer must equal this URL byte for byte. */
static bool is_url(const char *url) {
    static const char allowed[] = LETTERS_AND_DIGITS "-._~:/%+,=@!$&'()*;";
    const char *rest = url + strlen(HTTPS);
    size_t host;

    if (strncmp(url, HTTPS, strlen(HTTPS)) != 0) {
        return false;
    }
    host = strcspn(rest, "/");
    return host > 0 && strspn(rest, LETTERS_AND_DIGITS "-.:") == host &&
           rest[strspn(rest, allowed)] == '\0';
}

struct count {
    size_t n;
};

static bool count_one(struct op_context *context, void *arg, const Redoubt__DirectoryEntry *entry) {
    ((struct count *)arg)->n++;
    return true;
}

static enum errc check_room(struct op_context *context) {
    struct count count = {.n = 0};
    const struct iam_walk walk = {
        .kind = DIRECTORY_OPEN_ID_PROVIDER, .max = PROVIDERS_MAX, .show = count_one, .arg = &count};
    const char *last;
    enum errc code = iam_walk(context, &walk, &last);

    return code != OK || count.n < PROVIDERS_MAX
               ? code
               : err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                         "Cannot exceed quota for OpenIdConnectProvidersPerAccount: %d",
                         PROVIDERS_MAX);
}

static enum errc create(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct asked *in = in_any;
    Redoubt__OpenIdProvider *provider = arena_alloc(context->arena, sizeof(*provider));
    Redoubt__DirectoryEntry *entry = arena_alloc(context->arena, sizeof(*entry));
    struct iam_resource made = {
        .kind = DIRECTORY_OPEN_ID_PROVIDER, .entry = entry, .change = iam_change_new(context)};
    Redoubt__DirectoryEntry *former = NULL;
    char *id = arena_alloc(context->arena, OPEN_ID_PROVIDER_ID + 1);
    enum errc code;

    if (context->arena->failed) {
        return op_no_memory(context);
    }
    if (!is_url(in->url)) {
        return err_set(context->err, ERR_INVALID_INPUT, "Invalid Open ID Connect Provider URL");
    }
    redoubt__open_id_provider__init(provider);
    redoubt__directory_entry__init(entry);
    entry->who_case = REDOUBT__DIRECTORY_ENTRY__WHO_OPEN_ID_PROVIDER;
    entry->open_id_provider = provider;
    made.tags = &provider->tags;
    made.n_tags = &provider->n_tags;
    provider->account = op_lend(context->account);
    provider->url = op_lend(in->url + strlen(HTTPS));
    open_id_provider_id(provider->url, id);
    provider->id = id;
    provider->has_created_ms = true;
    provider->created_ms = context->now_ms;
    code = iam_read(context, made.change, DIRECTORY_OPEN_ID_PROVIDER, id, &former);
    if (code == OK && former != NULL) {
        return err_set(context->err, ERR_ENTITY_EXISTS, "Provider with url %s already exists.",
                       in->url);
    }
    code = code == OK ? check_room(context) : code;
    for (size_t i = 0; code == OK && i < in->clients.n; i++) {
        code = add_client(context, provider, in->clients.items[i]);
    }
    code = code == OK ? set_thumbprints(context, provider, &in->thumbprints) : code;
    code = code == OK ? iam_add_tags(context, &in->tags, &made) : code;
    return code == OK ? iam_save(context, &made, ret) : code;
}

static enum errc reply_created(struct op_context *context, const void *in,
                               const Redoubt__Result *result, void *out_any) {
    const Redoubt__OpenIdProvider *provider =
        ((const Redoubt__DirectoryEntry *)context->made)->open_id_provider;
    struct told *out = out_any;

    out->arn = arn_of(context, provider->url);
    out->tags = iam_tags_out(context, provider->tags, provider->n_tags);
    return op_done(context);
}

static enum errc get(struct op_context *context, const void *in_any, void *out_any) {
    const struct asked *in = in_any;
    const Redoubt__OpenIdProvider *provider;
    struct told *out = out_any;
    struct iam_resource resource;
    enum errc code = find(context, NULL, in->arn, &resource);

    if (code != OK) {
        return code;
    }
    provider = resource.entry->open_id_provider;
    *out = (struct told){
        .url = provider->url,
        .clients = {.present = true,
                    .items = (const char **)(uintptr_t)provider->client_ids,
                    .n = provider->n_client_ids},
        .thumbprints = {.present = true,
                        .items = (const char **)(uintptr_t)provider->thumbprints,
                        .n = provider->n_thumbprints},
        .created = op_time(provider->has_created_ms, provider->created_ms),
        .tags = iam_tags_out(context, provider->tags, provider->n_tags),
    };
    return op_done(context);
}

struct page {
    struct told items[PROVIDERS_MAX];
    size_t n;
};

static bool show(struct op_context *context, void *arg, const Redoubt__DirectoryEntry *entry) {
    struct page *page = arg;

    page->items[page->n++].arn = arn_of(context, entry->open_id_provider->url);
    return true;
}

static enum errc list(struct op_context *context, const void *in, void *out) {
    struct page *page = arena_alloc(context->arena, sizeof(*page));
    const struct iam_walk walk = {
        .kind = DIRECTORY_OPEN_ID_PROVIDER, .max = PROVIDERS_MAX, .show = show, .arg = page};
    const char *last;
    enum errc code = page != NULL ? iam_walk(context, &walk, &last) : op_no_memory(context);

    if (code == OK) {
        ((struct told *)out)->providers =
            (struct shape_list){.present = true, .items = page->items, .n = page->n};
    }
    return code;
}

static enum errc delete_provider(struct op_context *context, const void *in,
                                 struct op_command *ret) {
    struct iam_resource provider;
    enum errc code = edit(context, in, &provider);

    return code == OK ? iam_remove(context, &provider, ret) : code;
}

static enum errc add_client_id(struct op_context *context, const void *in_any,
                               struct op_command *ret) {
    const struct asked *in = in_any;
    struct iam_resource provider;
    enum errc code = edit(context, in, &provider);

    code = code == OK ? add_client(context, provider.entry->open_id_provider, in->client) : code;
    return code == OK ? iam_save(context, &provider, ret) : code;
}

/* Removing an unknown client id succeeds. */
static enum errc remove_client_id(struct op_context *context, const void *in_any,
                                  struct op_command *ret) {
    const struct asked *in = in_any;
    struct iam_resource resource;
    enum errc code = edit(context, in, &resource);
    Redoubt__OpenIdProvider *provider;
    size_t at;

    if (code != OK) {
        return code;
    }
    provider = resource.entry->open_id_provider;
    if (has_text(provider->client_ids, provider->n_client_ids, in->client, &at)) {
        provider->n_client_ids--;
        memmove(&provider->client_ids[at], &provider->client_ids[at + 1],
                (provider->n_client_ids - at) * sizeof(*provider->client_ids));
    }
    return iam_save(context, &resource, ret);
}

static enum errc update_thumbprints(struct op_context *context, const void *in_any,
                                    struct op_command *ret) {
    const struct asked *in = in_any;
    struct iam_resource provider;
    enum errc code = edit(context, in, &provider);

    if (code == OK) {
        code = set_thumbprints(context, provider.entry->open_id_provider, &in->thumbprints);
    }
    return code == OK ? iam_save(context, &provider, ret) : code;
}

static enum errc tag(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct asked *in = in_any;
    struct iam_resource provider;
    enum errc code = edit(context, in, &provider);

    code = code == OK ? iam_add_tags(context, &in->tags, &provider) : code;
    return code == OK ? iam_save(context, &provider, ret) : code;
}

static enum errc untag(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct asked *in = in_any;
    struct iam_resource provider;
    enum errc code = edit(context, in, &provider);

    if (code != OK) {
        return code;
    }
    iam_remove_tags(&in->keys, &provider);
    return iam_save(context, &provider, ret);
}

static enum errc list_tags(struct op_context *context, const void *in_any, void *out_any) {
    const struct asked *in = in_any;
    const struct iam_request asked = {.marker = in->marker, .max_items = in->max_items};
    struct told *out = out_any;
    struct iam_reply page = {.marker = NULL};
    struct iam_resource provider;
    struct iam_span span = {.n = 0};
    enum errc code = find(context, NULL, in->arn, &provider);

    code = code == OK ? iam_span(context, &asked, *provider.n_tags, &page, &span) : code;
    if (code == OK && span.n > 0) {
        out->tags = iam_tags_out(context, *provider.tags + span.from, span.n);
    }
    out->tags.present = true;
    out->is_truncated = page.is_truncated;
    out->marker = page.marker;
    return code == OK ? op_done(context) : code;
}

#define PROVIDER_OP(called, does, class_, ...)                                                     \
    IAM_OP(called, does, .class = (class_), .target = target, __VA_ARGS__)
#define CHANGES(called, does, function, request, ...)                                              \
    PROVIDER_OP(called, does, OP_WRITE, .prepare = function, .in = request,                        \
                .errors = ERRS(ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT, __VA_ARGS__))

const struct op op_iam_create_open_id_connect_provider = PROVIDER_OP(
    "CreateOpenIDConnectProvider", "Trust the tokens of an OpenID Connect provider", OP_WRITE,
    .iam_besides = BESIDES({.action = "iam:TagOpenIDConnectProvider", .member = "Tags"}),
    .in = IN(ASKED(STR, url, "Url", F_REQ, 1, 255, NULL),
             ASKED(STRS, clients, "ClientIDList", F_NONE, 0, SHAPE_NO_MAX, &client_rule),
             THUMBPRINTS(F_NONE), TAGS(F_NONE),
             SHAPE_REFUSED(ASKED, refused, "ContextProvider"), /* IAM Identity Center only */
             SHAPE_REFUSED(ASKED, refused, "IdentityCenterInstanceArn")),
    .out = OUT(TOLD(STR, arn, "OpenIDConnectProviderArn", NULL),
               TOLD(LIST, tags, "Tags", &iam_tag_shape)),
    .errors = ERRS(ERR_INVALID_INPUT, ERR_ENTITY_EXISTS, ERR_IAM_LIMIT_EXCEEDED), .prepare = create,
    .reply = reply_created);
const struct op op_iam_get_open_id_connect_provider = PROVIDER_OP(
    "GetOpenIDConnectProvider", "An OpenID Connect provider", OP_READ, .in = IN(ARN),
    .out = OUT(TOLD(STR, url, "Url", NULL), TOLD(STRS, clients, "ClientIDList", NULL),
               TOLD(STRS, thumbprints, "ThumbprintList", NULL),
               TOLD(TIME, created, "CreateDate", NULL), TOLD(LIST, tags, "Tags", &iam_tag_shape)),
    .errors = ERRS(ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT), .read = get);
const struct op op_iam_list_open_id_connect_providers =
    IAM_OP("ListOpenIDConnectProviders", "OpenID Connect providers of the account",
           .class = OP_READ, .in = &op_nothing_shape,
           .out = OUT(TOLD(LIST, providers, "OpenIDConnectProviderList", &listed_shape)),
           .errors = ERRS_NONE, .read = list);
const struct op op_iam_delete_open_id_connect_provider =
    CHANGES("DeleteOpenIDConnectProvider", "Stop trusting an OpenID Connect provider",
            delete_provider, IN(ARN), OK);
const struct op op_iam_add_client_id_to_open_id_connect_provider =
    CHANGES("AddClientIDToOpenIDConnectProvider", "Add a client ID to an OpenID Connect provider",
            add_client_id, IN(ARN, CLIENT), ERR_IAM_LIMIT_EXCEEDED);
const struct op op_iam_remove_client_id_from_open_id_connect_provider = CHANGES(
    "RemoveClientIDFromOpenIDConnectProvider", "Remove a client ID from an OpenID Connect provider",
    remove_client_id, IN(ARN, CLIENT), OK);
const struct op op_iam_update_open_id_connect_provider_thumbprint =
    CHANGES("UpdateOpenIDConnectProviderThumbprint",
            "Replace the certificate thumbprints of an OpenID Connect provider", update_thumbprints,
            IN(ARN, THUMBPRINTS(F_REQ)), OK);
const struct op op_iam_tag_open_id_connect_provider = CHANGES(
    "TagOpenIDConnectProvider", "Add tags to an OpenID Connect provider, or change their values",
    tag, IN(ARN, TAGS(F_REQ)), ERR_IAM_LIMIT_EXCEEDED);
const struct op op_iam_untag_open_id_connect_provider =
    CHANGES("UntagOpenIDConnectProvider", "Remove tags from an OpenID Connect provider", untag,
            IN(ARN, ASKED(STRS, keys, "TagKeys", F_REQ, 0, LIMIT_IAM_TAGS, &iam_tag_key_rule)), OK);
const struct op op_iam_list_open_id_connect_provider_tags = PROVIDER_OP(
    "ListOpenIDConnectProviderTags", "Tags of an OpenID Connect provider", OP_READ,
    .in = IN(ARN, ASKED(STR, marker, "Marker", F_NONE, 1, 320, &iam_marker_rule),
             ASKED(INT, max_items, "MaxItems", F_NONE, 1, 1000, NULL)),
    .out = OUT(TOLD(LIST, tags, "Tags", &iam_tag_shape),
               TOLD(BOOL, is_truncated, "IsTruncated", NULL), TOLD(STR, marker, "Marker", NULL)),
    .errors = ERRS(ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT), .read = list_tags);
