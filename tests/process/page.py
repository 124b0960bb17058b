"""Pages of the documentation as tests follow them: the commands behind each $ in their indented blocks, and a shell to type them into."""
import os
import re
import subprocess
import time

from tools import find_aws_cli

MARK = "--- that was it"
# What is another one on each machine and each time.
TIME = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z"
DURATION = r"\b[\d.]+ (ms|s|min)\b"
# The real sudo passes on only the variables of --preserve-env. Three more stay, which keep a command away from this machine's own credentials.
SUDO = """kept=AWS_CONFIG_FILE,AWS_SHARED_CREDENTIALS_FILE,AWS_EC2_METADATA_DISABLED
case $1 in --preserve-env=*) kept=$kept,${1#*=}; shift;; -u) shift 2;; esac
for name in $(env | grep -oE '^(AWS|VAULT|REDOUBT_ENDPOINT)\\w*'); do case ,$kept, in *,$name,*) ;; *) unset $name;; esac; done
"""


def blocks(text):
    """The indented pieces of a page, each as its lines."""
    return [re.sub(r"(?m)^    ", "", block).splitlines() for block in re.findall(r"(?m)^    .*\n(?:^    .*\n|^\n(?=    ))*", text)]


def is_open(command):
    """The shell would ask for another line."""
    return command.endswith("\\") or command.count("'") % 2 == 1


def steps(text):
    """[(command, output)] of what is typed behind a $."""
    found = []
    for block in blocks(text):
        for line in block:
            if line.startswith("$ "):
                found.append([line[2:], []])
            elif found and is_open(found[-1][0]):
                found[-1][0] += "\n" + line
            elif found and block[0].startswith("$ "):
                found[-1][1].append(line)
    return [(command, "\n".join(output).strip()) for command, output in found]


def shows(output, expected):
    """It is what the page says, where … stands for anything, or nothing."""
    return re.fullmatch(".*".join(re.escape(part) for part in re.split(r"\s*…", expected)), output, re.S) is not None


def without(text, changes):
    for pattern in changes:
        text = re.sub(pattern, "X", text)
    return text


def put_program(folder, name, text):
    """Writes a shell script that the Shell in `folder` finds before any other program of that name."""
    (folder / "bin").mkdir(exist_ok=True)
    (folder / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
    (folder / "bin" / name).chmod(0o755)


def put_aws_cli(folder, program=None):
    """Provides `aws`, by default the current release. It gets its arguments as they were typed. A line without any endpoint would go to AWS, so
    the script refuses it."""
    put_program(folder, "aws", f'''case "$AWS_ENDPOINT_URL $*" in *http://* | *https://* | *--profile*) exec {program or find_aws_cli()} "$@";; esac
echo "This line names no endpoint." >&2; exit 1''')


def stand_in_for_sudo(folder, config=None):
    """Provides a `sudo` that runs its command as the test's user. The command uses `config` by default."""
    put_program(folder, "sudo", SUDO + (f"export REDOUBT_CONFIG={config}\n" if config else "") + 'exec "$@"')


class Shell:
    """In `folder`, whose bin is searched first."""

    def __init__(self, folder):
        environment = {k: v for k, v in os.environ.items() if not k.startswith("AWS_")}
        environment.update(PATH=f"{folder}/bin:{os.environ['PATH']}", AWS_CONFIG_FILE="/dev/null", AWS_SHARED_CREDENTIALS_FILE="/dev/null",
                           AWS_EC2_METADATA_DISABLED="true", AWS_PAGER="")
        self.process = subprocess.Popen(["/bin/bash"], cwd=folder, env=environment, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT)

    def run(self, command):
        self.process.stdin.write(f"{command}\necho '{MARK}'\n")
        self.process.stdin.flush()
        output = ""
        while not output.endswith(MARK + "\n"):
            line = self.process.stdout.readline()
            assert line, f"the shell ended: {output}"
            output += line
        return output[:-len(MARK) - 1].strip()

    def close(self):
        self.process.stdin.close()
        self.process.wait(timeout=10)


def follow(section, enter, plain, seconds, looks):
    """Types what the section has behind each $, by enter(command) -> (output, exit status), and finds what stands there; both as plain(text) has them.
    Commands with one of `looks` are asked again until it is so. The number of commands."""
    typed = steps(section)
    for command, expected in typed:
        until = time.monotonic() + seconds
        while True:
            output, status = enter(command)
            came_true = shows(plain(output), plain(expected)) if expected else status == "0"
            if came_true or time.monotonic() > until or not any(look in command for look in looks):
                break
            time.sleep(0.1)
        assert came_true, f"$ {command}\n{output}\n--- the page says\n{expected}"
    return len(typed)
