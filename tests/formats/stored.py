"""What a data directory says, read from its databases while no member uses it."""
import pathlib
import sqlite3
from typing import Any

# Not `members`, which has this machine's ports, nor most of `meta`, which moves with every start.
TABLES = ("leases", "config", "instances", "lock_holders", "lock_waiters", "sessions", "outcomes")
# A database has one of these only after the table's first row was written.
OPTIONAL_TABLES = ("maintenance", "departures", "users", "roles", "tokens", "lock_runs", "lock_past",
                   "catalog_nodes", "catalog_services", "catalog_checks", "catalog_sessions", "catalog_indexes", "lock_delays",
                   "quotas", "revocations", "rules", "issuers")
LOGIN_OWNER = -1
PASSWORD = "the password of every stored user"
# Only the killed leader has these keys in its log.
UNACKNOWLEDGED, UNACKNOWLEDGED_WRITES = "unacknowledged/", 5
META = ("revision", "config_revision", "history_first_revision", "last_token", "auth_mode")

Row = dict[str, Any]


def query(database: pathlib.Path, sql: str) -> list[Row]:
    """The rows, with bytes as hexadecimal digits."""
    connection = sqlite3.connect(database)
    connection.row_factory = sqlite3.Row
    connection.text_factory = lambda text: text.decode(errors="backslashreplace")
    try:
        return [{name: row[name].hex() if isinstance(row[name], bytes) else row[name] for name in row.keys()}
                for row in connection.execute(sql)]
    finally:
        connection.close()


def image(directory: pathlib.Path) -> pathlib.Path:
    """The image that belongs to the log."""
    states = query(directory / "log.db", "SELECT image_file FROM state")
    return directory / (states[0]["image_file"] or "state.db")


def meta(directory: pathlib.Path) -> dict[str, int]:
    return {row["name"]: row["value"] for row in query(image(directory), "SELECT name, value FROM meta")}


def tables(directory: pathlib.Path) -> dict[str, list[Row]]:
    """The replicated state. Requires: the member was stopped, not killed, and so has written all of it."""
    present = {row["name"] for row in query(image(directory), "SELECT name FROM sqlite_master")}
    wanted = [*TABLES, *(table for table in OPTIONAL_TABLES if table in present)]
    found = {table: query(image(directory), f"SELECT * FROM {table}") for table in wanted}
    # Every command that uses a password logs in, so logins come and go.
    found["leases"] = [row for row in found["leases"] if row.get("owner") != LOGIN_OWNER]
    if "tokens" in found:
        found["tokens"] = [row for row in found["tokens"] if not row["lease"]]
    found["meta"] = [{name: value for name, value in meta(directory).items() if name in META}]
    found["members"] = query(image(directory), "SELECT id, name FROM members")
    return found


def last_index(directory: pathlib.Path) -> int:
    """Of the log."""
    return query(directory / "log.db", "SELECT max(last_index) AS last FROM log")[0]["last"]
