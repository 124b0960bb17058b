#!/usr/bin/python3
"""The rules of the house that a script can check, over all sources that git tracks. There is no list of exceptions.

    house.py includes   dependencies point left; a vendor's header is included in its own folder only
    house.py purity     the state machine and the domain see no clock, no random source, no environment
    house.py banned     functions that are not used here, each with what is used instead
    house.py timing      what proves something is compared in constant time
    house.py cleanups    a variable with AUTO() is initialized before its scope can end
    house.py sizes      functions of at most 100 lines, files of at most 800
    house.py format     clang-format
    house.py references  links between documents, and sections that sources cite, lead somewhere
    house.py secrets    no absolute path of a machine, no address of a package registry
"""
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]

# Each folder may use itself and those named here, and nothing else of the house.
MAY_USE = {
    "base": [],
    "crypto": ["base"],
    "model": ["base"],
    "storage": ["base", "crypto", "model"],
    "net": ["base", "crypto", "model", "storage"],
    "state": ["base", "crypto", "model", "storage", "net"],
    "cluster": ["base", "crypto", "model", "storage", "net", "state"],
    "replication": ["base", "crypto", "model", "storage", "net", "state", "cluster"],
    "audit": ["base", "crypto", "model", "net"],
    "rotation": ["base", "crypto", "model", "storage", "net", "state", "cluster"],
    "backup": ["base", "crypto", "model", "storage", "net", "state", "cluster"],
    "api": ["base", "crypto", "model", "storage", "net", "state", "cluster", "replication", "audit", "rotation", "backup"],
    "jobs": ["base", "crypto", "model", "storage", "net", "state", "cluster", "replication", "audit", "rotation", "api"],
    "transfer": ["base", "crypto", "model", "storage", "net", "state", "cluster", "replication", "api"],
    "server": ["base", "crypto", "model", "storage", "net", "state", "cluster", "replication", "audit", "rotation", "backup", "api", "jobs", "transfer"],
}
# And within one: each of these may use those before it.
LAYERS = {
    "crypto": ["crypto", "crypto/pki", "crypto/sigv4", "crypto/tls", "crypto/root_key"],
    "storage": ["storage/engine", "storage", "storage/checkpoint"],
    "net": ["net", "net/aws"],
    "state": ["state/commands", "state"],
    "cluster": ["cluster", "cluster/raft/core", "cluster/raft/transport", "cluster/raft", "cluster/scheduler", "cluster/root_key"],
    "rotation": ["rotation/database", "rotation"],
    "backup": ["backup/target", "backup", "backup/manager"],
    "api": ["api/http", "api/protocol", "api/operations", "api/access", "api/iam", "api/restore", "api/sts", "api/signin", "api/rolesanywhere", "api/iam/apply", "api/kms", "api/secretsmanager", "api/ssm",
            "api/feed", "api", "api/copies", "api/peer", "api/status", "api/browse", "api/admin", "api/listeners"],
    "transfer": ["transfer", "transfer/files", "transfer/vault", "transfer/aws", "transfer/region"],
    "server": ["server/config", "server/node", "server/command", "server/app", "server/agent", "server/cli", "server/kubernetes", "server/dev",
               "server/setup", "server"],
}
# These subfolders only group files, and belong to the layer of their parent.
SAME_LAYER = {folder: folder.rpartition("/")[0] for folder in ("storage/groups", "state/commands/groups", "state/commands/identities", "replication/groups",
               "replication/identities",
                                                               "api/pipeline", "api/routing", "api/serving", "api/admin/groups", "api/restore/undo", "server/dev/test")}
