"""The load of test_production.py: writes and reads through the balancer until standard input ends.

It is a program, so that it can have another clock.
Arguments: the balancer's address, the authority's file, and the attempts for each call. Every second call opens a new connection.
It prints the first and the last value of its counter."""
import select
import socket
import sys
import time

import boto3
import botocore.config

NAME = "secrets.example.com"
time.sleep = lambda seconds: select.select([], [], [], seconds)  # libfaketime breaks the original
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda host, *more, **named: resolve({NAME: sys.argv[1]}[host], *more, **named)


def new_client():
    client = boto3.client("secretsmanager", region_name="us-east-1", endpoint_url=f"https://{NAME}", verify=sys.argv[2],
                          config=botocore.config.Config(retries={"mode": "standard", "total_max_attempts": int(sys.argv[3])}, proxies={}))
    client.meta.events.register("before-sign.*.GetSecretValue",
                                lambda request, **_: request.headers.add_header("x-redoubt-consistency", "linearizable"))
    return client


def read(client):
    return int(client.get_secret_value(SecretId="load")["SecretString"])


kept, fresh = new_client(), new_client()
fresh.meta.events.register("after-call", lambda **_: fresh.close())
number = first = read(kept)
print(first, flush=True)
while not select.select([sys.stdin], [], [], 0.05)[0]:
    number += 1
    writer, reader = (kept, fresh) if number % 2 else (fresh, kept)
    writer.put_secret_value(SecretId="load", SecretString=str(number))
    assert read(reader) == number
print(number)
