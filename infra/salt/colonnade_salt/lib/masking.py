"""Masks the secret fields in a value that Salt compiled, using pillar-api's description of each field."""

import re

from colonnade_salt.lib.outline import from_outline, write_key, write_step

MASK = "*******"


def mask_fields(value, ours, fields):
    """
    Return ``value`` with its secrets masked.

    ``ours`` is the part of the value that came from Colonnade, and ``fields`` comes from pillar-api's explanation. A
    part of ``ours`` is shown only if pillar-api shows the same value. The two can differ, because a generation may
    still deliver a secret where the current outline has a plain field.
    """
    told = {tuple(re.findall(r"(?:[^:\\]|\\.)+", field["path"], re.S)): field["value"] for field in fields}
    known = {path[:length] for path in told for length in range(len(path) + 1)}

    def as_told(part, path):
        if path in told:
            return told[path]
        steps = part if isinstance(part, dict) else range(len(part)) if isinstance(part, list) else ()
        paths = {step: (*path, write_step(_step_of(part, step))) for step in steps}
        if not paths or not known.issuperset(paths.values()):
            return MASK
        members = {_step_of(part, step): as_told(part[step], inner) for step, inner in paths.items()}
        return members if isinstance(part, dict) else list(members.values())

    try:
        return _mask(value, ours, from_outline(as_told(ours, ())))
    except ValueError:
        return MASK


def _step_of(container, step):
    return write_key(step) if isinstance(container, dict) else step


def _mask(value, ours, told):
    if all(isinstance(one, dict) for one in (value, ours, told)) and ours.keys() <= told.keys():
        return {key: _mask(item, ours[key], told[key]) if key in ours else item for key, item in value.items()}
    if isinstance(ours, list) and isinstance(told, list) and value == ours and len(ours) == len(told):
        return [_mask(item, item, shown) for item, shown in zip(ours, told, strict=True)]
    return value if ours == told else MASK
