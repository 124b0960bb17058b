"""Keeps a client program running while a test changes secrets and moves the primary of a GroupPlace.

The program reads one command from each line of its standard input, as a JSON array of strings. It answers each command with one line on its
standard output: {"result": VALUE}, or {"error": NAME} with the name of the exception's class. It exits when its input ends.
"""
import contextlib
import json
import select
import subprocess
import tempfile

from account_copies import policy
from tools import SECONDS


class LivingClient:
    def __init__(self, process):
        self.process = process

    def answer(self, *words):
        print(json.dumps(words), file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], SECONDS)[0], f"The client did not answer {words} within {SECONDS} s."
        line = self.process.stdout.readline()
        assert line, f"The client exited before it answered {words}."
        return json.loads(line)

    def __call__(self, *words):
        """Returns the result of a command that must succeed."""
        answer = self.answer(*words)
        assert "result" in answer, f"{words} failed with {answer['error']}."
        return answer["result"]

    def error(self, *words):
        """Returns the name of the exception that a command raises, or None if the command succeeds."""
        return self.answer(*words).get("error")


@contextlib.contextmanager
def living_client(place, *command, **variables):
    """Yields a LivingClient that runs in the place's home and environment. The program's log is printed for pytest's report."""
    with tempfile.TemporaryFile("w+", errors="replace") as log:
        with subprocess.Popen([str(word) for word in command], cwd=place.home, env=place.environment(**variables), stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=log, encoding="utf-8") as process:
            try:
                yield LivingClient(process)
            finally:
                process.kill()
                log.seek(0)
                print(f"--- log of the client\n{log.read()[-12000:]}")


def allow_on_group(*actions):
    """Returns a policy that allows these actions of Secrets Manager on the secrets of the failover group."""
    return policy({"Effect": "Allow", "Action": [f"secretsmanager:{action}" for action in actions],
                   "Resource": "arn:aws:secretsmanager:*:*:secret:app/*"})


def create_user(place, document):
    """Creates a user who has only this policy, and returns the environment variables with the user's access key."""
    iam = place.root_client("iam")
    iam.create_user(UserName="application")
    iam.put_user_policy(UserName="application", PolicyName="own", PolicyDocument=document)
    key = iam.create_access_key(UserName="application")["AccessKey"]
    return {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
