"""Runs in a pod, and reads a secret with boto3's defaults. Each line has the numbers of good and of failed calls, and the last value."""
import time

import boto3

client, good, failed, value = boto3.client("secretsmanager"), 0, 0, None
while True:
    try:
        value = client.get_secret_value(SecretId="shop/db")["SecretString"]
        good += 1
    except Exception as error:
        failed += 1
        print(error, flush=True)
    if (good + failed) % 10 == 0:
        print(good, failed, value, flush=True)
    time.sleep(0.05)
