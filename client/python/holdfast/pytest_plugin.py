"""Fixtures for pytest. To enable them, add `pytest_plugins = ["holdfast.pytest_plugin"]` to conftest.py."""
# pytest is not a dependency of the SDK, and may be missing.
# mypy: disable-error-code="import", allow-untyped-decorators
from __future__ import annotations

from collections.abc import Iterator

import pytest

from ._sync import Client
from .testing import Server, start_server


@pytest.fixture
def holdfast_server() -> Iterator[Server]:
    """An empty server for one test."""
    with start_server() as server:
        yield server


@pytest.fixture
def holdfast_client(holdfast_server: Server) -> Iterator[Client]:
    """A blocking client of `holdfast_server`."""
    with Client(holdfast_server.endpoints) as client:
        yield client
