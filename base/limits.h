/* Every bound of the program, each with its reason. Sizes in bytes, times in milliseconds, unless
 * the name says otherwise. */
#ifndef BASE_LIMITS_H
#define BASE_LIMITS_H

enum {
    /* From the service (docs/reference/aws.md 2.3 and 6). Those with a _MOST can be raised to that
       by the operator (base/quotas.def); every buffer and record has room for it. */
    LIMIT_SECRETS = 500000,
    LIMIT_SECRETS_MOST = 100000000,
    LIMIT_NAME = 512,
    LIMIT_SECRET_ID = 2048,
    LIMIT_TOKEN = 64,
    LIMIT_TOKEN_MIN = 32,
    LIMIT_VALUE = 65536,
    LIMIT_VALUE_MOST = 131072,
    LIMIT_DESCRIPTION = 2048,
    LIMIT_STAGE = 256,
    LIMIT_STAGES_PER_SECRET = 20, /* also the most that one call may name */
    LIMIT_STAGES_MOST = 100,
    LIMIT_TAGS = 50,
    LIMIT_TAGS_MOST = 200,
    LIMIT_TAG_KEY = 128,
    LIMIT_TAG_VALUE = 256,
    LIMIT_REGION_NAME = 128,
    LIMIT_KMS_KEY_ID = 2048,
    LIMIT_ALIAS = 256, /* the service's bound for a KMS alias; holds a key id (36) as well */
    /* KMS keys and aliases of an account in this region: each CreateKey counts them, some 0.2 us a
       key, and the leader's jobs read them all now and then. */
    LIMIT_KEYS = 10000,
    LIMIT_KEY_ALIASES = 10000,
    /* Versions of a key: a rotation each 90 days for fifty years, and those on demand. A record
       stays below 64 KiB, and every use of the key reads it. */
    LIMIT_KEY_VERSIONS = 256,
    /* A member of a failover group also keeps the versions of rotations that a failover lost. */
    LIMIT_KEY_VERSIONS_MERGED = 4 * LIMIT_KEY_VERSIONS,
    LIMIT_KEY_REGIONS = 65, /* a multi-Region key lists so many regions, including former ones */
    /* Multi-Region keys in one message between regions. The bound on bytes is soft, and leaves room
       for the material in the response and for the encoding within LIMIT_HTTP_BODY. */
    LIMIT_KEY_EXCHANGE = 32,
    LIMIT_KEY_EXCHANGE_BYTES = 256 * 1024,
    LIMIT_KEY_CALL_MS = 4000, /* two such calls must fit into LIMIT_REQUEST_MS */
    /* Regions exchange changed keys at once. They compare all keys this often, to find replica
       keys that were deleted or lost. */
    LIMIT_KEY_COMPARE_MS = 10 * 1000,
    LIMIT_KEY_ROTATIONS_ON_DEMAND = 25, /* from the service, as are the next ones */
    LIMIT_KEY_DESCRIPTION = 8192,
    LIMIT_KEY_POLICY = 32768,
    LIMIT_KEY_TAGS = 50,
    LIMIT_KEY_GRANTS = 50000,
    LIMIT_GRANTS_AT_ONCE = 5000, /* one command changes so many grants in about 50 ms */
    /* Of these for one grantee: whoever uses the key has them read, a microsecond each, until one
       allows it. The service had this bound too, until 2021. */
    LIMIT_GRANTS_OF_GRANTEE = 500,
    LIMIT_GRANT_NAME = 256, /* from the service, as are the next ones */
    LIMIT_GRANT_ID = 128,
    LIMIT_GRANT_PRINCIPAL = 256,
    LIMIT_GRANT_PAIRS = 8,   /* of an encryption context */
    LIMIT_GRANT_VALUE = 384, /* characters of the value of one */
    LIMIT_KMS_PLAINTEXT = 4096,
    LIMIT_KMS_CIPHERTEXT = 6144,
    LIMIT_KMS_RANDOM = 1024,
    LIMIT_KMS_CONTEXT = 8192, /* names and values of an encryption context together */
    LIMIT_LIST_PAGE = 100,
    /* Where a page of ListSecrets ends before it is full, with a NextToken: soft, one entry may be
       larger; and what may be spent on secrets that its filters do not find, in tenths of a
       microsecond, so that no read takes long. */
    LIMIT_LIST_BYTES = 512 * 1024,
    LIMIT_LIST_EFFORT = 200000,
    /* A client's page searches in turns of this effort, between which its worker serves others. */
    LIMIT_LIST_TURN_EFFORT = 20000,
    LIMIT_LIST_FILL_MS = 5 * 1000, /* a page that has found something searches no longer */
    /* A page that has found nothing ends before its caller gives up: AWS's SDK for Java does after
       30 seconds, and a node that forwards after LIMIT_REQUEST_MS. */
    LIMIT_SEARCH_MS = 25 * 1000,
    LIMIT_FORWARDED_SEARCH_MS = 8 * 1000,
    /* Records that other lists pass over. */
    LIMIT_LIST_SCAN = 5000,
    LIMIT_FILTERS = 10, /* from the service: filters of a call, and values of a filter */
    LIMIT_FILTER_VALUE = 512,
    LIMIT_TOUCHES = 512,   /* days of access in one command; few enough to apply in milliseconds */
    LIMIT_BATCH_GET = 20,  /* from the service: secrets that one call reads */
    LIMIT_PASSWORD = 4096, /* from the service: length, and characters excluded */
    LIMIT_ROTATION_DAYS = 1000,
    /* Of a secret's rotation: attempts in a row before it waits for its next window; and what its
       record, which every read of it reads, keeps of the past. */
    LIMIT_ROTATION_TRIES = 5,
    LIMIT_ROTATIONS_PAST = 8,
    LIMIT_ROTATION_REASON = 200,
    LIMIT_SCHEDULE = 256,
    LIMIT_FUNCTION_ARN = 2048,
    LIMIT_ROLE_ARN = 2048,
    LIMIT_EXTERNAL_KEY = 256,
    LIMIT_EXTERNAL_VALUE = 2048,
    LIMIT_EXTERNAL_ITEMS = 50, /* the service tells no bound; a record needs one */
    LIMIT_POLICY = 20480,      /* from the service; in characters */
    LIMIT_POLICY_MOST = 65536,
    /* A policy as it is compiled: 65536 characters hold some 16000 values of a hundred bytes each.
     */
    LIMIT_POLICY_COMPILED = 8 * 1024 * 1024,
    /* Compiled policies that are kept between requests, and signing keys of 150 bytes each. With
       three places for each of 10,000 identities, hardly any of them pushes another out. */
    LIMIT_POLICIES_KEPT = 32 * 1024,
    LIMIT_POLICIES_KEPT_BYTES = 64 * 1024 * 1024,
    LIMIT_SIGNING_KEYS_KEPT = 32 * 1024,
    LIMIT_TYPE = 256,
    LIMIT_NEXT_TOKEN = 4096,
    LIMIT_ACCOUNT = 12,
    LIMIT_ARN_SUFFIX = 6,

