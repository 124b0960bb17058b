/* The key type of the state, and the key prefixes. storage/keys.h builds and parses keys. */
#ifndef STORAGE_ENGINE_KEY_H
#define STORAGE_ENGINE_KEY_H

#include <stddef.h>
#include <stdint.h>

/* The first byte of every key. Each comment lists the parts of the rest of the key, where 0 is a
 * zero byte. FORMAT.md has the details. A new layout gets a new letter, and a letter is never
 * reused. */
enum key_space {
    KEY_SPACE_KEY_COPIES = 'K',  /* region */
    KEY_SPACE_KNOWN_NODES = 'N', /* region */
    KEY_SPACE_SIGN_OUTS = 'S',   /* identity-id */
    KEY_SPACE_KEY_USE = 'U',     /* see storage/access_key_uses.c */
    KEY_SPACE_ALIAS = 'a',       /* account alias */
    KEY_SPACE_LIVES = 'b',       /* a single row */
    KEY_SPACE_DIRECTORY = 'c',   /* a single row */
    KEY_SPACE_ENTRY = 'd',       /* directory-entry-name */
    KEY_SPACE_CHANGE = 'e',      /* is-deleted (u8), revision (u64, big endian) */
    KEY_SPACE_GROUP = 'f',       /* see storage/groups/groups.c */
    KEY_SPACE_TOMBSTONE = 'g',   /* account name 0 suffix */
    KEY_SPACE_WATERMARK = 'h',   /* region */
    KEY_SPACE_APPLIED = 'i',     /* a single row */
    KEY_SPACE_OVERWRITTEN = 'j', /* see storage/overwritten.c */
    KEY_SPACE_KMS = 'k',         /* account key-id */
    KEY_SPACE_LINK = 'l',        /* account name 0 region */
    KEY_SPACE_INACTIVE = 'm',    /* a single row */
    KEY_SPACE_CONTACT = 'n',     /* region */
    KEY_SPACE_ORDER = 'o',       /* account created-seq (u64, big endian) */
    KEY_SPACE_PEER = 'p',        /* region */
    KEY_SPACE_COPYING = 'q',     /* has-failed (u8), account name */
    KEY_SPACE_REGION = 'r',      /* a single row */
    KEY_SPACE_SECRET = 's',      /* account name */
    KEY_SPACE_TOKENS = 't',      /* a single row */
    KEY_SPACE_GAPS = 'u',        /* account name */
    KEY_SPACE_VALUE = 'v',       /* account name 0 version-id */
    KEY_SPACE_ROOT = 'w',        /* a single row */
    KEY_SPACE_OUTBOX = 'x',      /* region 0 rank account name 0 suffix */
    KEY_SPACE_GRANT = 'y',       /* account key-id 0 grant-id */
    KEY_SPACE_RETIRING = 'z',    /* principal 0 account key-id 0 grant-id */
};

enum {
    /* The longest keys have the hidden name of a witness's item, and at most 714 bytes. */
    KEY_MAX = 720
};

struct key {
    size_t len;
    uint8_t data[KEY_MAX];
};

/* Compares like memcmp. A key sorts before any longer key that begins with it. */
int key_compare(const void *a, size_t a_len, const void *b, size_t b_len);
/* A hash for in-memory tables. Never store the result, because seeds differ between processes. */
uint64_t key_hash(uint64_t seed, const void *data, size_t len);

#endif
