/* Attributes, memberships and settings each have a query (a "plan") that compares the two roles and
 * returns the statements that make them equal. If they are already equal, nothing is run, so the
 * master user needs no privilege to change them. The server quotes names and values with
 * format(). */
#include "rotation/database/postgres_clone.h"

#include "rotation/database/postgres_session.h"

#include <string.h>

enum { PLAN_MAX = 1024 * 1024 };

/* Every query begins with this prefix. `p` is the current role and `n` is the next role. `own`
 * holds the current user's own_database and own_path (database_driver.h). `pair` says whether `n`
 * is named NAME_clone, and which of the two is a direct member of the other. */
#define ROLES                                                                                      \
    "WITH p AS (SELECT * FROM pg_roles WHERE rolname = $1::text),"                                 \
    " n AS (SELECT * FROM pg_roles WHERE rolname = $2::text),"                                     \
    " own (db, path) AS (SELECT $3::text, $4::text),"                                              \
    " pair (is_clone, p_in_n, n_in_p) AS (SELECT $5::bool,"                                        \
    "  EXISTS (SELECT FROM pg_auth_members WHERE member = p.oid AND roleid = n.oid),"              \
    "  EXISTS (SELECT FROM pg_auth_members WHERE member = n.oid AND roleid = p.oid) FROM p, n)"

/* Classifies the next role as the 'first' (original) or the 'second' (copy) of the pair, or as
 * 'stronger', which is refused. Otherwise a user who can create the role "admin_clone" could obtain
 * the password of "admin". A more privileged next role is accepted only if the current role is a
 * member of it, or if it is the current role's own clone, which then loses the extra privileges. */
static const char relation[] =
    ROLES " SELECT CASE"
          " WHEN p_in_n THEN 'first'"
          " WHEN n_in_p AND is_clone THEN 'second'"
          " WHEN NOT pg_has_role(p.oid, n.oid, 'MEMBER') AND (n.rolsuper > p.rolsuper"
          "  OR n.rolcreaterole > p.rolcreaterole OR n.rolcreatedb > p.rolcreatedb"
          "  OR n.rolbypassrls > p.rolbypassrls OR n.rolreplication > p.rolreplication"
          "  OR EXISTS (SELECT FROM pg_auth_members"
          "   WHERE member = n.oid AND NOT pg_has_role(p.oid, roleid, 'MEMBER'))) THEN 'stronger'"
          " WHEN n_in_p OR is_clone THEN 'second'"
          " ELSE 'first' END FROM p, n, pair";

static const char plan_creation[] =
    ROLES " SELECT format('CREATE ROLE %I LOGIN', $2::text) WHERE NOT EXISTS (SELECT FROM n)";

/* The second role always inherits, because that is how it gets the privileges of the first. If the
 * first role is NOINHERIT, neither role inherits from the first role's own memberships. */
static const char plan_attributes[] =
    ROLES " SELECT format('ALTER ROLE %I %s', n.rolname, clause) FROM p, n, LATERAL ("
          "  SELECT CASE WHEN wanted THEN '' ELSE 'NO' END || word FROM (VALUES"
          "   ('SUPERUSER', p.rolsuper, n.rolsuper), ('CREATEDB', p.rolcreatedb, n.rolcreatedb),"
          "   ('CREATEROLE', p.rolcreaterole, n.rolcreaterole), ('INHERIT', true, n.rolinherit),"
          "   ('REPLICATION', p.rolreplication, n.rolreplication),"
          "   ('BYPASSRLS', p.rolbypassrls, n.rolbypassrls)) flags (word, wanted, actual)"
          "   WHERE wanted <> actual"
          "  UNION ALL SELECT format('CONNECTION LIMIT %s', p.rolconnlimit)"
          "   WHERE p.rolconnlimit <> n.rolconnlimit"
          "  UNION ALL SELECT format('VALID UNTIL %L',"
          "    to_json(coalesce(p.rolvaliduntil, 'infinity')) #>> '{}')"
          "   WHERE coalesce(p.rolvaliduntil, 'infinity') <> coalesce(n.rolvaliduntil, 'infinity')"
          " ) clauses (clause)";

static const char plan_memberships[] =
    ROLES " SELECT format('GRANT %I TO %I', p.rolname, n.rolname) FROM p, n, pair"
          "  WHERE NOT n_in_p"
          " UNION ALL SELECT format('REVOKE %I FROM %I', pg_get_userbyid(roleid), n.rolname)"
          "  FROM p, n, pg_auth_members WHERE member = n.oid AND roleid <> p.oid"
          "  AND (NOT pg_has_role(p.oid, roleid, 'USAGE') OR (admin_option"
          "   AND NOT pg_has_role(p.oid, roleid, 'MEMBER WITH ADMIN OPTION')))";

/* The catalog stores some list settings, such as search_path, with their elements quoted as
 * identifiers, but SET needs each element as a separate literal. The second role may keep a `role`
 * setting that names the first role, because that setting only makes the two roles more alike. */
