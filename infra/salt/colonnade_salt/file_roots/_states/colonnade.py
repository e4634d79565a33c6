"""States that share a file between two minions. Both identify it by ``file_id``, and ``name`` is the local path."""

from salt.exceptions import CommandExecutionError


def sharedfile_to_node(name, target, file_id, ttl="1d", target_master=None):
    """Ensure that the file is shared with the minion ``target``. It expires ``ttl`` after its last upload."""
    if __opts__["test"]:
        return {"name": name, "result": None, "changes": {}, "comment": f"would be shared with {target}"}
    return _run("send", f"shared with {target}", name, target, file_id, ttl, target_master)


def sharedfile_from_node(name, source, file_id, source_master=None):
    """Ensure that the file matches the one that the minion ``source`` shares. Fails if there is no such file."""
    return _run("receive", f"shared by {source}", name, source, file_id, source_master, __opts__["test"])


def _run(function, comment, name, *args):
    try:
        changed = __salt__[f"colonnade_files.{function}"](name, *args)["changed"]
    except CommandExecutionError as error:
        return {"name": name, "result": False, "changes": {}, "comment": str(error)}
    result = None if changed and __opts__["test"] else True
    return {"name": name, "result": result, "changes": {"file": comment} if changed else {}, "comment": comment}