    /* The directory. Names and documents as the service bounds them: a policy's name has 128
     * characters, and a managed policy five versions of 6144; a role holds 10240 of inline
     * policies. */
    LIMIT_DIRECTORY_NAME = 160,
    LIMIT_DIRECTORY_ENTRY = 128 * 1024,
    LIMIT_DIRECTORY_CHANGES = 16, /* entries that one operation looks at, and may change */
    /* The same of one command: what an administrator applies (api/iam/apply/identity_plan.h)
     * happens whole or not at all. The region's writes wait for it, some 50 ms at most, and one
     * worker decides it in 200 ms. */
    LIMIT_DIRECTORY_COMMAND = 4096,
    /* Such a document, and its values: a user with a policy of its own has some 500 bytes. */
    LIMIT_IDENTITY_DOCUMENT = 1024 * 1024,
    LIMIT_IDENTITY_VALUES = 256 * 1024,
    /* Deletions that regions which were away can still be told; behind more they copy everything.
     */
    LIMIT_DIRECTORY_DELETIONS = 10000,
    /* What another region gets of it at once: changes, and soft the bytes; a copy asks as often as
     * a change may take to be there, and where it cannot have an answer, after the second. */
    LIMIT_DIRECTORY_PAGE = 512,
    LIMIT_DIRECTORY_PAGE_BYTES = 1024 * 1024,
    LIMIT_DIRECTORY_ASK_MS = 1000,
    LIMIT_DIRECTORY_AWAY_MS = 5 * 1000,
    /* So long a home must not have answered before another region takes over by its settings: it
     * may only be starting again. */
    LIMIT_DIRECTORY_TAKEOVER_MS = 10 * 1000,

    /* What session tokens are sealed under changes every month. A new key seals once it must have
     * come to every region; a former one goes when the longest session, of 36 hours, that it can
     * have sealed is over. */
    LIMIT_SESSION_KEY_DAYS = 30,
    LIMIT_SESSION_KEY_SETTLES_MS = 3600 * 1000,
    LIMIT_SESSION_S = 36 * 3600,

    LIMIT_PEM = 4 * 1024 * 1024, /* a file of certificates; the bundles of systems have 250 KB */

    /* Bytes of a provider's key set, whose keys may each carry a certificate chain, and of the file
     * that lists the providers. */
    LIMIT_WEB_KEYS = 1024 * 1024,
    LIMIT_WEB_KEY_COUNT = 200, /* AWS takes 100 RSA keys and 100 EC keys */
    LIMIT_WEB_FETCH_MS = 10 * 1000,
    LIMIT_WEB_REFRESH_S = 300,
    /* The keys of a provider that was created through IAM verify nothing if the last attempt to
     * fetch them is older than this. */
    LIMIT_WEB_STALE_S = 2 * LIMIT_WEB_REFRESH_S,
    /* Such keys are refreshed for this long after the provider's last token, and then dropped. */
    LIMIT_WEB_IDLE_S = 24 * 3600,
    /* Between fetches for tokens that name an unknown key: anybody can send one. */
    LIMIT_WEB_ASK_MS = 10 * 1000,
    LIMIT_WEB_TOKEN = 20000, /* the service's */

    /* IAM's quotas, as the service has them by default. Of documents it counts no white space. */
    LIMIT_ACCESS_KEYS = 2, /* of a user, or of a root */
    LIMIT_USER_POLICIES = 2048,
    LIMIT_GROUP_POLICIES = 5120,
    LIMIT_ROLE_POLICIES = 10240,
    LIMIT_USER_GROUPS = 10,
    LIMIT_TRUST_POLICY = 2048,
    LIMIT_MANAGED_POLICY = 6144,
    LIMIT_POLICY_VERSIONS = 5,
    LIMIT_ATTACHED_POLICIES = 10,
    LIMIT_IAM_TAGS = 50,
    LIMIT_IAM_PAGE = 100, /* where a request does not say */
    /* A simulation of policies: bytes of the documents and of the values that a request brings
       along, of which each pattern may be held against each value; decisions that a page holds, and
       milliseconds after which it ends: soft, an action is looked at with all its resources. */
    LIMIT_SIMULATED_POLICIES = 128 * 1024,
    LIMIT_SIMULATED_VALUES = 4096,
    LIMIT_SIMULATIONS = 1000,
    LIMIT_SIMULATION_MS = 50,

