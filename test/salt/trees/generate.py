"""Random pillar trees and minions."""

import json

KINDS, ROLES = ("web", "db", "mail"), ("app", "cache", "queue")
# Existing minions use only the first two values. Inventories do not include the rack grain.
GRAINS = {
    "os": ("Debian", "Rocky", "Alma"),
    "virtual": ("kvm", "physical", "xen"),
    "area": ("north", "south", "west"),
    "rack": ("r1", "r2", "r3"),
    "osmajorrelease": (11, 12, 13, 17),
}
NODEGROUPS = {"stores": "db* or G@roles:cache", "edge": ["web1.example", "mail*"]}
TARGETS = ("web*", "db*", "mail*", "G@os:Debian", "web* and G@area:north", "N@stores", "N@edge", "not web*")
TARGETS += ("* and not db1*", "G@os:Rocky and not ( mail* or web2* )")
_TEXTS = (
    "{{ grains['id'] }}",
    "www.{{ grains.host }}.org",
    "{{ opts['id'] | upper }}",
    "{{ grains.id | length }}",
    "{{ grains.area }}",
    "{{ grains.area }}-{{ grains.virtual }}",
    "{{ grains.host }}.{{ grains.area }}.v{{ grains.osmajorrelease }}",
    "at-{{ grains.get('area', 'home') }}",
    "{{ {'north': 'n', 'south': 'n', 'west': 'w'}[grains.area] }}",
    "{{ salt['grains.get']('rack') }}",
    "{{ grains.get('roles', []) | json }}",
    "{{ salt['grains.filter_by']({'Debian': 'apt', 'Rocky': 'dnf', 'default': 'none'}, grain='os') }}",
)


def minion(dice, number, is_new=False):
    """Return a minion ID and its grains."""
    grains = {name: dice.choice(values if is_new else values[:2]) for name, values in GRAINS.items()}
    roles = dice.sample(ROLES, dice.randint(0, 2))
    return f"{dice.choice(KINDS)}{number}.example", {**grains, **({"roles": roles} if roles else {})}


def tree(dice, hosts):
    """Return the tree's files by name. ``hosts`` lists the IDs that the top file may mention."""
    files = {"common.sls": _sls(dice, 0) + "include: [part]\n", "part.sls": _sls(dice, 1)}
    top = ["base:", "  '*':", "    - common"]
    for number, target in enumerate(dice.sample(TARGETS, 3)):
        files[f"f{number}.sls"] = _sls(dice, number + 2)
        top.append(f"  '{target}': [f{number}{', f0' if number and dice.random() < 0.2 else ''}]")
    files.update({f"role/{role}.sls": _sls(dice, number) for number, role in enumerate(ROLES, 5)})
    by_host = json.dumps({host: dice.sample(ROLES, dice.randint(0, 2)) for host in hosts})
    roles = dice.choice([f"{by_host}.get(grains.id, [])", "grains.get('roles', [])"])
    listed = [f"{{% for role in {roles} %}}", "    - role.{{ role }}", "{% endfor %}"]
    top = [*top, "  '{{ grains.id }}':", "    - part", *listed] if dice.random() < 0.5 else top[:3] + listed + top[3:]
    return {**files, "top.sls": "\n".join(top) + "\n"}


def placed(files, number):
    """Return the files by path, the master's sources, and the ``pillarenv`` of its minions."""
    files = {f"base/{name}": text for name, text in files.items()}
    files.update({"dev/top.sls": "dev: {'*': [trial]}", "dev/trial.sls": "only0: testing\napp: {a: testing}"})
    in_git = {"roots": {"base": "empty"}, "repositories": {"base": "base", "dev": "dev"}}
    sources = {"roots": {"base": "base", "dev": "dev"}} if number % 2 else in_git
    return files, sources, "*" if number % 4 > 1 else "base"


def _sls(dice, number):
    lines = [f"only{number}: {_value(dice)}", *_maybe(dice, [f"some{number}: {_value(dice)}"])]
    lines += [f"{dice.choice(['app', 'net', f'map{number}'])}:", f"  first{number}: {number}"]
    for key in dice.sample("abcd", 2):
        lines += _maybe(dice, [f"  {key}: {_value(dice)}"])
    return "\n".join(lines) + "\n"


def _value(dice):
    return dice.choice(_TEXTS) if dice.random() < 0.3 else dice.choice(["1", "two", "[3]", "[4, 5]", "mail"])


def _maybe(dice, lines):
    if dice.random() < 0.4:
        return lines
    test = dice.choice([" and ", " or "]).join(_test(dice) for _ in range(dice.choice([1, 1, 2])))
    return [f"{{% if {test} %}}", *lines, "{% endif %}"]


def _test(dice):
    name = dice.choice([*GRAINS, "roles", "id"])
    if name == "id":
        return f"grains.id != '{dice.choice(KINDS)}{dice.randint(1, 4)}.example'"
    if name == "roles":
        return f"'{dice.choice(ROLES)}' in grains.get('roles', [])"
    value = dice.choice(GRAINS[name])
    if name == "osmajorrelease":
        return f"grains.osmajorrelease | int {dice.choice(['>=', '>', '<', '<=', '=='])} {value}"
    return dice.choice([f"grains['{name}'] == '{value}'", f"salt['grains.get']('{name}') != '{value}'"])
