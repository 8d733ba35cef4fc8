"""Registers an instance, follows its settings, and takes turns with the other copies at shipping orders."""
import sys
import time

import holdfast


def report(line: str) -> None:
    sys.stdout.write(line + "\n")  # one write, so that the lines of several copies do not mix
    sys.stdout.flush()


def ship_batch(name: str, lock: holdfast.Lock, settings: holdfast.Snapshot) -> None:
    batch = settings.get_int("orders/batch", 3)
    pause = settings.get_duration("orders/pause", 0.1)
    for order in range(1, batch + 1):
        if not lock.is_safe():
            return  # Leaving the lock's block raises LockLostError.
        report(f"{name} ships order {order} of {batch} with token {lock.token}")
        time.sleep(pause)
    lock.transact([holdfast.Put("shipped", str(lock.token))])


def main(name: str, port: int) -> None:
    with holdfast.Client() as client, client.register("orders", id=name, address="127.0.0.1", port=port):
        settings = client.follow("orders/")
        report(f"{name} is ready")
        while True:
            lock = None
            try:
                with client.lock("shipping", ttl=2) as lock:
                    ship_batch(name, lock, settings.snapshot())
            except holdfast.HoldfastError as error:
                print(f"{name}: {error}", file=sys.stderr)
                if lock is None:
                    time.sleep(1)


if __name__ == "__main__":
    if len(sys.argv) != 3 or not sys.argv[2].isdecimal():
        sys.exit("usage: orders.py ID PORT")
    try:
        main(sys.argv[1], int(sys.argv[2]))
    except holdfast.HoldfastError as error:
        sys.exit(f"orders: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