    /* Versions of one secret: above the first, unlabelled ones older than a day are pruned, oldest
     * first; at the second, writes are refused. 400 of the largest values still fit into one
     * message between regions. */
    LIMIT_VERSIONS_KEPT = 100,
    LIMIT_VERSIONS_KEPT_MOST = 300,
    LIMIT_VERSIONS = 400,
    /* Ciphertexts of a value under former keys, beside the present one: a record stays below 1 MiB
       however often a secret's key changes. */
    LIMIT_FORMER_KEYS = 4,
    /* Regions that one secret can be replicated to: a page of Describe stays small. */
    LIMIT_REPLICAS = 32,

    /* The HTTP listener. LIMIT_VALUE_MOST bytes of value may be 6 bytes a byte as JSON escapes, and
       4/3 as base64; the rest is metadata. */
    LIMIT_HTTP_HEAD = 16 * 1024,
    LIMIT_HTTP_HEADERS = 64,
    LIMIT_HTTP_BODY = 2 * 1024 * 1024,
    LIMIT_HTTP_TARGET = 8 * 1024,
    /* Bodies that one worker holds for one listener: who has shown no signature yet may fill all
       connections with the largest ones. Beyond, a body is refused with a 503. */
    LIMIT_HTTP_BODIES = 256 * 1024 * 1024,
    /* Extensions and trailers of one chunked body, together: no client of ours sends any. */
    LIMIT_HTTP_CHUNK_EXTRA = 4096,
    LIMIT_HTTP_CONNECTIONS = 4096, /* per worker and listener: clients cannot shut the peers out */
    /* Few workers share so many connections of clients instead. An idle one holds 4 KiB, with TLS
       22 KiB. */
    LIMIT_HTTP_CLIENTS = 32 * 1024,
    /* Of these, per worker, of clients without a certificate at the peers' listener: nodes that
       want to join are few, and the others shall find room. */
    LIMIT_HTTP_ANONYMOUS = 32,
    LIMIT_TLS_TICKET_S = 2 * 60 * 60, /* how long a ticket can resume a client's session */
    LIMIT_QUERY_PARAMS = 256,         /* of a signed request: sorting them stays cheap */
    LIMIT_FORM_PARAMS = 1024,         /* of query and form body; 200 tags of two parameters fit */
    LIMIT_HTTP_HEAD_MS = 10 * 1000,
    LIMIT_HTTP_BODY_MS = 30 * 1000,
    LIMIT_HTTP_IDLE_MS = 120 * 1000,
    /* A region that is not current keeps a connection this long, which spares most reads in the
       last living region a handshake. */
    LIMIT_HTTP_UNFIT_MS = 3000,
    LIMIT_HTTP_WRITE_MS = 30 * 1000,
    /* Under lasting overload, a request that has waited so long for a worker is refused. A shorter
       time would cause more refusals, and their cost would lower the useful throughput. */
    LIMIT_HTTP_QUEUE_MS = 1000,
    LIMIT_HTTP_HELLOS = 4096,    /* TLS handshakes that wait for one worker: some seconds of work */
    LIMIT_HTTP_HELLOS_US = 5000, /* the time after which a turn begins no further handshake */
    /* A refused client may still be sending: so long and so much is read and dropped, so that our
       answer is not lost to a reset. */
    LIMIT_HTTP_LINGER_MS = 1000,
    LIMIT_HTTP_LINGER_BYTES = 4 * 1024 * 1024,
    LIMIT_JSON_DEPTH = 16, /* the deepest shape of the API has 4 */
    /* Values in one JSON body: 2 MiB of ",[]" would unfold into 100 MiB; the largest shape with all
       of its lists full has some 6000. */
    LIMIT_JSON_VALUES = 16 * 1024,
    /* Elements of a list to which the API sets no bound; the service's own limits (50 tags) answer
       far below with their own sentence. */
    LIMIT_LIST_ELEMENTS = 1024,
    LIMIT_ECHO = 512, /* bytes of a refused value that an error text repeats */
    /* What one request decodes to and works with, and its reply: 20 of the largest values
       that are all escapes (6 bytes a byte), and 1 MiB; a page of secrets is far smaller. */
    LIMIT_REQUEST_ARENA = 16 * 1024 * 1024,
    LIMIT_REPLY_BODY = 16 * 1024 * 1024,
    /* Accounts whose request rates a node remembers (150 bytes each), and the highest rate. */
    LIMIT_THROTTLE_ACCOUNTS = 1024,
    LIMIT_THROTTLE_RATE = 1000000,
    /* Commands that one request may need before its own (a missing key). */
    LIMIT_PREREQUISITES = 2,
    /* How often a command is prepared anew because what it was made from has changed
     * (ERR_OUTDATED). Of those that race one succeeds each time. */
    LIMIT_OUTDATED = 16,

