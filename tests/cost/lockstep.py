"""Runs a client and the members in turns, so that the sizes of their batches do not depend on the speed of the machine."""
import os
import pathlib
import re
import signal
import time

TIMEOUT_SECONDS = 120
POLL_SECONDS = 0.001


def thread_states(process):
    """Returns the state and the number of voluntary context switches of each thread."""
    while process.poll() is None:
        try:
            texts = [pathlib.Path(f"/proc/{process.pid}/task/{thread}/status").read_bytes()
                     for thread in os.listdir(f"/proc/{process.pid}/task")]
        except (FileNotFoundError, ProcessLookupError):
            continue  # A thread has exited.
        return [re.search(rb"\nState:\t(.).*\nvoluntary_ctxt_switches:\t(\d+)", text, re.DOTALL).groups() for text in texts]
    return []


def await_state(processes, wanted):
    """Waits until all threads are in that state. Two scans must agree, because a thread can wake another during a scan."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    for process in processes:
        pause = POLL_SECONDS
        while True:
            states = thread_states(process)
            if all(state == wanted for state, _ in states) and states == thread_states(process):
                break
            assert time.monotonic() < deadline, f"the threads of {process.args} did not reach the state {wanted}: {states}"
            time.sleep(pause)
            pause *= 1.2


def suspend_when_idle(*processes):
    await_state(processes, b"S")
    for process in processes:
        process.send_signal(signal.SIGSTOP)
    await_state(processes, b"T")


def resume(*processes):
    for process in processes:
        process.send_signal(signal.SIGCONT)


def take_turn(*processes):
    """Lets suspended processes handle all the input that is waiting for them."""
    resume(*processes)
    suspend_when_idle(*processes)


def run_client(client, leader, followers):
    """Returns when the client has exited. The members are suspended before and afterwards."""
    deadline = time.monotonic() + 2 * TIMEOUT_SECONDS
    suspend_when_idle(client)
    while client.poll() is None:
        assert time.monotonic() < deadline, f"{client.args} did not finish; a request may be waiting for a timer"
        take_turn(leader)
        for _ in range(2):  # The leader may start a round trip for the first requests before it has read the others.
            take_turn(*followers)
            take_turn(leader)
        take_turn(client)
