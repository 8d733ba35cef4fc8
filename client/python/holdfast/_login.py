"""Provides the access token for each request, and logs in again when the token is rejected or about to expire."""
from __future__ import annotations

import asyncio
import copy
import math
from collections.abc import Awaitable, Callable

from ._clock import now
from ._errors import AUTH_CODES, HoldfastError, RejectedError, code_of, unavailable
from ._model import Json
from ._options import Options, Secret
from ._runtime import AtClose, Runtime

_WRONG_PASSWORD_PAUSE = 5
_AUTH_OFF_PAUSE = 60


class Login:
    def __init__(self, runtime: Runtime, options: Options, log_in: Callable[[Json], Awaitable[Json]]) -> None:
        self._runtime = runtime
        self._options = options
        self._log_in = log_in
        self._token = ""
        self._last_token = ""
        self._anonymous_until = 0.0
        self._refresh_at = math.inf  # when to replace a login that ends with its JWT
        self._task: asyncio.Task[HoldfastError | None] | None = None
        self._wrong: tuple[str, float, HoldfastError] | None = None  # a password, until when, and the error
        self._logged_token = ""  # the last token whose rejection was logged

    @property
    def current(self) -> str:
        """The token in use. Another token can belong to another user."""
        return self._options.token.value if self._options.token else self._token

    def awaits_secret(self, error: HoldfastError) -> bool:
        """True if the error rejects a secret that can be replaced while the program runs."""
        secret = self._options.token or self._options.password
        return code_of(error) in AUTH_CODES - {"permission_denied"} and secret is not None and secret.path is not None

    async def token(self, deadline: float) -> str:
        if self._options.token:
            return self._options.token.value
        if self._options.password and now() >= (self._refresh_at if self._token else self._anonymous_until):
            # The login is a separate task, because all callers share it and any caller can be cancelled.
            if self._task is None or self._task.done():
                self._task = self._runtime.spawn(self._run(self._options.password), AtClose.KEEP)
            if self._token:  # The current login serves until its replacement succeeds.
                self._refresh_at = now() + _WRONG_PASSWORD_PAUSE
                return self._token
            task = self._task
            if not await self._runtime.changed.until(task.done, deadline) or task.cancelled():
                raise unavailable("the login did not complete in time")
            if error := task.result():
                raise copy.copy(error)
        return self._token

    async def renewal_token(self, deadline: float) -> str:
        """Does not wait for a new login, because a connection can renew with a token that has ended."""
        if not self._last_token:
            return await self.token(deadline)
        try:
            return await self.token(now())
        except HoldfastError:
            return self._last_token

    def refresh(self, sent: str, error: RejectedError) -> bool:
        """Returns True if repeating a request that was sent with the token `sent` can succeed."""
        is_stale = error.code in ("invalid_token", "not_logged_in")
        if not is_stale and (error.code != "permission_denied" or sent):
            return False
        if self._options.token:
            self._options.token.reload()
            is_replaced = self._options.token.value != sent
            if not is_replaced and sent != self._logged_token:
                self._logged_token = sent
                self._runtime.warn(f"the cluster rejected the login with the configured token: {error}")
            return is_replaced
        if sent == self._token:
            self._token, self._anonymous_until = "", 0
        return self._options.password is not None

    async def _run(self, password: Secret) -> HoldfastError | None:
        password.reload()
        sent = password.value
        if self._wrong and self._wrong[0] == sent and now() < self._wrong[1]:
            return self._wrong[2]
        try:
            login = await self._log_in({"user": self._options.user, "password": sent})
            self._token = self._last_token = login["token"]
            self._refresh_at = now() + (int(login.get("refreshAfterMs", 0)) / 1000 or math.inf)
            self._wrong = None
        except HoldfastError as error:
            if code_of(error) == "wrong_password":
                if not self._wrong:
                    self._runtime.warn(f"the cluster rejected the login of user {self._options.user!r}: {error}")
                self._wrong = (sent, now() + _WRONG_PASSWORD_PAUSE, copy.copy(error))
            if code_of(error) != "auth_off":
                return copy.copy(error)  # without the traceback, whose frames contain the password
            self._anonymous_until = now() + _AUTH_OFF_PAUSE
        return None