    /* Between regions. */
    LIMIT_PEER_BODY = 64 * 1024 * 1024,
    /* What one message may become in memory when it is decoded: its values once, and the structures
       around them; a small message of empty items must not grow without end. */
    LIMIT_PEER_DECODE = 128 * 1024 * 1024,
    LIMIT_BATCH_ITEMS = 256,
    /* Soft: one value may be larger. Whoever receives a batch holds it some ten times over, from
     * the wire to the tables, and its clients' writes wait for it: 20 ms at most. */
    LIMIT_BATCH_BYTES = 256 * 1024,
    /* What a sender puts into one: to record the verdicts of so many takes a millisecond, for which
       the region's own writes wait. */
    LIMIT_BATCH_ITEMS_SENT = 64,
    /* Deleted notices that a batch steps over before it looks for each secret's own instead. So
       many steps cost as much as one such look. */
    LIMIT_NOTICE_STEPS = 32,
    LIMIT_BATCHES_IN_FLIGHT = 8, /* per region */
    LIMIT_PEER_CALLS = 1536,     /* in flight or queued in one node */
    /* Of these, the most that may be there when a client's request is still forwarded: nobody here
       can check its signature, and such calls must not keep the shipper from its own, which are
       LIMIT_BATCHES_IN_FLIGHT for each of LIMIT_SHIP_ROWS. */
    LIMIT_PEER_CALLS_FORWARDED = 512,
    LIMIT_PEER_CONNECTIONS =
        32, /* to one region: a burst of handshakes stays short; more calls wait */
    LIMIT_PEER_CONNECT_MS = 2000,
    LIMIT_PEER_UNPOLLED_MS =
        60 * 1000, /* a peer is polled this often although its position stays */
    LIMIT_PEER_CALL_MS = 20 * 1000,
    LIMIT_PEERS = 64,
    /* Names of other machines (net/resolver.h). While a name server is silent, each name
       that is looked up holds a thread. Addresses are used without a new look-up while they are
       fresh, during one while they are recent, and when none succeeds for as long as they are kept.
     */
    LIMIT_RESOLVER_NAMES = 256,
    LIMIT_RESOLVER_LOOKUPS = 64,
    LIMIT_RESOLVER_FRESH_MS = 30 * 1000,
    LIMIT_RESOLVER_RECENT_MS = 5 * 60 * 1000,
    LIMIT_RESOLVER_KEPT_MS = 24 * 60 * 60 * 1000,
    LIMIT_RESOLVER_FAILED_MS = 1000, /* from a failed look-up to the next */
    /* A thread that waits for another machine looks so often whether it is to give up. */
    LIMIT_CANCEL_LOOK_MS = 200,
    LIMIT_LISTEN_NAME_MS = 7 * 1000, /* for the name in a `listen`: a second server may be asked */
    LIMIT_PEER_ADDRESSES = 4096,     /* of one region, as text in the state */
    /* Rows in the shipper's table: every peer, and as many unknown names being refused. */
    LIMIT_SHIP_ROWS = 2 * LIMIT_PEERS,
    /* A region that cannot be reached is tried again after the first, doubling up to the second, so
       that it is in sync soon after it comes back; one that refuses us needs someone to act. */
    LIMIT_SHIP_BACKOFF_MS_MIN = 50,
    LIMIT_SHIP_BACKOFF_MS_MAX = 2000,
    LIMIT_SHIP_REFUSED_MS = 10 * 1000,
    /* Other regions are told how much of this one is there: while anything changes, and else. */
    LIMIT_WATERMARKS_BUSY_MS = 1000,
    LIMIT_WATERMARKS_IDLE_MS = 10 * 1000,
    LIMIT_SHIP_SWEEP_MS = 5000, /* all outboxes are looked at so often without being told */
    /* A backlog is paced while clients make so many calls a second: more than somebody who only
       watches it. Its batches are then so small that a write which meets one hardly notices, and
       so many commits apart that most writes meet none. */
    LIMIT_SHIP_CLIENT_CALLS = 50,
    LIMIT_SHIP_PACED_ITEMS = 16,
    LIMIT_SHIP_PACED_COMMITS = 8,
    LIMIT_SHIP_PACED_GAP_MS = 32, /* at most: 100,000 secrets take 200 s under any load */
    /* What waits is counted so often; after a long count, that many times its length later. */
    LIMIT_BACKLOG_MS = 1000,
    LIMIT_BACKLOG_REST = 50,
    /* Two regions are compared a range of names at a time, a millisecond or two of either one's
       work: so many links, so many replicas in an answer, and where it ends besides, records looked
       at, and bytes of values. Then the thread has a pause, and a region that a leader has just
       begun to ship to is left alone at first. */
    LIMIT_COMPARE_LINKS = 128,
    LIMIT_COMPARE_REPLICAS = 256,
    LIMIT_COMPARE_SCAN = 4096,
    LIMIT_COMPARE_BYTES = 4 * 1024 * 1024, /* soft; a version counts as 1 KiB besides its value */
    LIMIT_COMPARE_PAUSE_MS = 250,
    LIMIT_COMPARE_FIRST_MS = 60 * 1000,
    LIMIT_COMPARE_DECODE = 1024 * 1024, /* an answer full of the longest names, twice */

