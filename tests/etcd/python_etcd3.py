"""Connects Debian's python3-etcd3 to a member."""
import contextlib

import etcd3


@contextlib.contextmanager
def connect(address, timeout, **options):
    """Also stops the client's watch thread. It would reconnect in a busy loop, and can crash the interpreter at exit."""
    host, port = address.split(":")
    client = etcd3.client(host, int(port), timeout=timeout, **options)
    try:
        yield client
    finally:
        client.close()
        if thread := client.watcher._callback_thread:
            thread.join(timeout)  # It ends with a ValueError about the closed channel.
