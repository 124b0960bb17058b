"""Calls AWS's caching library for Python, with the protocol that tests/process/living_client.py describes."""
import json
import sys
import traceback

import botocore.session
from aws_secretsmanager_caching import InjectKeywordedSecretString, SecretCache, SecretCacheConfig

client = botocore.session.get_session().create_client("secretsmanager")
cache = SecretCache(client=client)  # The default lifetime of an entry is an hour.
expiring = SecretCache(config=SecretCacheConfig(secret_refresh_interval=1), client=client)


def inject(name):
    @InjectKeywordedSecretString(secret_id=name, cache=cache, secret="password")
    def log_in(secret):
        return secret
    return log_in()


COMMANDS = {"get": cache.get_secret_string, "get-binary": lambda name: cache.get_secret_binary(name).hex(),
            "get-expiring": expiring.get_secret_string, "refresh": cache.refresh_secret_now, "inject": inject}

for line in sys.stdin:
    command, *arguments = json.loads(line)
    try:
        answer = {"result": COMMANDS[command](*arguments)}
    except Exception as error:
        traceback.print_exc()
        answer = {"error": type(error).__name__}
    print(json.dumps(answer), flush=True)