    /* Consensus. */
    /* Commands that wait for the Raft thread. Clients' writes are also refused while so many wait
       to be applied: they fill 8 log entries, which take far less than LIMIT_REQUEST_MS. */
    LIMIT_PROPOSALS = 4096,
    LIMIT_PROPOSAL_BYTES =
        256 * 1024 * 1024,            /* of all commands that are queued or not applied yet */
    LIMIT_COMMAND = 66 * 1024 * 1024, /* one command: an inbound batch at its largest */
    LIMIT_ENTRY_COMMANDS = 512,       /* commands that share one log entry */
    LIMIT_ENTRY_BYTES = 1024 * 1024,  /* soft: one command may be larger */
    LIMIT_ENTRY_BACKLOG = 16 * 1024,  /* soft; of commands that no client waits for */
    LIMIT_REQUEST_MS =
        10 * 1000, /* a request waits so long for its commit, then the outcome is unknown */
    LIMIT_LOG_ENTRIES = 65536,          /* a snapshot is due when the log has more entries */
    LIMIT_LOG_BYTES = 64 * 1024 * 1024, /* or more bytes */
    LIMIT_LOG_TRAILING = 8192,          /* entries kept behind a snapshot for slow followers, */
    LIMIT_LOG_TRAILING_BYTES = 16 * 1024 * 1024, /* or as many as fit, but what may be in flight: */
    LIMIT_LOG_INFLIGHT = 512,
    /* What a target of backups has not taken yet stays on disk beyond that, and not in memory. When
       it is more, the log in the target gets a gap, and a new backup. */
    LIMIT_LOG_HELD_BYTES = 1024 * 1024 * 1024,
    /* While a follower fetches a snapshot, the log may grow to so many times the two bounds above:
       else it would need the next snapshot as soon as it has this one. */
    LIMIT_LOG_STRETCH = 4,
    LIMIT_UNCOMMITTED = 32 * 1024 * 1024, /* soft: entries of a leader that no majority has yet */
    /* Some round trips between continents, with a handshake. */
    LIMIT_CONFIRMATION_MS = 1500,  /* a region that starts waits so long for its peers */
    LIMIT_ELECTION_WAIT_MS = 5000, /* a request waits so long for a leader */
    LIMIT_ENTRIES_AHEAD = 4, /* full entries of a leader's clients that are on their way together */
    /* Commands for first reads of a day that other readers can wait for: twice what a log entry
       holds. And readers who do; more propose their own, and meet the node's limits. */
    LIMIT_FIRST_READS = 1024,
    LIMIT_FIRST_READ_SHARERS = 4096,
    LIMIT_SECOND_ENTRY = 24, /* commands; an entry of fewer does not go beside another */
    LIMIT_LINGER_US = 1000,  /* the next entry waits so long for those who shared the last */
    LIMIT_BACKLOG_REST_US = 100 * 1000, /* between two large batches of another region, at most */
    LIMIT_CHANGES = 16,                 /* changes of the membership that wait for their turn */
    LIMIT_CHANGE_MS = 60 * 1000,        /* and how long one may take */
    LIMIT_TICKETS = 16384,              /* reads and writes that wait for the Raft thread's word */
    LIMIT_APPEND_BYTES = 4 * 1024 * 1024, /* soft: entries in one message to a follower; one entry
                                             may be larger */
    LIMIT_APPEND_PROBE = 64 * 1024, /* soft: the same, while it is not known what fits there */
    LIMIT_MANIFEST = 1024 * 1024,   /* names, sizes and digests of a checkpoint's files */
    /* Permissions to join that have not expired: a region has few nodes. And how long one holds:
       what lies around longer will be found by somebody else. */
    LIMIT_JOIN_TOKENS = 64,
    LIMIT_JOIN_TOKEN_S = 7 * 24 * 60 * 60,
    /* Invitations that wait at a node, and the bytes of one: keys, certificates, and the files that
       a configuration names. The authorities of a whole system take some 220 KiB. */
    LIMIT_INVITATIONS = 64,
    LIMIT_INVITATION = 1000 * 1024,
    /* What an administrator asks for waits so long: a new voter has to catch up first. And what is
       sent for it: the largest is a request for a certificate, of some 500 bytes. */
    LIMIT_ADMIN_MS = 60 * 1000,
    LIMIT_ADMIN_BODY = 16 * 1024,
    /* An administrative operation may build the largest command in its arena. Its largest reply
       is the status of many regions with many nodes. */
    LIMIT_ADMIN_ARENA = 2 * LIMIT_COMMAND,
    LIMIT_ADMIN_REPLY = 16 * 1024 * 1024,
    /* The cursor of a paged administrative operation. The longest is that of ListRotations. */
    LIMIT_ADMIN_CURSOR = 2 + 20 + 1 + LIMIT_ACCOUNT + 1 + LIMIT_NAME,
    LIMIT_SIGNER = 16 * 1024, /* who has signed an administrator's request, as records tell it */
    LIMIT_ADDRESS = 256,      /* of a node, both listeners: see cluster/raft/transport/member.h */
    /* Between nodes. A queue holds what fits, and at least one message. */
    LIMIT_TRANSPORT_QUEUE =
        32 * 1024 * 1024, /* bytes that wait for one peer; further ones are dropped */
    LIMIT_TRANSPORT_HANDSHAKE_MS = 5000,  /* from the first packet to the other side's hello */
    LIMIT_TRANSPORT_STALL_MS = 10 * 1000, /* without an answer, or progress of a write */
    LIMIT_TRANSPORT_SILENCE_MS_MIN = 600, /* without a sign of the other machine: a lost packet is
                                             sent again after 200 ms, and once more */
    LIMIT_TRANSPORT_RETRY_MS_MIN = 50,    /* between two attempts to reach a peer, doubled up to */
    LIMIT_TRANSPORT_RETRY_MS_MAX = 1000,
    LIMIT_TRANSPORT_ACCEPTED = 128, /* streams that others opened, with those in their handshake */
    LIMIT_SNAPSHOT_CHUNK = 1024 * 1024, /* bytes of a snapshot's file in one answer */
    /* Between two attempts to fetch a piece: a node that was restarted is soon there again, and one
       that lost the checkpoint is not asked for it without end. */
    LIMIT_SNAPSHOT_RETRY_MS_MIN = 50,
    LIMIT_SNAPSHOT_RETRY_MS_MAX = 2000,
    LIMIT_SNAPSHOT_CALL_MS = 10 * 1000,  /* one piece: 1 MiB at 1 Mbit/s */
    LIMIT_SNAPSHOT_STALL_MS = 30 * 1000, /* without a byte: the node that holds it is gone */
    LIMIT_SNAPSHOT_DAMAGED = 4,          /* files of a wrong digest: the source is damaged */
    LIMIT_SNAPSHOT_HOLD_MS = 60 * 1000,  /* a checkpoint stays so long after it was last read */

