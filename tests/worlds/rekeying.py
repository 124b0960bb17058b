"""An administrator who replaces all keys while the faults strike. The other checks then show that the deployment has lost nothing."""
import threading
import time

WORDS = ("rekey", "leaked", "--accept-lockout")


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
    if not is_done or not any(time.sleep(3) or deployment.run(node, "rekey", "accept").returncode == 0 for _ in range(10)):
        world.report("cure", "the replacement of the keys does not finish")
    time.sleep(10)  # every region counts again
    world.check()