VENDORS = {  # pattern of the header: folders
    r"openssl/": ["crypto"],
    r"sodium\.h": ["crypto"],
    r"p11-kit/": ["crypto"],
    r"jansson\.h": ["model", "net/aws", "audit", "rotation", "api", "transfer", "server"],
    r"yaml\.h": ["transfer"],
    r"rocksdb/": ["storage"],
    r"raft(\.h|/)": ["cluster"],
    r"uv\.h": ["cluster"],
    r"curl/": ["net", "cluster", "backup"],
    r"(event2/|event\.h|evhttp\.h)": ["api"],
    r"ini\.h": ["server"],
    r"libpq-fe\.h": ["rotation"],
    r"(mysql\.h|mysqld_error\.h|errmsg\.h|ma_pvio\.h|mysql/|mariadb/)": ["rotation"],
    r"protobuf-c/": ["storage", "state", "cluster", "replication", "backup"],
}
BANNED = {
    "strcpy": "snprintf or memcpy with a bound", "strcat": "struct buf", "sprintf": "snprintf", "vsprintf": "vsnprintf",
    "gets": "fgets", "strtok": "strcspn", "atoi": "strtol with its end checked", "atol": "strtol", "atof": "strtod", "scanf": "a parser",
    "sscanf": "a parser", "alloca": "an arena", "strncpy": "snprintf", "rand": "struct world", "srand": "struct world",
    "random": "struct world", "gmtime": "gmtime_r", "localtime": "gmtime_r", "system": "nothing", "popen": "nothing", "tmpnam": "mkstemp",
    "mktemp": "mkstemp", "bzero": "wipe", "rocksdb_ratelimiter_create": "nothing, because it can hang (storage/engine/engine_options.c)",
}
# The last word of what is compared, without what leads to its bytes.
PROOF = re.compile(r"(digest|mac|signature|secret|password|passphrase|session_token|security_token)$")
PURE = ["model", "state/commands"]
IMPURE = re.compile(r'"base/world\.h"|<time\.h>|\b(getenv|clock_gettime|gettimeofday|getrandom|time)\s*\(')
# Patterns that hide a skip, or let chance or the load of the machine decide a test.
TEST_RULES = {
    r"^\s+skip\(\);": "use skip_because() of tests/unit/support/skip.h",
    r"assert .*time\.monotonic\(\) - \w+ <": "use within() of tests/process/timing.py",
    r"assert_in_range\((world_mono_ms\(world_system\(\)\) - \w+,|now_ms\(\) - \w+, [1-9])": "use assert_duration() of tests/unit/support/timing.h",
    r"(?i)seed = .*(random\.randrange|time\(NULL\)|_ms\()|world_random\(world_system\(\), &(seed|fresh|draws?),": "use seed.py or seed.h",
}
FUNCTION_LINES, FILE_LINES = 100, 800


def tracked(*suffixes):
    listed = subprocess.run(["git", "ls-files"], cwd=ROOT, capture_output=True, text=True, check=True).stdout.split("\n")
    return [p for p in listed if p.endswith(suffixes) and (ROOT / p).is_file()]


def sources():
    return tracked(".c", ".h")


def read(path):
    return (ROOT / path).read_text(errors="replace")


