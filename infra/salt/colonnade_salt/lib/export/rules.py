"""Converts the top file's targets to membership rules."""

import fnmatch
import operator
import re
from collections.abc import Collection

from ..inventory import as_list

GRAINS = "properties.grains."
# In a rule's field, this key gives the number of items in a list.
LENGTH = "_length"
# Colonnade's limits on a rule.
MAX_DEPTH, MAX_CONDITIONS = 4, 64
# This many ids fit into one rule, alongside the condition on the master.
MOST_LISTED = (MAX_CONDITIONS - 1) * MAX_CONDITIONS
_COMPARISONS = {"ge": operator.ge, "lt": operator.lt, "gt": operator.gt, "le": operator.le}
_EVERY_ID = {"field": "minion_id", "op": "glob", "pattern": "*"}
_MATCHERS = {"G": "grain", "P": "grain_pcre", "E": "pcre", "L": "list"}


class NoRule(Exception):
    """No rule can express the target."""


def rule_of(matcher, text, nodegroups, all_grains):
    """
    The rule for a target. Raises :class:`NoRule`.

    ``nodegroups`` has the words that Salt expands each group to, and ``all_grains`` the grains of each minion.
    """
    if matcher == "glob":
        return _id_globs(expand_classes(text))
    if matcher == "pcre":
        return _id_globs(_globs_of_regex(text))
    if matcher == "list":
        return one_of("minion_id", text.split(","))
    if matcher in ("grain", "grain_pcre"):
        return _grain_rule(text, matcher == "grain_pcre", all_grains)
    if matcher in ("compound", "nodegroup"):
        # Like Salt, put the words of a group in its place, without parentheses.
        words = text.split() if matcher == "compound" else [f"N@{text}"]
        words = [one for word in words for one in (nodegroups.get(word[2:], ()) if word[:2] == "N@" else [word])]
        return _compound(words, lambda *term: rule_of(*term, {}, all_grains))
    raise NoRule


def joined(kind, rules):
    """Combine the rules with ``all`` or ``any``, with as little nesting as possible."""
    parts = [part for rule in rules for part in rule.get(kind, [rule])]
    return parts[0] if len(parts) == 1 else {kind: parts}


def factored(options: list[dict]) -> dict:
    """Join alternatives with less nesting: ``(a and x) or (not a and b and x)`` is ``x and (a or b)``."""
    parts = [[part for part in one.get("all", [one]) if part != _EVERY_ID] for one in options]
    needless = common = [part for part in parts[0] if all(part in some for some in parts)]
    # Each round can reduce another alternative to a single condition.
    for _ in options:
        parts = [[part for part in some if part not in needless] for some in parts]
        opposites = (negated(*some) for some in parts if len(some) == 1)
        needless = [part for one in opposites for part in one.get("all", [one])]
    return joined("all", [*common, joined("any", [joined("all", some or [_EVERY_ID]) for some in parts])])


def for_master(master, *rules):
    """Build a rule for the minions of this master that match all the given rules."""
    parts = joined("all", [{"field": "master", "op": "eq", "value": master}, *rules])
    return joined("all", {repr(part): part for part in parts.get("all", [parts])}.values())


def rule_to_store(rule: dict | None, stored: dict | None) -> dict | None:
    """Write the rule as a person would. An equivalent ``stored`` rule stays as it is."""
    return stored if _simplified(stored) == _simplified(rule) else _simplified(rule)


def _simplified(rule: dict | None) -> dict | None:
    parts = [part for part in (rule or {}).get("all", ()) if part != _EVERY_ID]
    rule = joined("all", parts) if parts else rule
    return short if rule and fits(short := _shortened(rule)) else rule


def _shortened(rule: dict) -> dict:
    if "field" in rule:
        is_single = rule["op"] == "in" and len(rule["values"]) == 1
        return {"field": rule["field"], "op": "eq", "value": rule["values"][0]} if is_single else rule
    if "not" in rule:
        return {"not": _shortened(rule["not"])}
    kind, parts = "all" if "all" in rule else "any", _parts(rule)
    for field in dict.fromkeys(one["field"] for one in _conditions(rule) if one["op"] == "ne"):
        absent, exists = ({"field": field, "op": op} for op in ("absent", "exists"))
        if kind == "any" and absent in parts:
            # `ne` never matches a missing field, but `not` does.
            for part in parts:
                if all(values := [_unequal(one, field) for one in part.get("all", [part])]):
                    parts = [one for one in parts if one not in (absent, part)]
                    parts.append({"not": one_of(field, [value for (value,) in values])})
                    break
        elif kind == "all" and len(chain := [one for one in parts if _unequal(one, field)]) > 2:
            parts = [one for one in parts if one not in chain] + [exists] * (field != "minion_id")
            parts.append({"not": one_of(field, [one["value"] for one in chain])})
    return joined(kind, list(map(_shortened, parts)))


