"""Checks a runner's arguments. If Salt finds a wrong one itself, it prints the usage and exits with 0."""

import difflib
import inspect
import pathlib
import sys
from collections.abc import Callable


def checking_arguments(refuse: Callable[[str], dict]) -> Callable:
    """Decorate a runner, so that it returns ``refuse(problem)`` if its arguments don't fit."""

    def decorate(runner: Callable) -> Callable:
        signature = inspect.signature(runner)

        def checked(*args: object, **kwargs: object) -> object:
            # Salt adds details of the job, such as `__pub_user`.
            kwargs = {name: value for name, value in kwargs.items() if not name.startswith("__")}
            if problem := _find_problem(signature, args, kwargs):
                return refuse(problem)
            try:
                return runner(*args, **kwargs)
            except TypeError as error:
                # Salt would mistake this for a wrong argument too.
                raise RuntimeError(f"{runner.__name__} failed unexpectedly") from error

        # With functools.wraps, Salt would find the original signature.
        checked.__module__, checked.__name__, checked.__doc__ = runner.__module__, runner.__name__, runner.__doc__
        parameters = list(signature.parameters.values())
        # Only salt-run has an exit code. salt-api drops fields such as `tgt`, unless a runner takes any keyword.
        if pathlib.Path(sys.argv[0]).name == "salt-run":
            parameters.append(inspect.Parameter("others", inspect.Parameter.VAR_KEYWORD))
        checked.__signature__ = signature.replace(parameters=parameters)
        return checked

    return decorate


def _find_problem(signature: inspect.Signature, args: tuple, kwargs: dict) -> str | None:
    known = f"The arguments are {', '.join(signature.parameters)}."
    for name in (name for name in kwargs if name not in signature.parameters):
        close = difflib.get_close_matches(name, signature.parameters, 1)
        return f"unknown argument {name}" + (f": did you mean {close[0]}?" if close else f". {known}")
    try:
        signature.bind(*args, **kwargs)
    except TypeError as error:
        return f"{error}. {known}"
    return None
