/* The OpenID Connect providers that an account trusts (api/access/web_identity.h). */
#include "api/access/open_id_provider.h"
#include "api/iam/iam_replies.h"
#include "api/iam/iam_resources.h"

#include <string.h>

#define HTTPS "https://"

enum { CLIENTS_MAX = 100, THUMBPRINTS_MAX = 5 };

static bool thumbprint_matches(const char *text) {
    return text[strspn(text, "0123456789abcdefABCDEF")] == '\0';
}

static const struct str_rule client_rule = {.min = 1, .max = 255};
static const struct str_rule thumbprint_rule = {.min = 40, .max = 40};

#define CLIENT IAM_TEXT(client, "ClientID", F_REQ, 1, 255, NULL)
#define THUMBPRINTS(flags)                                                                         \
    IAM_MEMBER(STRS, thumbprints, "ThumbprintList", flags, 0, SHAPE_NO_MAX, &thumbprint_rule)

static const struct shape listed_shape =
    IAM_SHAPE(struct iam_entity, IAM_SHOWN(struct iam_entity, STR, arn, "Arn", NULL));

static enum errc target_new(struct op_context *context, const void *in, struct op_target *ret) {
    const char *url = ((const struct iam_request *)in)->url;

    url += strncmp(url, HTTPS, strlen(HTTPS)) == 0 ? strlen(HTTPS) : 0;
    ret->arn = iam_provider_arn(context, url);
    return op_done(context);
}