def strip(text):
    """Without comments and the contents of literals, line numbers kept."""
    def blank(match):
        return "".join(c if c == "\n" else " " for c in match.group(0))
    return re.sub(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', blank, text, flags=re.S)


def may_use(folder, other):
    top = folder.split("/")[0]
    if other.split("/")[0] != top:
        return other.split("/")[0] in MAY_USE[top]
    layers = LAYERS.get(top, [top])
    folder, other = SAME_LAYER.get(folder, folder), SAME_LAYER.get(other, other)
    return layers.index(other) <= layers.index(folder)


def check_includes():
    for path in sources():
        folder = path.split("/")[0]
        for number, line in enumerate(read(path).split("\n"), 1):
            match = re.match(r'\s*#\s*include\s+(["<])([^">]+)[">]', line)
            if not match or folder not in MAY_USE:
                continue
            quoted, header = match.group(1) == '"', match.group(2)
            if quoted and not may_use(path.rpartition("/")[0], header.rpartition("/")[0]):
                yield f"{path}:{number}: must not use {header}"
            for pattern, owners in VENDORS.items():
                if not quoted and re.match(pattern, header) and not any(path.startswith(owner + "/") for owner in owners):
                    yield f"{path}:{number}: {header} belongs to {' and '.join(owners)}/"


def check_purity():
    for path in sources():
        if any(path.startswith(p + "/") for p in PURE):
            text = re.sub(r"/\*.*?\*/", lambda m: "\n" * m.group(0).count("\n"), read(path), flags=re.S)
            for number, line in enumerate(text.split("\n"), 1):
                if IMPURE.search(line):
                    yield f"{path}:{number}: {line.strip()}: the leader resolves what varies, the command carries it"


def find_direct_printing():
    """Of the command line: a name or a description may hold an escape sequence. Files are written as they are."""
    direct = re.compile(r"(?<![\w.>])(?:(?:v?printf|puts|putchar|perror)\s*\(|(?:v?fprintf|fputs|fputc|putc|fwrite)\s*\([^;]*\bstd(?:out|err)\b)")
    for path in sources():
        if path.startswith("server/"):
            text = strip(read(path))
            for match in direct.finditer(text):
                yield f"{path}:{text.count(chr(10), 0, match.start()) + 1}: {match.group(0).split('(')[0].strip()}: use base/print"


def find_unguarded_json():
    """By itself the library is not safe without memory."""
    for path in sources():
        if not path.startswith(("tests/", "bench/", "model/json_guard.c")):
            text = strip(read(path))
            for match in re.finditer(r"\bjson_(?:load\w*|dumps)\s*\(", text):
                yield f"{path}:{text.count(chr(10), 0, match.start()) + 1}: {match.group(0)[:-1]}: use model/json_guard"


def find_own_program():
    """In the portable archive, the kernel takes the loader for the program."""
    for path in sources():
        if not path.startswith(("tests/", "base/self.", "packaging/")):
            for number, line in enumerate(read(path).split("\n"), 1):
                if re.search(r'"/proc/self/exe"|\bAT_EXECFN\b', line):
                    yield f"{path}:{number}: use base/self.h to find the program"


def find_own_authorities():
    """A CA file that is given to libcurl directly adds to the system's authorities instead of replacing them."""
    for path in sources():
        if path != "net/curl_library.c":
            text = strip(read(path))
            for match in re.finditer(r"\bCURLOPT_CA(?:INFO|PATH)\w*", text):
                yield f"{path}:{text.count(chr(10), 0, match.start()) + 1}: {match.group(0)}: use curl_library_trust_only"
            for match in re.finditer(r"\bcurl_easy_init\b", text if not path.startswith(("tests/", "bench/")) else ""):
                yield f"{path}:{text.count(chr(10), 0, match.start()) + 1}: {match.group(0)}: use curl_library_new_handle"


def check_banned():
    yield from find_own_authorities()
    yield from find_own_program()
    yield from find_direct_printing()
    yield from find_unguarded_json()
    for path in (path for path in sources() if not str(path).startswith(("tests/", "bench/"))):
        if re.search(r"PEM_read\w+\([^;]*NULL, NULL\)", read(path)):
            yield f"{path}: PEM_read without a callback may wait for a passphrase from the terminal: pass tls_pem_no_passphrase"
    pattern = re.compile(r"(?<![\w.>])(" + "|".join(BANNED) + r")\s*\(")
    for path in sources():
        for number, line in enumerate(strip(read(path)).split("\n"), 1):
            for match in pattern.finditer(line):
                if not re.search(r"(\*|->)\s*$", line[:match.start()]) and not line.lstrip().startswith("#"):
                    yield f"{path}:{number}: {match.group(1)}: use {BANNED[match.group(1)]}"


def arguments(text, at):
    """Of the call whose parenthesis opens just before `at`."""
    depth, start = 0, at
    while depth >= 0 and at < len(text):
        depth += {"(": 1, "[": 1, ")": -1, "]": -1}.get(text[at], 0)
        if depth < 0 or (depth == 0 and text[at] == ","):
            yield text[start:at]
            start = at + 1
        at += 1


def check_timing():
    """By the names of the arguments, so a name that hides what it is hides it from here, too."""
    call = re.compile(r"\b(?:mem|str|strn|strcase|strncase)cmp\s*\(")
    for path in sources():
        if path.startswith(("tests/", "bench/")):
            continue
        text = strip(read(path))
        for match in call.finditer(text):
            for argument in list(arguments(text, match.end()))[:2]:
                name = re.sub(r"(\.|->)(data|bytes|text|at)\b|\[[^]]*\]|[\s()]", "", argument)
                if PROOF.search(name):
                    yield f"{path}:{text.count(chr(10), 0, match.start()) + 1}: {name}: use digest_equal"


def check_cleanups():
    """A cleanup function runs on every exit from the scope, so its variable must be initialized before the first exit."""
    for path in sources():
        text = strip(read(path))
        for match in re.finditer(r"AUTO\(\w+\)\s+[^;=(]*?(\w+);", text):
            before_use = re.split(rf"\b{match[1]}\b", text[match.end():], maxsplit=1)[0].rpartition(";")[0]
            if re.search(r"\b(return|continue|break|goto)\b", before_use):
                yield f"{path}:{text.count(chr(10), 0, match.start()) + 1}: {match[1]}: initialize it before the scope can end"


def check_sizes():
    for path in sources():
        lines = strip(read(path)).split("\n")
        if len(lines) - 1 > FILE_LINES:
            yield f"{path}: {len(lines) - 1} lines, more than {FILE_LINES}"
        start = None
        for number, line in enumerate(lines, 1):
            # clang-format puts a function's first line at column 0 with its brace at the end, and its end alone at column 0.
            if start is None and re.match(r"\S.*\)\s*\{$|\S?.*\{$", line) and not re.match(r"(struct|enum|union|typedef|static const|const)\b.*[^)]\s*\{$", line):
                start = number if not line.startswith((" ", "\t", "#", "}")) else None
            elif start is not None and line.startswith("}"):
                if number - start + 1 > FUNCTION_LINES:
                    yield f"{path}:{start}: a function of {number - start + 1} lines, more than {FUNCTION_LINES}"
                start = None


def check_format():
    files = sources()
    done = subprocess.run(["clang-format-14", "--dry-run", "-Werror", *files], cwd=ROOT, capture_output=True, text=True)
    if done.returncode != 0:
        for line in done.stderr.split("\n"):
            if "error:" in line:
                yield line


def anchors(page):
    """What a link to a heading of the page may say behind its #."""
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"(?m)^#+ (.+)$", page)}