def _unequal(rule: dict, field: str) -> list:
    """The value that this condition excludes from the field, as a list, or an empty list."""
    return [rule["value"]] if rule.get("field") == field and rule["op"] == "ne" else []


def one_of(field, values):
    """Build a rule that matches if the field has one of the values."""
    chunks = [values[at : at + MAX_CONDITIONS] for at in range(0, len(values), MAX_CONDITIONS)]
    return joined("any", [{"field": field, "op": "in", "values": chunk} for chunk in chunks])


def negated(rule):
    """Return the rule that selects all other minions."""
    if "not" in rule:
        return rule["not"]
    if "field" not in rule:
        return joined("any" if "all" in rule else "all", map(negated, _parts(rule)))
    if rule["op"] != "in":
        return {"not": rule}
    differs = joined("all", [{"field": rule["field"], "op": "ne", "value": value} for value in rule["values"]])
    absent = [] if rule["field"] == "minion_id" else [{"field": rule["field"], "op": "absent"}]
    return joined("any", [*absent, differs])


def holds(rule, minion, grains):
    """Whether Colonnade would make this minion of the rule's master a member."""
    if "not" in rule:
        return not holds(rule["not"], minion, grains)
    if "field" not in rule:
        return (all if "all" in rule else any)(holds(part, minion, grains) for part in _parts(rule))
    field, op = rule["field"], rule["op"]
    if field == "master":
        return True
    items = [minion] if field == "minion_id" else as_list(grain_at(grains, field.split(".")[2:]))
    if op == "glob":
        glob = rule["pattern"].replace("[", "[[]")
        return any(isinstance(item, str) and fnmatch.fnmatchcase(item, glob) for item in items)
    if op == "like":
        path = field.split(".")[2:]
        value = grain_at(grains, path) if path else minion
        items = list(value) if isinstance(value, dict) else items or [None] * _is_null(grains, path)
        return any(fnmatch.fnmatchcase(str(item).lower(), rule["pattern"].lower()) for item in items)
    if op in ("absent", "exists") or not items:
        return op == ("exists" if items else "absent")
    if op in _COMPARISONS:
        majors = (re.fullmatch(r"(-?\d+)(\.\d+)*", str(item)) for item in items)
        # The export only writes `ge` and `lt` with whole numbers, for which the first part of a version decides.
        return any(_COMPARISONS[op](int(major[1]), rule["value"]) for major in majors if major)
    wanted = rule["values"] if op == "in" else [rule["value"]]
    return any(item == one and type(item) is type(one) for item in items for one in wanted) == (op != "ne")


def selects_only(rule: dict, minion: str) -> bool:
    """Whether the rule says nothing but that the id is this one."""
    return _simplified(rule) == {"field": "minion_id", "op": "eq", "value": minion}


def fits(rule):
    """Whether the rule is within Colonnade's limits."""
    return len(_conditions(rule)) <= MAX_CONDITIONS and _depth(rule) <= MAX_DEPTH


def is_understood(rule: dict) -> bool:
    """Whether ``holds`` can evaluate a rule that somebody else may have written."""
    return all(
        (one["field"] in ("master", "minion_id") or one["field"].startswith(GRAINS))
        and (one["op"] not in _COMPARISONS or (one["op"] in ("ge", "lt") and type(one["value"]) is int))
        for one in _conditions(rule)
    )


def matches_item_with_colon(rule: dict, all_grains: Collection[dict]) -> bool:
    """Whether the rule comes from a target such as ``G@roles:mail:mx``, where the grain is a list."""
    fields = (one["field"] for one in _conditions(rule) if one["op"] == "like" and ":" in one["pattern"])
    return any(isinstance(grain_at(grains, field.split(".")[2:]), list) for field in fields for grains in all_grains)


def operators_in(rule: dict) -> set[str]:
    """The rule's operators, including ``not``."""
    if "field" in rule:
        return {rule["op"]}
    return {"not"}.intersection(rule).union(*map(operators_in, _parts(rule)))


def grains_in(rule):
    """The names of the grains that the rule reads."""
    return {one["field"].split(".")[2] for one in _conditions(rule) if one["field"].startswith(GRAINS)}


def grain_at(grains, path):
    """Return the grain at this path, or None if there is none."""
    for key in path:
        if isinstance(grains, list):
            grains = {LENGTH: len(grains), **{f"_{at}": item for at, item in enumerate(grains)}}
        grains = grains.get(key) if isinstance(grains, dict) else None
    return grains


def _is_null(grains: dict, path: list[str]) -> bool:
    parent = grain_at(grains, path[:-1])
    return isinstance(parent, dict) and parent.get(path[-1], False) is None