static enum errc add_client(struct op_context *context, Redoubt__OpenIdProvider *provider,
                            const char *client) {
    char **grown;
    if (iam_text_index(provider->client_ids, provider->n_client_ids, client) <
        provider->n_client_ids) {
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

static bool count_one(struct op_context *context, void *arg, const Redoubt__DirectoryEntry *entry) {
    (*(size_t *)arg)++;
    return true;
}

static enum errc check_room(struct op_context *context) {
    size_t count = 0;
    const struct iam_walk walk = {.kind = DIRECTORY_OPEN_ID_PROVIDER,
                                  .max = OPEN_ID_PROVIDERS_MAX,
                                  .show = count_one,
                                  .arg = &count};
    const char *last;
    enum errc code = iam_walk(context, &walk, &last);

    return code != OK || count < OPEN_ID_PROVIDERS_MAX
               ? code
               : err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                         "Cannot exceed quota for OpenIdConnectProvidersPerAccount: %d",
                         OPEN_ID_PROVIDERS_MAX);
}

static enum errc create(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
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
    struct iam_reply *out = out_any;

    out->name = iam_provider_arn(context, provider->url);
    out->list = iam_tags_out(context, provider->tags, provider->n_tags);
    return op_done(context);
}

static enum errc get(struct op_context *context, const void *in, void *out_any) {
    const Redoubt__OpenIdProvider *provider;
    struct iam_reply *out = out_any;
    struct iam_resource resource;
    enum errc code = iam_find(context, in, &resource);

    if (code != OK) {
        return code;
    }
    provider = resource.entry->open_id_provider;
    *out = (struct iam_reply){
        .name = provider->url,
        .names = {.present = true,
                  .items = (const char **)(uintptr_t)provider->client_ids,
                  .n = provider->n_client_ids},
        .thumbprints = {.present = true,
                        .items = (const char **)(uintptr_t)provider->thumbprints,
                        .n = provider->n_thumbprints},
        .created = op_time(provider->has_created_ms, provider->created_ms),
        .list = iam_tags_out(context, provider->tags, provider->n_tags),
    };
    return op_done(context);
}

struct page {
    struct iam_entity items[OPEN_ID_PROVIDERS_MAX];
    size_t n;
};

static bool show(struct op_context *context, void *arg, const Redoubt__DirectoryEntry *entry) {
    struct page *page = arg;

    page->items[page->n++].arn = iam_provider_arn(context, entry->open_id_provider->url);
    return true;
}

static enum errc list(struct op_context *context, const void *in, void *out) {
    struct page *page = arena_alloc(context->arena, sizeof(*page));
    const struct iam_walk walk = {.kind = DIRECTORY_OPEN_ID_PROVIDER,
                                  .max = OPEN_ID_PROVIDERS_MAX,
                                  .show = show,
                                  .arg = page};
    const char *last;
    enum errc code = page != NULL ? iam_walk(context, &walk, &last) : op_no_memory(context);

    if (code == OK) {
        ((struct iam_reply *)out)->list =
            (struct shape_list){.present = true, .items = page->items, .n = page->n};
    }
    return code;
}

static enum errc delete_provider(struct op_context *context, const void *in,
                                 struct op_command *ret) {
    struct iam_resource provider;
    enum errc code = iam_edit(context, in, &provider);

    return code == OK ? iam_remove(context, &provider, ret) : code;
}

static enum errc add_client_id(struct op_context *context, const void *in_any,
                               struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource provider;
    enum errc code = iam_edit(context, in, &provider);

    code = code == OK ? add_client(context, provider.entry->open_id_provider, in->client) : code;
    return code == OK ? iam_save(context, &provider, ret) : code;
}

/* Removing an unknown client id succeeds. */
static enum errc remove_client_id(struct op_context *context, const void *in_any,
                                  struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource resource;
    enum errc code = iam_edit(context, in, &resource);
    Redoubt__OpenIdProvider *provider;
    size_t at;

    if (code != OK) {
        return code;
    }
    provider = resource.entry->open_id_provider;
    at = iam_text_index(provider->client_ids, provider->n_client_ids, in->client);
    if (at < provider->n_client_ids) {
        iam_drop(provider->client_ids, &provider->n_client_ids, at);
    }
    return iam_save(context, &resource, ret);
}

static enum errc update_thumbprints(struct op_context *context, const void *in_any,
                                    struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource provider;
    enum errc code = iam_edit(context, in, &provider);

    if (code == OK) {
        code = set_thumbprints(context, provider.entry->open_id_provider, &in->thumbprints);
    }
    return code == OK ? iam_save(context, &provider, ret) : code;
}

const struct op op_iam_create_open_id_connect_provider = IAM_OP(
    "CreateOpenIDConnectProvider", "Trust the tokens of an OpenID Connect provider",
    .class = OP_WRITE, .target = target_new,
    .iam_besides = BESIDES({.action = "iam:TagOpenIDConnectProvider", .member = "Tags"}),
    .in = IAM_IN(IAM_TEXT(url, "Url", F_REQ, 1, 255, NULL),
                 IAM_MEMBER(STRS, clients, "ClientIDList", F_NONE, 0, SHAPE_NO_MAX, &client_rule),
                 THUMBPRINTS(F_NONE), IAM_TAGS(F_NONE), IAM_REFUSED("ContextProvider"),
                 IAM_REFUSED("IdentityCenterInstanceArn")),
    .out = IAM_OUT(IAM_ANSWER(STR, name, "OpenIDConnectProviderArn", NULL),
                   IAM_ANSWER(LIST, list, "Tags", &iam_tag_shape)),
    .errors = ERRS(ERR_INVALID_INPUT, ERR_ENTITY_EXISTS, ERR_IAM_LIMIT_EXCEEDED), .prepare = create,
    .reply = reply_created);
const struct op op_iam_get_open_id_connect_provider = IAM_READ(
    "GetOpenIDConnectProvider", "An OpenID Connect provider", get, IAM_IN(IAM_PROVIDER),
    IAM_OUT(IAM_ANSWER(STR, name, "Url", NULL), IAM_ANSWER(STRS, names, "ClientIDList", NULL),
            IAM_ANSWER(STRS, thumbprints, "ThumbprintList", NULL),
            IAM_ANSWER(TIME, created, "CreateDate", NULL),
            IAM_ANSWER(LIST, list, "Tags", &iam_tag_shape)),
    ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_list_open_id_connect_providers =
    IAM_OP("ListOpenIDConnectProviders", "OpenID Connect providers of the account",
           .class = OP_READ, .in = &op_nothing_shape,
           .out = IAM_OUT(IAM_ANSWER(LIST, list, "OpenIDConnectProviderList", &listed_shape)),
           .errors = ERRS_NONE, .read = list);
const struct op op_iam_delete_open_id_connect_provider =
    IAM_WRITE("DeleteOpenIDConnectProvider", "Stop trusting an OpenID Connect provider",
              delete_provider, IAM_IN(IAM_PROVIDER), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_add_client_id_to_open_id_connect_provider =
    IAM_WRITE("AddClientIDToOpenIDConnectProvider", "Add a client ID to an OpenID Connect provider",
              add_client_id, IAM_IN(IAM_PROVIDER, CLIENT), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT,
              ERR_IAM_LIMIT_EXCEEDED);
const struct op op_iam_remove_client_id_from_open_id_connect_provider = IAM_WRITE(
    "RemoveClientIDFromOpenIDConnectProvider", "Remove a client ID from an OpenID Connect provider",
    remove_client_id, IAM_IN(IAM_PROVIDER, CLIENT), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_update_open_id_connect_provider_thumbprint = IAM_WRITE(
    "UpdateOpenIDConnectProviderThumbprint",
    "Replace the certificate thumbprints of an OpenID Connect provider", update_thumbprints,
    IAM_IN(IAM_PROVIDER, THUMBPRINTS(F_REQ)), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
