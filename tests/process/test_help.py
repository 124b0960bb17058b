"""Everything that is derived from the command tables: the help, man pages in their formatters, completion in the real shells, and the version."""
import json
import os
import pathlib
import pty
import re
import select
import shlex
import subprocess

import pytest

from cluster import BINARY, LEVEL
from settings import reference

ROOT = pathlib.Path(__file__).parents[2]
EPOCH = {"SOURCE_DATE_EPOCH": "86400"}


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, **options)
    assert (done.returncode, done.stderr) == (0, ""), done
    return done.stdout


def refuse(*arguments, **options):
    done = subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=60, **options)
    assert (done.returncode, done.stdout) == (2, ""), done
    return done.stderr


@pytest.fixture(scope="module")
def commands():
    """{"node join": the arguments of its usage line}"""
    found = dict(re.findall(r"(?m)^### redoubt (.*)\n\n    redoubt \1 ?(.*)", run(BINARY, "manual", "--markdown")))
    assert len(found) > 100
    return found


def options_of(arguments):
    """The usage line leaves out the options that go with --endpoint. `--region` is short for `--regions` where that exists."""
    options = set(re.findall(r"--[a-z0-9-]+", arguments))
    if "--config FILE | --endpoint URL" in arguments:
        options |= {"--profile", "--ca"} if "--regions" in options else {"--profile", "--ca", "--region"}
    return options


# ---- man pages ----

@pytest.fixture(scope="module")
def pages(tmp_path_factory):
    folder = tmp_path_factory.mktemp("manual") / "share" / "man"
    run(BINARY, "manual", "--out", folder, env={**os.environ, **EPOCH})
    return folder


def rendered(page):
    return " ".join(re.sub(r".\x08", "", run("mandoc", "-Tascii", "-Owidth=1000", page)).split())


def test_the_formatters_find_nothing_wrong(pages):
    files = sorted(pages.glob("*/*"))
    assert run("mandoc", "-Tlint", *files) == ""
    run("man", "--warnings", "-l", *files, env={**os.environ, "MANWIDTH": "80", "LC_ALL": "C.UTF-8", "MANPAGER": "cat"})
    for path, line in zip(files, run("lexgrog", *files).splitlines(), strict=True):  # what whatis and apropos show
        assert re.search(rf'{re.escape(path.stem)} - \w.{{10,}}"$', line)
    assert {oct(path.stat().st_mode & 0o777) for path in files} == {"0o644"}


def test_every_command_and_setting_has_its_page(pages, commands):
    firsts = {words.split()[0] for words in commands}
    assert {path.name for path in pages.glob("man1/*")} == {"redoubt.1", *(f"redoubt-{first}.1" for first in firsts)}
    overview, texts = rendered(pages / "man1/redoubt.1"), {first: rendered(pages / f"man1/redoubt-{first}.1") for first in firsts}
    for words, arguments in commands.items():
        assert f"redoubt {words} {arguments}".strip() in texts[words.split()[0]]
        assert f"redoubt-{words.split()[0]}(1)" in overview
    text = rendered(pages / "man5/redoubt.conf.5")
    for name, (_, values, _, _) in reference().items():
        assert f"{name.split()[1]} = {values}" in text
    assert 'secrets with "ssl": true' in text and "Default: 500. Reload: no." in text


def test_the_pages_are_reproducible(pages, tmp_path):
    run(BINARY, "manual", "--out", tmp_path, env={**os.environ, **EPOCH, "TZ": "Pacific/Honolulu"})
    assert run("diff", "-r", pages, tmp_path) == ""
    assert " 1970-01-02 " in (pages / "man1/redoubt.1").read_text()


def test_a_folder_that_cannot_be_written(tmp_path):
    (tmp_path / "file").touch()
    done = subprocess.run([BINARY, "manual", "--out", tmp_path / "file"], capture_output=True, text=True)
    assert done.returncode == 1 and "file/man1/redoubt.1: Not a directory" in done.stderr


# ---- completion ----

class Terminal:
    """An interactive shell. Its set-up makes Tab print the matches between << and >>. Ctrl-A and Ctrl-K then clear the line."""

    def __init__(self, command, setup, folder, environment):
        (folder.parent / "setup").write_text(setup)
        self.master, slave = pty.openpty()
        self.process = subprocess.Popen(command, stdin=slave, stdout=slave, stderr=slave, cwd=folder, env=environment, start_new_session=True)
        os.close(slave)
        self.ask("source ../setup\n")

    def ask(self, keys):
        os.write(self.master, keys.encode())
        said = b""
        while not (found := re.search(rb"(?s)<<(.*?)>>", said)):
            assert select.select([self.master], [], [], 60)[0], said
            said += os.read(self.master, 65536)
        assert not re.search(rb"not found|bad |invalid", said), said
        return found[1].decode().splitlines()

    def complete(self, lines):
        return [self.ask(f"{line}\t\x01\x0b") for line in lines]

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.master)