    /* The leader's jobs. Commands that are under way together; and of one core they take a tenth:
       after a look that took long they rest nine times as long, up to this. */
    LIMIT_JOBS_BATCH = 64,
    LIMIT_JOBS_REST_MS = 10 * 60 * 1000,
    LIMIT_JOBS_KEYS_MS = 60 * 1000, /* all KMS keys are looked through so often: they age in days */
    /* A wall clock that jumped ahead is believed after it stood so long, at most twice that: time
       for somebody to set it right. The log tells of one that is so far from the region's time;
       signatures bear no more either. */
    LIMIT_CLOCK_HOLD_MS = 60 * 60 * 1000,
    LIMIT_CLOCK_APART_MS = 15 * 60 * 1000,
    LIMIT_CLOCK_OFF_MS = 5 * 60 * 1000, /* `status` warns long before signatures are refused */
    /* A recorded event that lies further in the future was dated by a wrong clock. */
    LIMIT_FUTURE_MS = 24 * 60 * 60 * 1000,
    LIMIT_DISK_INODES = 64,       /* with fewer free inodes, a node's disk counts as full */
    LIMIT_DISK_INODES_LOW = 1000, /* with fewer, `status` warns */
    /* A thread or a sync that makes no progress for this long is stuck. With the second between two
       probes of an idle disk, the node is not ready within five seconds. */
    LIMIT_STUCK_MS = 3000,
    /* A disk is slow if so many syncs in a row have each taken so long. */
    LIMIT_SLOW_SYNCS = 3,
    LIMIT_SLOW_SYNC_MS = 1000,

    /* Rotations. What a function is called with: an ARN and two ids. Those that wait are read
       together, as many as end within a tenth of a second; a look goes through so many of those
       behind them, a millisecond. Their records are counted a few at a time, all of them a minute
       after the last count. */
    LIMIT_ROTATION_EVENT = 4096,
    LIMIT_ROTATION_WAITING = 500,
    LIMIT_ROTATION_LOOK = 2000,
    LIMIT_ROTATION_COUNT = 500,
    LIMIT_ROTATION_COUNT_MS = 60 * 1000,
    LIMIT_ROTATION_PARALLEL = 256, /* threads that mostly wait */
    /* A rotation is three or four commits, and its function's calls. Where many are due they begin
       so many commits apart, which leaves most of the log's time to clients. */
    LIMIT_ROTATION_PACED_COMMITS = 24,
    LIMIT_ROTATION_PACED_GAP_MS = 50, /* at most: 72,000 fit into the shortest window */
    /* The webhook for their events, of a kilobyte or two each. One that is not taken is tried again
       for half an hour: time to restart what takes them. */
    LIMIT_EVENT_HOOK_WAITING = 4096,
    LIMIT_EVENT_HOOK_MS = 10 * 1000,
    LIMIT_EVENT_HOOK_RETRY_MS_MIN = 500,
    LIMIT_EVENT_HOOK_RETRY_MS_MAX = 2 * 60 * 1000,
    LIMIT_EVENT_HOOK_TRIES = 20,

    /* The root key. Whatever holds one or two of them, or a passphrase; a program that prints them
       may have to ask a service that is far away. */
    LIMIT_ROOT_TEXT = 1024,
    LIMIT_ROOT_PROGRAM_MS = 10 * 1000,
    /* A source that failed is tried again: soon at first, later as often as somebody would look. */
    LIMIT_ROOT_RETRY_MS_MIN = 500,
    LIMIT_ROOT_RETRY_MS_MAX = 30 * 1000,
    LIMIT_ROOT_BATCH = 64, /* KMS keys in a command that gives them to another root key */

    /* Rotation functions. One that is not given another time has as long as Lambda lets it run, and
       a program may have a day. Whether one can be called is asked while somebody waits for the
       answer, which holds for what the same caller does next. */
    LIMIT_FUNCTIONS = 1024,
    LIMIT_FUNCTION_S = 900,
    LIMIT_FUNCTION_S_MOST = 24 * 60 * 60,
    LIMIT_FUNCTION_PROBE_MS = 5000,
    LIMIT_FUNCTION_CONNECT_MS = 15 * 1000, /* a second name server may have to be asked */
    LIMIT_FUNCTION_PROBES = 1024,          /* that wait */
    LIMIT_FUNCTION_PROBES_OF_ONE = LIMIT_FUNCTION_PROBES / 4, /* account */
    LIMIT_FUNCTION_PROBE_WAIT_MS = 3 * LIMIT_FUNCTION_PROBE_MS,
    LIMIT_FUNCTION_KNOWN_MS = 5000,
    /* What they answer; AWS lets them say 6 MB. */
    LIMIT_FUNCTION_ANSWER = 8 * 1024 * 1024,

    /* Other programs. So much fits into a pipe, where it lies before they start. */
    LIMIT_CHILD_INPUT = 64 * 1024,
    /* A killed program that has not ended after this time is stuck in the kernel. While this many
       are stuck, no program is started. */
    LIMIT_CHILD_KILL_MS = 1000,
    LIMIT_CHILDREN_STUCK = 64,
    /* One that speaks with a database logs in four times at most, each for DATABASE_WAIT_S. */
    LIMIT_DATABASE_MS = 60 * 1000,
    /* It needs some 15 MiB, and room for what a user may: a hostile server sends rows without end.
     */
    LIMIT_DATABASE_MEMORY = 128 * 1024 * 1024,

    /* Storage. A record is made by one command out of a bounded secret, so it stays below twice
       the largest command; a snapshot's metadata names servers and files, some 100 bytes each. */
    LIMIT_RECORD = 132 * 1024 * 1024,
    LIMIT_SNAPSHOT_META = 4 * 1024 * 1024,
    /* The rows that were read last: some 50,000 secrets with a value of 200 bytes. */
    LIMIT_RECORD_CACHE = 32 * 1024 * 1024,
    /* What one log entry changes in the state, or in the index, where the names, descriptions and
       tags of its commands come back four times; usually of 1 MiB, but a batch from another region
       may be LIMIT_COMMAND. */
    LIMIT_STATE_CHANGES = 0x7fffffff,

