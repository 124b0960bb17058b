"""Workloads in which a repetition or an operator's command must neither fail a client nor let a refused caller in."""
import time

from backups import now
from facts import EXPIRED, Abandoned, Access, Secret, token
from mistakes import TRIES, once, undo
from workloads import create_key, create_user, new_name, rest


def create_without_value(world):
    """Terraform creates a secret in one call, and stores its value in another."""
    secret = Secret(world, new_name("app/empty"))
    request = {"Name": secret.name, "ClientRequestToken": token()}
    for _ in range(2):
        answer = secret.call("CreateSecret", done_if=["ResourceExistsException"], **request)
        if not answer.is_ok:
            world.report("repetition", f"the repeated creation of {secret.name} has failed at {answer}")
        rest(world, 1)
    secret.put()


def end_sessions(world):
    user = create_user(world, new_name("leaked"))
    session = Access(world, f"{user.name}/session")
    session.grant("sts:GetSessionToken", client=world.client.but(**user.credentials))
    user.is_retired = session.spreads_late = True
    rest(world, 2)
    session.states.append(EXPIRED)
    for _ in range(TRIES):
        node = world.balancer.choose()
        if node and world.deployment.run(node, "access-key", "deactivate", user.credentials["access_key"]).returncode == 0:
            session.acknowledged = len(session.states) - 1
            world.trace(f"SESSIONS ENDED at {node}")
            return
        time.sleep(2)


def undo_under_a_new_key(world):
    """The reader may read the first value, but nothing after the owner has moved the secret to a customer key."""
    secret = Secret(world, new_name("app/moved")).create()
    repeated = {secret.name} if secret.n_tries > 1 else set()
    key = create_key(world, secret, world.plan.signing_region)
    time.sleep(1)
    at = now()
    time.sleep(0.1)
    value = secret.next_value()
    once(secret, value, "UpdateSecret", SecretId=secret.id, KmsKeyId=key, SecretString=value, ClientRequestToken=token())
    rest(world, 2)
    undo(world, ["backup", "undo", f"secret/{secret.name}", "--at", at, "--json"], [(secret, [secret.states[1]])], repeated)
    for _ in range(2):
        answer = world.reader.but(is_linearizable=True).call("GetSecretValue", SecretId=secret.id)
        if answer.is_ok:
            world.report("refused-caller", f"a user without kms:Decrypt has read {secret.name} after an undo at {answer}")
        secret.put()


def guards(world):
    create_without_value(world)
    if set(world.plan.faults) <= {"isolate", "cut", "kill", "power_cut", "pause", "disk"}:  # a sign-out can be lost with its region's data
        end_sessions(world)
    if "mistakes" not in world.plan.workloads or not world.plan.takes_keys:
        raise Abandoned
    undo_under_a_new_key(world)