def check_references():
    """A page or a heading that is linked is there, and so is a section of docs/reference that is cited."""
    pages = {path: read(path) for path in tracked(".md")}
    for path, text in pages.items():
        for target, anchor in re.findall(r"\]\(([^)#:]*)(?:#([^)]*))?\)", text):
            there = (ROOT / path).parent / target if target else ROOT / path
            if not there.exists() or (anchor and anchor not in anchors(there.read_text())):
                yield f"{path}: nothing is at {target}{'#' if anchor else ''}{anchor}"
    cited = re.compile(r"(docs/reference/\w+\.md),?[\s*#/]+((?:\d[\d.]*(?:-\d[\d.]*)?(?:,[\s*#/]+| and )?)+)")
    for path in tracked(".c", ".h", ".def", ".py", ".proto"):
        for match in cited.finditer(read(path)):
            for number in re.findall(r"\d+(?:\.\d+)*", match.group(2)):
                if not re.search(rf"^(#+ )?{re.escape(number)}\.? ", pages.get(match.group(1), ""), re.M):
                    yield f"{path}: {match.group(1)} has no {number}"


def check_libraft():
    """The reference lists every assignment to libraft's own state, by function and member."""
    assigned = set()
    for path in sources():
        if path.startswith("cluster/"):
            function = None
            for line in strip(read(path)).split("\n"):
                if match := re.match(r"\w[^(]*?(\w+)\(", line):
                    function = match[1]
                assigned |= {(function, member) for member in re.findall(r"\bcore->raft\.([\w.]+) ?(?:[-+|&]?=(?!=)|\+\+|--)", line)}
    page = "docs/reference/libraft.md"
    listed = {(function, member) for function, members in re.findall(r"(?m)^\| `(\w+)` \| (.*?) \|", read(page))
              for member in re.findall(r"`(.*?)`", members)}
    yield from (f"{page} does not say that {function} assigns to {member}" for function, member in sorted(assigned - listed))
    yield from (f"{page}: {function} does not assign to {member}" for function, member in sorted(listed - assigned))


def check_test_rules():
    for path in tracked(".c", ".h", ".py"):
        if path.startswith("tests/") and not path.startswith("tests/lint/"):
            for number, line in enumerate(read(path).split("\n"), 1):
                yield from (f"{path}:{number}: {advice}" for pattern, advice in TEST_RULES.items() if re.search(pattern, line))


def check_secrets():
    hosts = re.compile(r"(deb\.debian\.org|registry\.npmjs|snapshot\.debian|pypi\.org|/work/|/root/)")
    for path in tracked(""):
        if path.startswith("tests/lint/") or path.startswith("tests/fuzz/corpus/"):
            continue
        for number, line in enumerate(read(path).split("\n"), 1):
            if hosts.search(line):
                yield f"{path}:{number}: {line.strip()[:120]}"


def main():
    checks = {name[6:]: f for name, f in globals().items() if name.startswith("check_")}
    wanted = sys.argv[1:] or list(checks)
    failures = [line for name in wanted for line in checks[name]()]
    print("\n".join(failures))
    print(f"{len(failures)} findings over {len(sources())} sources")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