static const char plan_settings[] = ROLES
    ", stored (roleid, db, name, value) AS ("
    "  SELECT setrole, coalesce(datname::text, ''), split_part(item, '=', 1),"
    "   substr(item, strpos(item, '=') + 1)"
    "  FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase,"
    "   unnest(setconfig) item"
    "  WHERE setrole IN (SELECT oid FROM p UNION SELECT oid FROM n)),"
    " effective AS ("
    "  SELECT s.* FROM stored s, p, own"
    "   WHERE NOT (roleid = p.oid AND s.db = own.db AND name = 'search_path' AND path <> '')"
    "  UNION ALL SELECT p.oid, db, 'search_path', path FROM p, own WHERE path <> ''),"
    " quoted AS (SELECT roleid, db, name, CASE WHEN name IN ('search_path',"
    "   'temp_tablespaces', 'local_preload_libraries', 'session_preload_libraries')"
    "  THEN (SELECT coalesce(string_agg(quote_literal(CASE"
    "    WHEN m[1] IS NOT NULL THEN replace(m[1], '\"\"', '\"')"
    "    WHEN name LIKE '%libraries' THEN m[2] ELSE lower(m[2]) END), ', ' ORDER BY i), '''''')"
    "   FROM regexp_matches(value, '\"((?:[^\"]|\"\")*)\"|([^\",[:space:]]+)', 'g')"
    "    WITH ORDINALITY elements (m, i))"
    "  ELSE quote_literal(value) END AS value FROM effective),"
    " wanted AS (SELECT q.* FROM quoted q, p WHERE roleid = p.oid),"
    " actual AS (SELECT q.* FROM quoted q, n WHERE roleid = n.oid)"
    " SELECT format('ALTER ROLE %I %s %s', n.rolname,"
    "  CASE WHEN db <> '' THEN format('IN DATABASE %I', db) END,"
    "  CASE WHEN w.value IS NULL THEN format('RESET %I', name)"
    "   ELSE format('SET %I = %s', name, w.value) END)"
    " FROM wanted w FULL JOIN actual a USING (db, name), p, n"
    " WHERE w.value IS DISTINCT FROM a.value"
    "  AND NOT (w.value IS NULL AND name = 'role' AND a.value = quote_literal(p.rolname)"
    "   AND NOT EXISTS (SELECT FROM wanted WHERE name = 'role' AND db = ''))";

static const char expiry[] = ROLES " SELECT 'expired' FROM n WHERE rolvaliduntil < now()";

struct pair {
    struct database_session *master;
    const char *parameters[5];
    struct buf rows; /* the result of the last query */
};

static bool query(struct pair *pair, const char *text) {
    buf_reset(&pair->rows);
    return postgres_query(pair->master, text, pair->parameters, ARRAY_LEN(pair->parameters),
                          &pair->rows);
}

/* Runs the query `plan`, executes the statements that it returns, and checks that the two roles no
 * longer differ. The check is needed because PostgreSQL skips some statements with a warning. */
static bool carry_out(struct pair *pair, const char *plan) {
    if (!query(pair, plan)) {
        return false;
    }
    if (pair->rows.len == 0) {
        return true;
    }
    for (size_t at = 0; at < pair->rows.len;) {
        const char *statement = (const char *)pair->rows.data + at;
        if (!postgres_execute(pair->master, statement)) {
            return false;
        }
        at += strlen(statement) + 1;
    }
    return query(pair, plan) && pair->rows.len == 0;
}

static enum database_outcome make_equal(struct pair *pair) {
    static const struct {
        const char *plan;
        enum database_outcome failure;
    } steps[] = {{plan_creation, DATABASE_CLONE_REFUSED},
                 {plan_attributes, DATABASE_ATTRIBUTES_DIFFER},
                 {plan_memberships, DATABASE_GRANTS_DIFFER},
                 {plan_settings, DATABASE_SETTINGS_DIFFER}};

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        if (!carry_out(pair, steps[i].plan)) {
            return steps[i].failure;
        }
    }
    return DATABASE_DONE;
}

static enum database_outcome prepare_pair(struct pair *pair) {
    enum database_outcome outcome = DATABASE_DONE;
    const char *kind;

    if (!query(pair, relation)) {
        return DATABASE_CHANGE_REFUSED;
    }
    /* The query returns no row if the next role does not exist yet. */
    kind = pair->rows.len > 0 ? (const char *)pair->rows.data : "second";
    if (strcmp(kind, "stronger") == 0) {
        return DATABASE_OTHER_HAS_MORE;
    }
    if (strcmp(kind, "second") == 0) {
        outcome = make_equal(pair);
    }
    if (outcome != DATABASE_DONE) {
        return outcome;
    }
    if (!query(pair, expiry)) {
        return DATABASE_CHANGE_REFUSED;
    }
    return pair->rows.len > 0 ? DATABASE_PASSWORD_EXPIRED : DATABASE_DONE;
}

enum database_outcome postgres_prepare_next(struct database_session *master,
                                            const struct database_secret *next,
                                            const struct database_session *current) {
    struct pair pair = {.master = master,
                        .parameters = {current->login->username, next->username,
                                       current->own_database, current->own_path,
                                       database_secret_is_clone(next) ? "true" : "false"}};
    enum database_outcome outcome;

    buf_init(&pair.rows, PLAN_MAX);
    outcome = prepare_pair(&pair);
    buf_fini(&pair.rows);
    return outcome;
}