SETUPS = {
    "bash": (["bash", "--norc", "--noprofile", "-i"], """
        source ../script
        spy() { _redoubt "$@"; printf '<<'; printf '%s\\n' "${COMPREPLY[@]}"; printf '>>'; COMPREPLY=(); }
        [[ $(complete -p redoubt) == *_redoubt* ]] && complete -F spy redoubt
        echo '<<>>'"""),
    # As a package installs it: in a folder of $fpath.
    "zsh": (["zsh", "-f", "-i"], """
        mkdir ../functions; cp ../script ../functions/_redoubt
        fpath=(${PWD:h}/functions $fpath); autoload -U compinit; compinit -u -D
        compadd() {
            local -a found
            if [[ ${@[1,(i)(-|--)]} != *-(O|A|D)\\ * ]]; then builtin compadd -O found "$@"; matches+=($found); fi
            builtin compadd "$@"
        }
        spy() { local -a matches; _main_complete; compstate[insert]=; compstate[list]=; print -rl -- '<<' $matches '>>'; }
        zle -C spy complete-word spy; bindkey -e; bindkey '^I' spy
        echo '<<>>'"""),
}


@pytest.fixture(scope="module", params=["bash", "zsh", "fish"])
def complete(request, tmp_path_factory):
    """A function from command lines to what the shell offers at the end of each."""
    shell, home = request.param, tmp_path_factory.mktemp(request.param)
    folder = home / "here"
    (folder / "some-folder").mkdir(parents=True)
    (folder / "some file.conf").touch()
    (home / "script").write_text(run(BINARY, "completion", shell))
    environment = {"HOME": str(home), "PATH": f"{pathlib.Path(BINARY).parent}:{os.environ['PATH']}", "TERM": "dumb", "LC_ALL": "C.UTF-8"}

    def tidy(answers):
        return [{match.partition("\t")[0].replace("\\", "").rstrip("/") for match in matches if match} for matches in answers]

    def ask_fish(lines):
        script = "source ../script\n" + "".join(f"complete -C {shlex.quote(line)}; echo ===\n" for line in lines)
        return tidy(part.splitlines() for part in run("fish", "--no-config", "-c", script, cwd=folder, env=environment).split("===\n")[:-1])
    if shell == "fish":
        yield ask_fish
        return
    terminal = Terminal(*SETUPS[shell], folder, environment)
    try:
        yield lambda lines: tidy(terminal.complete(lines))
    finally:
        terminal.close()


def test_commands_are_completed(complete, commands):
    firsts = {words.split()[0] for words in commands}
    nodes = {words.split()[1] for words in commands if words.startswith("node ")}
    assert complete(["redoubt ", "redoubt node ", "redoubt help node ", "redoubt comp", "redoubt config ch", "redoubt export s"]) == \
        [firsts | {"help"}, nodes, nodes, {"completion"}, {"check"}, {"secrets"}]


def test_the_options_of_every_command_are_completed(complete, commands):
    offered = complete([f"redoubt {words} --" for words in commands])
    assert dict(zip(commands, offered)) == {words: options_of(arguments) | {"--help"} for words, arguments in commands.items()}


def test_values_are_completed(complete):
    files = {"some file.conf", "some-folder"}
    expected = {
        "redoubt dev --port 7401 --nodes ": {"1", "3", "5"},
        "redoubt completion ": {"bash", "zsh", "fish"},
        "redoubt export secrets a b --as plain-j": {"plain-json"},
        "redoubt import env --as ": set(),
        "redoubt dev --port ": set(),
        "redoubt node recover --force-single ": set(),
        "redoubt server --config so": files,
        "redoubt import env --replace so": files,
        "redoubt manual --out so": {"some-folder"},
        "redoubt user show ann --con": {"--config"},
    }
    assert dict(zip(expected, complete(list(expected)))) == expected


def test_the_script_for_bash_is_clean():
    assert run("shellcheck", "-s", "bash", "-", input=run(BINARY, "completion", "bash")) == ""


