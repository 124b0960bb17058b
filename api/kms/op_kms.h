/* What the operations of KMS share: what may be done with a key or an alias, a key's record as
 * reply and as command, messages sealed under it, pages of lists.
 *
 * Everything returned lives in the request's arena, or is released with it by a hook: a handler
 * frees nothing. Functions that return a pointer give NULL only when the arena is out of memory.
 * Worker threads. */
#ifndef API_KMS_OP_KMS_H
#define API_KMS_OP_KMS_H

#include "api/access/kms_key.h"
#include "api/kms/op_kms_shapes.h"
#include "api/operations/op.h"

/* An alias that the caller may make, change or remove: what the operation does to it needs
 * permission beside what it does to the key. ERR_VALIDATION, ERR_ACCESS_DENIED. */
MUSTCHECK enum errc kms_check_alias(struct op_context *context, const void *in, const char *alias);
/* Checks only that the caller may perform `action` on the alias. */
MUSTCHECK enum errc kms_authorize_alias(struct op_context *context, const void *in,
                                        const char *action, const char *alias);
/* Returns the signing region if that is another member, and otherwise NULL. */
char *kms_other_region(const struct op_context *context);

/* --- What may be done with it --------------------------------------------------------------- */

/* ERR_ACCESS_DENIED: the service's own key, which only it uses and changes. */
MUSTCHECK enum errc kms_check_customers(struct op_context *context, const Redoubt__Key *key);
/* A customer's key that can be changed. ERR_KMS_INVALID_STATE: its deletion is pending. */
MUSTCHECK enum errc kms_check_changeable(struct op_context *context, const Redoubt__Key *key);
/* kms_find_key, and then this. */
MUSTCHECK enum errc kms_find_changeable(struct op_context *context, const void *in,
                                        Redoubt__Key **ret);
/* Besides, it is enabled. ERR_KMS_DISABLED. */
MUSTCHECK enum errc kms_find_enabled(struct op_context *context, const void *in,
                                     Redoubt__Key **ret);
/* Everything is in order for a use of the key: it is enabled, the algorithm (NULL: the usual one)
 * is its own, and grant tokens are what CreateGrant gave out. ERR_KMS_DRY_RUN: that was the
 * question.
 */
MUSTCHECK enum errc kms_check_use(struct op_context *context, const Redoubt__Key *key,
                                  const char *algorithm, const struct str_list *grant_tokens,
                                  bool is_dry_run);

/* --- Its record ----------------------------------------------------------------------------- */

/* The command that puts a key in the place of the record that it was made from; `is_new`: there is
 * none. What a handler has replaced in a copy of the record may live in the arena. */
MUSTCHECK enum errc kms_put(struct op_context *context, const Redoubt__Key *key, bool is_new,
                            struct op_command *ret);
/* The same for a change of nothing but the state of the key that `in` is about. */
MUSTCHECK enum errc kms_put_state(struct op_context *context, const void *in,
                                  Redoubt__KeyState state, struct op_command *ret);
/* The command that makes `alias` (`is_new`) or lets it name another key: that of `in`. */
MUSTCHECK enum errc kms_put_alias(struct op_context *context, const void *in, const char *alias,
                                  bool is_new, struct op_command *ret);
struct kms_key_metadata *kms_metadata(struct op_context *context, const Redoubt__Key *key);

/* The tags that the key has with these. ERR_KMS_TAG. */
MUSTCHECK enum errc kms_set_tags(struct op_context *context, const struct shape_list *tags,
                                 Redoubt__Key *key);

/* ERR_KMS_MALFORMED_POLICY: it breaks the grammar or, unless `bypass`, keeps the caller from ever
 * changing it again; ERR_KMS_LIMIT_EXCEEDED: it is too long. */
MUSTCHECK enum errc kms_check_policy(struct op_context *context, const Redoubt__Key *key,
                                     const char *text, bool bypass);
/* A key has one policy, "default". ERR_KMS_NOT_FOUND. */
MUSTCHECK enum errc kms_check_policy_name(struct op_context *context, const char *name);

/* --- Messages under it ---------------------------------------------------------------------- */

/* ERR_VALIDATION: the encryption context is too long. */
MUSTCHECK enum errc kms_seal(struct op_context *context, const Redoubt__Key *key,
                             const struct text_map *encryption, const struct secret *plain,
                             struct secret **ret_ciphertext);
/* ERR_KMS_INVALID_CIPHERTEXT: not of this key, or of another encryption context. */
MUSTCHECK enum errc kms_open(struct op_context *context, const Redoubt__Key *key,
                             const struct text_map *encryption, const struct secret *ciphertext,
                             struct secret **ret_plain);
/* --- Pages of lists ------------------------------------------------------------------------- */

struct kms_page {
    struct op_context *context;
    const char *about; /* what is listed, besides the operation's name */
    size_t max;
    size_t size;               /* of an entry */
    struct list_position from; /* behind this name, or (`seq`) behind so many entries */
    struct shape_list entries;
    const char *name; /* of the last entry, in a list that is in order of names; else "" */
    bool has_more;
    enum errc code; /* the first error in kms_page_skips */
};
/* An empty one. ERR_KMS_INVALID_MARKER. */
MUSTCHECK enum errc kms_page_open(struct op_context *context, const char *about,
                                  struct opt_int limit, size_t usual, const char *marker,
                                  size_t size, struct kms_page *ret);
/* Returns true if the list leaves out this key, because it is regional and this region answers for
 * another member. kms_page_close returns the error of a failed check. */
bool kms_page_skips(struct kms_page *page, const char *account, const char *key_id,
                    const Redoubt__Grant *grant);
/* Its next entry, to be filled; NULL: it is full, and another one follows. */
void *kms_page_add(struct kms_page *page);
/* What the reply tells of it: the entries, and where the list goes on, if it does. */
MUSTCHECK enum errc kms_page_close(const struct kms_page *page, struct shape_list *ret,
                                   const char **ret_marker, struct opt_bool *ret_truncated);

/* These functions return a KeyMaterialId in the arena, or NULL if memory runs out: that of a
 * version of the key, of the version that encrypts now, and of the version behind a ciphertext. */
const char *kms_material_id(struct op_context *context, const Redoubt__Key *key, uint32_t version);
const char *kms_current_material_id(struct op_context *context, const Redoubt__Key *key);
const char *kms_material_id_of(struct op_context *context, const Redoubt__Key *key,
                               const struct secret *ciphertext);

#endif
