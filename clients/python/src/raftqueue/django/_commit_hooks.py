"""Commit hooks that neither cancel the application's hooks nor are cancelled by them.

Django discards the remaining hooks when one raises an error, and has no public way to run code after that. The hooks stay in
Django's list, so that savepoints, their order and `captureOnCommitCallbacks` work as usual.
"""

from collections.abc import Callable

from django.db.backends.base.base import BaseDatabaseWrapper


def after_commit(connection: BaseDatabaseWrapper, action: Callable[[], object]) -> None:
    """Like `on_commit`, but `action` runs even if an earlier hook fails, and its error is raised after the later hooks."""
    if not isinstance(connection.run_and_clear_commit_hooks, _HookRunner):
        connection.run_and_clear_commit_hooks = _HookRunner(connection)  # type: ignore[method-assign]
    connection.on_commit(_Hook(connection, action))


class _Hook:
    def __init__(self, connection: BaseDatabaseWrapper, action: Callable[[], object]) -> None:
        self.error: Exception | None = None
        self.has_runner = False
        self._connection = connection
        self._action: Callable[[], object] | None = action

    def __call__(self) -> None:
        action, self._action = self._action, None
        try:
            if action:
                action()
        except Exception as error:
            self.error = error
            if self.has_runner:
                return
            # `captureOnCommitCallbacks` calls the hooks itself, including those that are added meanwhile.
            hooks = self._connection.run_on_commit
            if not hooks or hooks[-1][1] is self:
                raise
            self._connection.on_commit(self.raise_if_failed)

    def raise_if_failed(self) -> None:
        if self.error is not None:
            raise self.error


class _HookRunner:
    """Wraps `run_and_clear_commit_hooks` of one connection. It is reentrant, because a hook can commit another transaction."""

    def __init__(self, connection: BaseDatabaseWrapper) -> None:
        self._connection = connection
        self._run_hooks: Callable[[], None] = connection.run_and_clear_commit_hooks

    def __call__(self) -> None:
        self._connection.validate_no_atomic_block()  # Below, this error would be mistaken for that of a hook.
        hooks = [entry[1] for entry in self._connection.run_on_commit if isinstance(entry[1], _Hook)]
        for hook in hooks:
            hook.has_runner = True
        try:
            self._run_hooks()
            for hook in hooks:
                hook.raise_if_failed()
        except BaseException as error:
            for hook in hooks:
                hook()
                if hook.error is not None and hook.error is not error:
                    error.add_note(" ".join([*getattr(hook.error, "__notes__", ()), repr(hook.error)]))
            raise