def test_an_unknown_shell():
    done = subprocess.run([BINARY, "completion", "csh"], capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (2, "") and "bash|zsh|fish" in done.stderr


# ---- the help itself ----

def test_the_overview_fits_on_a_screen_and_names_every_command(commands):
    text = run(BINARY, "--help")
    assert text == run(BINARY, "-h") == run(BINARY, "help") == refuse()
    assert len(text.splitlines()) <= 55 and max(map(len, text.splitlines())) <= 100
    listed = re.findall(r"(?m)^  ([a-z-]+)  ", text) + re.search(r"(?m)^More: (.*)", text)[1].split(", ")
    assert sorted(listed) == sorted({words.split()[0] for words in commands})


def test_the_overview_begins_with_protection_and_separates_its_sections():
    sections = run(BINARY, "--help").split("\n\n")
    assert re.findall(r"(?m)^  ([a-z-]+)  ", sections[0]) == ["protect", "backup", "status"]
    assert all(re.match(r"[A-Z][a-z ]+:\n", section) for section in sections[1:-1])


def test_a_family_lists_its_commands(commands):
    text = run(BINARY, "region", "--help")
    assert text == run(BINARY, "help", "region") == run(BINARY, "--help", "region") == refuse("region")
    assert re.findall(r"(?m)^  ([a-z-]+)  ", text) == [words.split()[1] for words in commands if words.startswith("region ")]
    assert re.search(r"(?m)^  secrets  ", run(BINARY, "export", "--help"))


def test_the_help_of_every_command_explains_its_options_and_has_an_example(commands):
    for words, arguments in commands.items():
        text = run(BINARY, *words.split(), "--help")
        assert " ".join(text.partition("\n\n")[0].split()) == f"usage: redoubt {words} {arguments}".strip()
        assert set(re.findall(r"(?m)^  (--[a-z0-9-]+)", text)) == options_of(arguments), text
        assert f"\nExample:\n  redoubt {words}" in text
        assert max(map(len, text.splitlines())) <= 100, text
    assert run(BINARY, "help", "key", "init") == run(BINARY, "key", "init", "--out", "x", "-h")


@pytest.mark.parametrize("typed, message", [
    ("stauts", "there is no command 'stauts'. Did you mean `redoubt status`?"),
    ("nodes list", "there is no command 'nodes'. Did you mean `redoubt node list`?"),
    ("nodes", "there is no command 'nodes'. Did you mean `redoubt node`?"),
    ("node lst", "there is no command 'node lst'. Did you mean `redoubt node list`?"),
    ("unseal", "there is no command 'unseal'. Did you mean `redoubt key unseal`?"),
    ("help bakup", "there is no command 'bakup'. Did you mean `redoubt backup`?"),
    ("frobnicate", "there is no command 'frobnicate'. See `redoubt --help`"),
    ("key frobnicate", "there is no command 'key frobnicate'. See `redoubt key --help`"),
    ("key status --jsno", "unrecognized option '--jsno'. Did you mean --json?")])
def test_a_typo_gets_one_line(typed, message):
    assert refuse(*typed.split()) == f"redoubt: {message}\n"


def test_a_machine_without_a_configuration_is_sent_to_init(tmp_path):
    for words in ("key status", "health", "server"):
        assert "run `redoubt init`" in refuse(*words.split(), env={"HOME": str(tmp_path), "TMPDIR": str(tmp_path)})


def test_commands_read_only_arguments_that_are_declared():
    """An argument with a mistyped name would silently read as not given."""
    source = "".join(path.read_text() for path in (ROOT / "server").rglob("*.[ch]"))
    declared = set(re.findall(r'\b(?:OPT|OPERAND)\w*\([\s\\]*(?:\w+,[\s\\]*)?"([\w-]+)"', source))
    read = set(re.findall(r'\barg_\w+\([^,()]+,\s*"([\w-]+)"', source))
    assert len(read) > 20 and read - declared == set()


def test_version():
    facts = json.loads(run(BINARY, "version", "--json"))
    assert run(BINARY, "version") == run(BINARY, "--version") == f"redoubt {facts['version']}\n"
    assert 6 <= facts["levels"]["oldest"] <= facts["levels"]["newest"] == LEVEL
    assert all(re.match(r"\d+\.\d+", version) for version in facts["libraries"].values()) and len(facts["libraries"]) == 10
    for name, package in ("openssl", "libssl"), ("libraft", "raft"), ("libcurl", "libcurl"):
        assert facts["libraries"][name] == run("pkg-config", "--modversion", package).strip()
    if (ROOT / ".git").exists():
        assert run("git", "cat-file", "-t", facts["commit"], cwd=ROOT) == "commit\n"
