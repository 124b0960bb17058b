"""An administrator who replaces all keys while the faults strike. The other checks then show that the deployment has lost nothing."""
import threading
import time

WORDS = ("rekey", "leaked", "--accept-lockout")
# The world's clients and backups go on with their keys, so the operator leaves these findings. test_stolen.py follows them.
KEPT_KEYS = ("root_key_exposed", "credentials_exposed", "access_keys_exposed", "secrets_exposed")


def attempt(world, node, seconds):
    """Returns true if the replacement is finished."""
    deployment = world.deployment
    done = deployment.run(node, *WORDS, seconds=seconds)
    if done.returncode == 3:
        listed = deployment.run(node, "authority", "list", "--pem")
        if listed.returncode != 0:
            return False
        world.balancer.connections.tls.load_verify_locations(cadata=listed.stdout)
        done = deployment.run(node, "rekey", "continue", "--clients-ready", seconds=seconds)
    return done.returncode == 0


def replace_keys(world):
    def strike():
        for _ in range(rng.randint(1, 4)):
            time.sleep(rng.uniform(0, 4))
            world.nemesis.step()
    deployment, rng = world.deployment, world.nemesis_rng
    node = rng.choice(deployment.nodes_of(*deployment.members))
    world.circumstances.add("rekeyed")
    world.calm_since = None
    (nemesis := threading.Thread(target=strike)).start()
    is_done = any(attempt(world, node, world.rng.uniform(0.5, 8)) for _ in range(2))
    nemesis.join()
    world.nemesis.heal()
    for _ in range(0 if is_done else 4):
        time.sleep(5)
        if is_done := attempt(world, node, 90):
            break
    if not is_done:
        world.report("cure", "the replacement of the keys does not finish")
    for machine in deployment.nodes_of(*deployment.places):
        if deployment.run(machine, "rekey", "files").returncode != 0:
            world.report("cure", f"{machine} cannot put its new certificates in place")
    deployment.put_off = KEPT_KEYS
    time.sleep(10)  # every region counts again
    world.check()
