"""Finds out which options a command accepts, without running the command.

A probe ends with an option that does not exist. A program that complains about that option has accepted everything before it."""
import pathlib
import re
import subprocess

UNKNOWN = "--no-such-option"
REGION, NODE, ACCOUNT, ADDRESS = "eu-west-1", "00000000000000ab", "123456789012", "127.0.0.1:9"
# A probe runs in a folder that has a file named "file". That name is also the value of every option that is not listed.
VALUES = {"account": ACCOUNT, "address": ADDRESS, "as": "plain-json", "at": "2026-01-01T00:00:00Z", "bind": "127.0.0.1",
          "ca-sha256": "ab" * 32, "data": ".", "dir": ".", "endpoint": f"http://{ADDRESS}", "force-single": "yes-i-lose-what-others-have",
          "from": f"http://{ADDRESS}", "host": "localhost", "lambda-endpoint": f"http://{ADDRESS}", "lifetime": "60",
          "members": f"{NODE}={ADDRESS},{ADDRESS}", "node": NODE, "nodes": "3", "path": "/a/", "port": "7400", "region": REGION,
          "regions": REGION, "since": "2026-01-01T00:00:00Z", "start": "no", "throttle": "5", "tls": "no", "to": f"http://{ADDRESS}",
          "until": "2026-01-01T00:00:00Z", "acks": "1", "existing-keys": "no", "now": "no", "reads": "local", "remove": "all", "status": "500",
          "restore": NODE, "discard": NODE,
          **dict.fromkeys(("add-region", "add-witness", "drop-name", "keep-name", "of", "remove-region", "remove-witness", "without", "witness"),
                          REGION),
          **dict.fromkeys(("expires", "poll", "restart-interval", "settle", "spread", "stop-timeout", "timeout"), "10m"),
          **dict.fromkeys(("after", "count", "days", "generation", "recovery-days", "seed", "skip"), "7")}
OWN_VALUES = {"failover": {"to": REGION}, "switchover": {"to": REGION}, "fault": {"to": REGION, "drop": "request"}}  # by a command's first word
ARGUMENTS = {"REGION": REGION, "REGION[/NODE]": REGION, "A": "us-east-1", "B": REGION, "ID": NODE, ACCOUNT: ACCOUNT, "TIME": "1s", "PERCENT": "5",
             "[REGION=]HOST[:PORT][,NAME...]...": "localhost"}
WITH_ENDPOINT = {"--region=", "--profile=", "--ca="}  # a usage line may leave these out


class Prober:
    """An option is written as "--json" if it is a switch, and as "--config=" if it takes a value."""

    def __init__(self, program: str, folder: pathlib.Path) -> None:
        self.program, self.folder = program, folder
        (folder / "file").touch(mode=0o600)

    def accepts(self, command: str, words: list[str]) -> bool:
        # If an option takes UNKNOWN as its value, the second unknown option still keeps the command from running.
        done = subprocess.run([self.program, *command.split(), *words, UNKNOWN, "--never-run"], cwd=self.folder, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=60, check=False)
        return done.returncode == 2 and UNKNOWN in done.stderr.partition("\n")[0]

    def accepts_both_spellings(self, command: str, options: list[str]) -> bool:
        usual, other = [], []
        for option in options:
            value = (VALUES | OWN_VALUES.get(command.partition(" ")[0], {})).get(option.strip("-="), "file")
            usual += [option[:-1], value] if option.endswith("=") else []
            other += [option + value] if option.endswith("=") else [option, "yes"]
        # A switch that has begun to take a value is only noticed as the last word, so each switch gets a probe of its own.
        switches = [[option] for option in options if not option.endswith("=")]
        return all(self.accepts(command, words) for words in (other, usual, *switches))

    def confirm(self, command: str, options: set[str]) -> set[str]:
        """Returns the options that the command accepts, among those given. They are tried one by one if they are refused together."""
        if self.accepts_both_spellings(command, sorted(options)):
            return options
        return {option for option in options if self.accepts_both_spellings(command, [option])}

    def discover(self) -> dict[str, set[str]]:
        """Tries the options of each command's usage in the manual, and those that reach a server. The keys are the commands with their
        required arguments. A command without an option parser is left out."""
        text = subprocess.run([self.program, "manual", "--markdown"], check=True, capture_output=True, text=True).stdout
        usages = re.findall(r"^### redoubt .*\n(?:.*\n)*?    redoubt (.*)", text, re.M)
        found = {}
        for usage in usages:
            words = re.split(r" (?:--|\(|\[(?!REGION=))", usage)[0].split()
            command = " ".join(word if re.fullmatch(r"[a-z-]+", word) else ARGUMENTS.get(word, "file") for word in words)
            options = {name + ("=" if value else "") for name, value in re.findall(r"(--[a-z0-9-]+)( [\w/])?", usage)}
            if self.accepts(command, []):
                found[command] = self.confirm(command, options | (WITH_ENDPOINT if "--endpoint=" in options else set()))
        assert found, "the manual has no usage lines"
        return found