    /* The audit trail. The events of one call are made of what was decoded from a body of
       LIMIT_HTTP_BODY; a member that takes more than the second is then left out. */
    LIMIT_AUDIT_EVENTS = 3 * 1024 * 1024,
    LIMIT_AUDIT_MEMBER = 64 * 1024,
    LIMIT_AUDIT_AGENT = 512, /* of a User-Agent; those of the SDKs have some 200 bytes */
    /* Requests that begin in one turn of a worker, and share its write of audit records: more would
       save little, and the first answer waits. */
    LIMIT_HTTP_ASIDE = 64,
    LIMIT_AUDIT_ENTRIES = 16384, /* calls that wait for the writer */
    /* Records that are written and signed together: soft, one call's may be more; and the most. */
    LIMIT_AUDIT_TURN = 1024 * 1024,
    LIMIT_AUDIT_BATCH = 8 * 1024 * 1024,
    LIMIT_AUDIT_QUEUE = 32 * 1024 * 1024, /* that wait for one sink: some 30000 records */
    LIMIT_AUDIT_RETRY_MS = 500,           /* between two attempts of a sink that fails */
    /* A call waits so long for its record, and a sink that takes longer is no working one. */
    LIMIT_AUDIT_WAIT_MS = 2000,
    LIMIT_AUDIT_SEND_MS = 5000, /* a batch to another machine */
    /* Between two attempts of a leader without a working trail to let another node lead: perhaps no
       node has one. */
    LIMIT_LEAD_ELSEWHERE_MS = 30 * 1000,

    /* Backups. A page of rows holds so much, or one row that is larger; of a layer's digests a
       quarter, since a page of each layer is in memory when the next backup is made. */
    LIMIT_BACKUP_PAGE = 4 * 1024 * 1024,
    LIMIT_BACKUP_DIGESTS = 1024 * 1024,
    LIMIT_BACKUP_OBJECT = LIMIT_BACKUP_PAGE + 2 * LIMIT_RECORD,
    /* Objects that are on their way from and to a target at a time. */
    LIMIT_BACKUP_CARRIERS = 4,
    /* A backup is all rows, or what has changed since the one before: so many layers at most. */
    LIMIT_BACKUP_LAYERS = 16,
    /* Each send of the log writes a new segment, up to this many in a burst and one per interval on
       average. A day of that stays below LIMIT_BACKUP_SEGMENTS. */
    LIMIT_SEGMENT_BURST = 120,
    LIMIT_SEGMENT_MS = 60 * 1000,
    /* Beyond that budget the newest segment grows up to the soft size, and is sent as a whole each
       time. A single send fills a segment up to the larger size. */
    LIMIT_SEGMENT_SOFT = 256 * 1024,
    LIMIT_SEGMENT = 8 * 1024 * 1024,
    /* So many bytes of heartbeats wait for the next entry that the backup target needs. */
    LIMIT_HEARTBEATS_WAITING = 4 * 1024 * 1024,
    /* A restore plays the log since the last backup: with so many pieces of it the next one is due.
       Half a minute, where the region wrote much. */
    LIMIT_BACKUP_SEGMENTS = 2048,

    /* A bucket for them. What passes by itself is tried so often, if the first attempt was not
       longer ago, with pauses that double: some 8 s, in which a server restarts. */
    LIMIT_TARGET_TRIES = 6,
    LIMIT_TARGET_TRIES_MS = 60 * 1000,
    LIMIT_TARGET_PAUSE_MS = 250,
    LIMIT_TARGET_REWRITE_MS = 1100, /* R2 and Backblaze B2 allow one write of a name per second */
    LIMIT_TARGET_CONNECT_MS = 5 * 1000,
    /* A call that moves less than this for so long is over, and so is any whose bytes were slower
       on the whole. */
    LIMIT_TARGET_BYTES_S = 16 * 1024,
    LIMIT_TARGET_STALL_S = 20,
    LIMIT_TARGET_KEY = 64 * 1024, /* the file with the key; a session's token has some 1 KB */
    /* A page of a list: a thousand names of up to 1 KiB, each character written as six. And all
       names of a folder: a million. */
    LIMIT_TARGET_PAGE = 8 * 1024 * 1024,
    LIMIT_TARGET_NAMES = 64 * 1024 * 1024,
    LIMIT_TARGET_ERROR = 16 * 1024, /* what is read of a refusal */
    /* A folder's file system counts as hung after this time, which lets a NAS spin up its disks.
       After a cancellation, an operation gets the shorter time to finish. */
    LIMIT_FOLDER_STALL_MS = 30 * 1000,
    LIMIT_FOLDER_GRACE_MS = 2 * 1000,