def _parts(rule):
    return [rule["not"]] if "not" in rule else rule.get("all") or rule["any"]


def _conditions(rule):
    return [rule] if "field" in rule else [one for part in _parts(rule) for one in _conditions(part)]


def _depth(rule):
    return 1 if "field" in rule else 1 + max(map(_depth, _parts(rule)))


def _compound(words, rule_of_term):
    def take(word):
        return words[:1] == [word] and words.pop(0)

    def chain(kind, word, part):
        parts = [part()]
        while take(word):
            parts.append(part())
        # In `* and not test-*`, the `*` would only use up a level of nesting.
        if kind == "all" and any("not" in one for one in parts):
            parts = [one for one in parts if one != _EVERY_ID]
        return joined(kind, parts)

    def either():
        return chain("any", "or", lambda: chain("all", "and", term))

    def term():
        # Salt matches nobody if `not` is repeated or a parenthesis stays open.
        if words[1:2] != ["not"] and take("not"):
            return negated(term())
        if take("("):
            inner = either()
            if not take(")"):
                raise NoRule
            return inner
        if not words or words[0] in ("and", "or", "not", ")") or re.match(r"[GPIJ][^@]@", words[0]):
            raise NoRule
        word = words.pop(0)
        return rule_of_term(_MATCHERS.get(word[0]), word[2:]) if word[1:2] == "@" else rule_of_term("glob", word)

    rule = either()
    if words:
        raise NoRule
    return rule


def _grain_rule(text, is_regex, all_grains):
    """Any colon may end the grain's path, so the types of today's grains decide which one does."""
    *keys, last = text.split(":")

    def values_at(path):
        return [value for grains in all_grains if (value := grain_at(grains, path)) is not None]

    def is_parent(path):
        return {isinstance(value, dict) for value in values_at(path)} == {True}

    length = next((at for at in range(1, len(keys)) if not is_parent(keys[:at])), len(keys))
    path, pattern = keys[:length], ":".join([*keys[length:], last]).lower()
    values = values_at(path)
    if not (path and pattern and all(re.fullmatch(r"[A-Za-z_][\w-]*", key, re.A) for key in path)):
        raise NoRule
    # Salt's releases differ in how they look into mappings and lists.
    if any(isinstance(item, dict) for value in values for item in as_list(value)):
        raise NoRule
    # Salt would take a number before the colon for a position in the list.
    types = (str, list) if re.match(r"[a-z]", pattern) else (str,)
    if ":" in pattern and not (values and all(type(value) in types for value in values)):
        raise NoRule
    field = "minion_id" if path == ["id"] else GRAINS + ".".join(path)
    globs = _globs_of_regex(pattern) if is_regex else [pattern]
    return joined("any", [{"field": field, "op": "like", "pattern": glob} for glob in globs])


def _id_globs(globs):
    ids = [glob for glob in globs if not re.search(r"[*?]", glob)]
    rules = [{"field": "minion_id", "op": "glob", "pattern": glob} for glob in globs if glob not in ids]
    return joined("any", rules + ([one_of("minion_id", ids)] if ids else []))


def expand_classes(glob):
    """Expand ``web[12]`` to ``web1`` and ``web2``."""
    return _combinations(_choices(part) if part[1:] else [part] for part in re.findall(r"\[.+?\]|.", glob))


def _globs_of_regex(regex):
    """Globs that match exactly what a simple expression matches. A wider rule could give away secrets."""
    options = []
    body = regex.removeprefix("^")
    body = body[:-1] if body.endswith("$") else body.removesuffix(".*") + ".*"
    # Before a trailing `.*`, one repetition matches the same strings as several.
    body = re.sub(r"(\\d|\])\+\.\*$", r"\1.*", body)
    for part in re.findall(r"\.[*+]?|\\.|\[.+?\]|\([\w|-]+\)|.", body):
        if part in (".", ".*", ".+"):
            options.append([{".": "?", ".*": "*", ".+": "?*"}[part]])
        elif re.fullmatch(r"[\w-]|\\[.-]", part):
            options.append([part[-1]])
        elif re.fullmatch(r"\(.+\)", part):
            options.append(part[1:-1].split("|"))
        else:
            options.append(_choices("[0-9]" if part == r"\d" else part))
    return _combinations(options)


def _choices(char_class):
    if not re.fullmatch(r"\[(\w(-\w)?)+\]", char_class, re.ASCII) or fnmatch.fnmatchcase("?", char_class):
        raise NoRule
    return [char for char in map(chr, range(128)) if fnmatch.fnmatchcase(char, char_class)]


def _combinations(options):
    texts = [""]
    for endings in options:
        texts = [text + ending for text in texts for ending in endings]
        if not 0 < len(texts) <= MAX_CONDITIONS**2:
            raise NoRule
    return texts