    /* After a failure of the target the pause until the next attempt grows up to this. */
    LIMIT_BACKUP_RETRY_MS = 15 * 1000,     /* of the log, */
    LIMIT_BACKUP_AGAIN_MS = 5 * 60 * 1000, /* of a backup, which may be large */
    /* Between two looks at what the target holds: somebody may have taken something away. */
    LIMIT_BACKUP_LOOK_MS = 60 * 1000,
    LIMIT_BACKUP_LOG_LOOK_MS = 10 * 60 * 1000, /* of its log, which may be a long list */
    /* A check of the target reads new objects in batches of this size, so that backups do not wait
       long. It also reads some known objects again: at most 18,432 requests a day at the default
       interval. With more listing requests than these, checks become rarer in proportion. */
    LIMIT_BACKUP_CATCH_UP_OBJECTS = 1024,
    LIMIT_BACKUP_CATCH_UP_BYTES = 128 * 1024 * 1024,
    LIMIT_BACKUP_SCRUB_OBJECTS = 64,
    LIMIT_BACKUP_SCRUB_BYTES = 8 * 1024 * 1024,
    LIMIT_BACKUP_CHECK_LISTINGS = 20,
    /* `backup list` reads so many objects that no check has read yet, and so many others again. */
    LIMIT_BACKUP_LIST_REQUIRED = 2 * LIMIT_BACKUP_SEGMENTS,
    LIMIT_BACKUP_LIST_OBJECTS = 256,
    LIMIT_BACKUP_LIST_BYTES = 64 * 1024 * 1024,
    LIMIT_BACKUP_INVENTORY = 2 * 1000 * 1000, /* objects that a check tracks, 136 bytes each */
    LIMIT_BACKUP_FINDINGS = 256,              /* faults that a check names */
    LIMIT_BACKUP_SAVE_MS = 60 * 60 * 1000,    /* between two saves of the checks' progress */
    LIMIT_BACKUP_ALARM_MS = 60 * 60 * 1000, /* a fault stays a problem so long after it was found */
    LIMIT_BACKUP_TARGET = 1024,             /* of its folder or URL */
    LIMIT_BACKUP_JOBS = 8, /* that were asked for: wait, run, or have ended lately */

    /* Secrets that come from a Vault. Several threads ask it: a secret with ten versions takes a
       dozen calls, one after another. What they have fetched waits to be taken, and they wait when
       it is so many secrets. */
    LIMIT_VAULT_THREADS = 8,
    LIMIT_VAULT_READY = 16,
    LIMIT_VAULT_CALL_MS = 60 * 1000, /* Vault itself gives up after 90 s */
    /* What passes by itself is tried so often, with pauses that double up to the last one: some
       8 s, in which a Vault restarts or another node leads. One that allows few calls a second is
       asked on as long as it has answered any of the threads lately. */
    LIMIT_VAULT_TRIES = 6,
    LIMIT_VAULT_PAUSE_MS = 250,
    LIMIT_VAULT_PAUSE_MS_MAX = 8 * 1000,
    LIMIT_VAULT_PATIENCE_MS = 60 * 1000,
    /* One folder's names, as JSON: some 200,000 of them; and all that are known and not read yet.
       Folders are listed first until so many names of secrets wait, so that their number is soon
       known. */
    LIMIT_VAULT_LIST = LIMIT_FUNCTION_ANSWER - 64 * 1024,
    LIMIT_VAULT_NAMES = 64 * 1024 * 1024,
    LIMIT_VAULT_AHEAD = 8 * 1024 * 1024,
    /* A version's answer holds its value and up to 64 entries of metadata. */
    LIMIT_VAULT_VERSION = LIMIT_VALUE_MOST + 512 * 1024,

    /* Overwritten secrets are kept as long as the longest recovery window. An account can have as
       many of them as its default quota of secrets, so that all of its secrets can return. One
       batch from another region moves about so many bytes of values; the rest is sent again. */
    LIMIT_OVERWRITTEN_DAYS = 30,
    LIMIT_OVERWRITTEN = 500000,
    LIMIT_OVERWRITTEN_BATCH_BYTES = 16 * 1024 * 1024,

    /* Failover groups (replication/GROUPS.md). Every write reads one record with all groups of the
       region, so the groups and their configurations are small. */
    LIMIT_GROUPS = 32,
    LIMIT_GROUP_NAME = 64,
    LIMIT_GROUP_MEMBERS = 8,     /* witnesses included */
    LIMIT_GROUP_ITEM_NAME = 704, /* a name of LIMIT_NAME bytes, in the hidden form of a witness */
    LIMIT_GROUP_MAPPINGS = 32,   /* keys, and as many functions */
    LIMIT_GROUP_MAPPED_NAME = 256,
    LIMIT_GROUP_HISTORY = 32, /* a member that misses more epochs has to compare every secret */
    /* A page is one command at its receiver. A single larger secret is a page of its own. */
    LIMIT_GROUP_PAGE_CHANGES = 384,
    LIMIT_GROUP_PAGE_PENDING = 128, /* pending names in a report, and in the page that answers it */
    LIMIT_GROUP_PAGE_BYTES = 1024 * 1024,
    LIMIT_GROUP_KEY_HINTS = 8, /* names of the sender's KMS key that accompany a secret */
    LIMIT_GROUP_NEW_KEYS = 32, /* existing KMS keys that join a group in one command */
    LIMIT_GROUP_STEP = 256,    /* secrets that one command of a scan changes */
    LIMIT_GROUP_HEARTBEAT_MS = 3000,
    LIMIT_GROUP_SILENCE_MS = 7000, /* two missed heartbeats and a margin */
    /* An idle leader commits the heartbeats of other regions after this long. A backup's times of
     * contact are older by so much, which must stay below STALE_MS in server/cli/backup_past.c. */
    LIMIT_DEFERRAL_MS = 20 * 1000,
    LIMIT_GROUP_ANSWER_MS = 1500,   /* the wait for the other members after a restart or failover */
    LIMIT_GROUP_BARRIER_NAMES = 20, /* BatchGetSecretValue returns at most so many secrets */
    LIMIT_GROUP_HANDOVER_MS = 60000, /* the wait of a switchover for a backlog or a rotation */

    /* Logging. */
    LIMIT_LOG_LINE = 2048,
    LIMIT_LOG_FIELD = 256,

    /* Metrics. A label is a name of an operation, a command, a region or a node. The text of all
     * series there can be is some 300 KiB. */
    LIMIT_METRIC_LABEL = LIMIT_REGION_NAME,
    LIMIT_METRICS_TEXT = 1024 * 1024,
    LIMIT_METRIC_COLLECTORS = 16,
};

#endif
