"""Random pillar trees. The future minions are chosen first, so that conditions can single them out."""

import dataclasses
import random
import re
from collections.abc import Callable, Iterator, Sequence

import forms
import jinja2.sandbox
import salt.utils.jinja
from salt.utils.decorators.jinja import JinjaFilter

Minions = dict[str, dict]

FILES = 24
# Today's minions have only the first two values of each grain. None leaves the grain out.
_GRAINS = {
    "os": ("Debian", "Rocky", "Alma", "debian", "Debian-edu", "SUSE"),
    "site": ("ber", "ams", "Ber", "berlin", "us-1", "copy", "AMS"),
    "zone": ("a", "b", "n", "ber"),
    "osmajorrelease": (11, 12, 8, 13, 15, 20),
    "osrelease": ("11", "12", "12.7", "22.04", "rolling"),
    "mem_total": (2000, 4000, 512, 16384, 64000),
    "cores": (4, None, 0, 8, 48),
    "rack": ("r1", None, "r2", "R1"),
    "roles": (["app"], None, [], ["cache"], ["cache", "app"], ["App", "application"]),
    "gpu": (None, None, True, False),
    "domain": ("lan", "example", ""),
    "serial": ("s1", "s2", "s3", "s4"),
}
# Every tree has this future minion, because a few random ones rarely reach the edge cases of the idioms.
_AWKWARD = {"id": "Web1.lan", "site": "BER", "cores": 0, "gpu": True, "domain": ""}
_SENT = ["site", "zone", "mem_total", "cores", "rack", "gpu", "net"]
_READS = ("grains.{}", "grains['{}']", "grains.get('{}')", "salt['grains.get']('{}')")
_CONFIGS = (
    {},
    {"pillar_merge_lists": True},
    {"pillar_source_merging_strategy": "overwrite"},
    {"pillar_includes_override_sls": True, "allow_undefined": True},
    {"pillar_source_merging_strategy": "recurse", "jinja_sls_env": {"lstrip_blocks": True}},
    {},
    {"pillar_source_merging_strategy": "aggregate"},
    {"pillar_source_merging_strategy": "overwrite", "pillar_merge_lists": True},
    {},
    {"pillar_source_merging_strategy": "none"},
    {"renderer": "jinja|yamlex"},
)
# These filters use the network, the disk, the clock or chance.
_IMPURE = re.compile(r"http|dns|rand|shuffle|gen_mac|time|date_f|file|which|get_uid|is_empty|network_hosts")
_ARGUMENTS = ("", "", "('e')", "(2)", "('e', 'x')", "(['app'])", "('upper')")

_JINJA = jinja2.sandbox.SandboxedEnvironment(extensions=[salt.utils.jinja.SerializerExtension])
_JINJA.filters.update(JinjaFilter.salt_jinja_filters)


@dataclasses.dataclass
class Tree:
    today: Minions
    future: Minions
    # Today's minions again, each time with other values for a few grains.
    changed: list[dict]
    # The master's settings, and its option inventory_grains.
    config: dict
    sent: list[str]
    # The files of the top file and of each SLS that it lists, by path. Each SLS has a folder of its own.
    parts: dict[str, dict[str, str]]

    def files(self) -> dict[str, str]:
        return {path: text for part in self.parts.values() for path, text in part.items()}


class Generator:
    """Deals the tricky forms like cards, so that even a few trees contain most of them."""

    def __init__(self, seed: int) -> None:
        self._dice = random.Random(seed)
        guarded = "{% if TEST %}\n$key: $value\n${key}_password: $secret\n{% endif %}"
        tests = [guarded.replace("TEST", test) for test in forms.TRICKY_TESTS]
        entries = [_own(entry) for entry in (*tests, *forms.TRICKY_ENTRIES)]
        self._tricks = self._deck([*entries, *forms.TRICKY_FILES])
        self._idioms = self._deck(list(map(_own, forms.IDIOMS)))
        self._targets = self._deck(forms.TRICKY_TARGETS)
        self._filters = self._deck(sorted(name for name in _JINJA.filters if not _IMPURE.search(name)))

    def tree(self, number: int) -> Tree:
        dice = self._dice
        today = self._minions(["web1", "web2.example", "db1"], 2)
        kinds = ("web", "db", "dmz", "Web", "DMZ", "mail")
        ends = ("", "", ".example", "-dmz", ".Example", "-web1")
        ids = {f"{dice.choice(kinds)}{dice.choice([1, 3, 12])}{dice.choice(ends)}" for _ in range(8)}
        future = self._minions([*sorted(ids - set(today)), "w?b1"], None)
        del future[dice.choice(list(future))]["site"]
        changed = [self._changed(one, [*some.values()]) for some in (today, future) for one in today.values()]
        self._tree = tree = Tree(today, future, changed, {**_CONFIGS[number % len(_CONFIGS)]}, list(_SENT), {})
        tree.sent += ["host", "fqdn"] * (number % 2)
        tree.config["nodegroups"] = {"group": self._fill("$head* or G@roles:$role", "")}
        # If the merge itself cannot be proved, a few files show that as well as many.
        count = 4 if re.search("aggregate|none|yamlex", str(tree.config)) else FILES
        names = [f"f{at:02}" for at in range(count)]
        recurring = map(_own, forms.RECURRING_ENTRIES)
        self._forms = {name: next(self._tricks) if at % 5 in (1, 3) else None for at, name in enumerate(names)}
        self._forms.update(zip(names[4::5], recurring, strict=False))
        self._forms.update(zip(names[2::10] if count == FILES else (), self._idioms, strict=False))
        self._host_files = forms.HOST_FILES[number // 2 % len(forms.HOST_FILES)] if number % 2 == 0 else None
        self._top_tests = ("", "$test", "", "$test", "", "", "", "", "", "", "", "", "$tricky")[number % 13]
        for name in (*names, "top"):
            self.rewrite(name)
        future[_AWKWARD["id"]] = {**today["web1"], **_AWKWARD}
        return tree

    def rewrite(self, name: str, is_hopeless: bool = False) -> None:
        """Write one part of the tree. A form that ``is_hopeless`` for today's minions gives way to a plain one."""
        if name == "top":
            self._tree.parts[name] = {"top.sls": self._top()}
            if self._host_files:
                self._add_host_files(self._tree.parts[name], *self._host_files)
            return
        form = self._forms[name] if not is_hopeless else None
        first, *others = re.split(r"\n--- (\S+)\n", self._fill(form, name) if form else self._plain(name))
        texts = {"init.sls": first, **dict(zip(others[::2], others[1::2], strict=True))}
        self._tree.parts[name] = {f"{name}/{path}": text + "\n" * path.endswith(".sls") for path, text in texts.items()}

    def _add_host_files(self, files: dict[str, str], expression: str, name_of: Callable[[str], str]) -> None:
        # Salt would read a wildcard in the id as a glob for files.
        self._tree.future.pop("w?b1", None)
        files["top.sls"] += (
            f"  '{{{{ grains.id }}}}':\n    - ignore_missing: true\n    - hosts.{{{{ {expression} }}}}\n"
        )
        for at, minion in enumerate([*self._tree.today][:2] + [*self._tree.future][:2]):
            files[f"hosts/{name_of(minion).replace('.', '/')}.sls"] = (
                f"own: {{at: {at}}}\n{self._dice.choice(forms.OF_HOSTS)}\n"
            )

    def _changed(self, grains: dict, others: list[dict]) -> dict:
        other = self._dice.choice([one for one in others if one is not grains])
        names = self._dice.sample([*_GRAINS, "net"], 6)
        kept = {name: value for name, value in grains.items() if name not in names}
        return {**kept, **{name: other[name] for name in names if name in other}}

    def _minions(self, ids: list[str], values: int | None) -> Minions:
        found = {}
        for minion in ids:
            grains = {name: self._dice.choice(some[:values]) for name, some in _GRAINS.items()}
            host = minion.partition(".")[0] if values or self._dice.random() < 0.5 else "localhost"
            net = {"zone": grains["zone"], **({"vlan": 7} if grains["gpu"] else {})}
            ipv4 = [f"192.0.2.{self._dice.choice([1, 200][: 1 if values else 2])}"]
            grains.update(id=minion, host=host, fqdn=f"{host}.lan", net=net, ipv4=ipv4, saltversion="3008")
            found[minion] = {name: value for name, value in grains.items() if value is not None}
        return found

    def _plain(self, name: str) -> str:
        dice = self._dice
        entries = [self._fill(_indent(entry), name) for entry in dice.sample(forms.PLAIN_ENTRIES, dice.randint(1, 2))]
        shared = dice.choice(["{}", "{}", "{{% if $test %}}\n{}\n{{% endif %}}"]).format(dice.choice(forms.SHARED))
        return "\n".join([f"{name}:\n  first: 1", *entries, self._fill(shared, name)])

    def _top(self) -> str:
        """Tricky files are for all minions, so that no target hides them."""
        dice, targets = self._dice, {"*": [name for name, form in self._forms.items() if form or name == "f00"]}
        plain = [name for name in self._forms if name not in targets["*"]]
        for name in [*plain, dice.choice(plain)]:
            form = next(self._targets) if dice.random() < 0.4 else dice.choice([*forms.PLAIN_TARGETS, "*", "*"])
            target, _, kind = self._fill(form, "").partition(" | ")
            extras = [f"match: {kind}"] * bool(kind) + [f"order: {dice.randint(-1, 1)}"] * (dice.random() < 0.1)
            items = targets.setdefault(target, extras)
            items.append(dice.choice([name, name, name, f"'{name[:-1]}[{name[-1]}]'"]))
        lines = ["base:"]
        for target in dice.sample(list(targets), len(targets)):
            lines.append(f"  '{target}':")
            for at, item in enumerate(targets[target]):
                is_tested = self._top_tests and at > 0 and ":" not in item and "{%" not in "".join(lines[-12:])
                test = is_tested and dice.random() < 0.2 and self._fill(self._top_tests, "")
                lines += [f"{{% if {test} %}}", f"    - {item}", "{% endif %}"] if test else [f"    - {item}"]
        return "\n".join(lines) + "\n"

    def _fill(self, form: str, name: str) -> str:
        """Replace the placeholders of a form, taking all its literals from one future minion."""
        fields = self._fields(name)

        def replace(found: re.Match) -> str:
            if found[0] == "$$":
                return "$"
            if found["grain"]:
                return self._dice.choice(_READS).format(found["grain"])
            field = found["braced"] or found["field"]
            value = fields[field.lower()]
            text = value() if callable(value) else str(value)
            return text.swapcase() if field[0].isupper() else text

        return re.sub(r"\$\$|\$\{(?P<braced>\w+)\}|\$(?P<field>[A-Za-z_]+)|(?<![\w|])@(?P<grain>\w+)", replace, form)

    def _fields(self, name: str) -> dict[str, object | Callable[[], str]]:
        dice = self._dice
        grains = {"site": "ber", "rack": "r1", "cores": 4, "roles": [], **dice.choice(list(self._tree.future.values()))}
        minion, cut, unique = grains["id"], dice.randint(2, 4), dice.randrange(10**4)
        head, tail, middle = minion[:cut], minion[-cut:], minion[1 : cut + 1]
        return {
            **grains,
            "role": dice.choice(grains["roles"] or ["cache"]),
            "known": dice.choice(list(self._tree.today)),
            "prefix": grains["site"][:2],
            "short": minion.partition(".")[0],
            "head": head,
            "tail": tail,
            "middle": middle,
            "wild": f"{head[0]}{dice.choice('?*')}{head[2:]}",
            "set": f"[{dice.choice([head[0] + 'x', '!x', 'A-z'])}]{head[1:]}",
            "glob": dice.choice([f"{head}*", f"*{tail}", f"?{middle}*", f"{head[0]}*{tail}"]),
            "dir": name,
            "key": f"k{unique}",
            "x": f"x{unique}",
            "than": lambda: dice.choice(["<", "<=", ">", ">=", "==", "!="]),
            "word": lambda: f"{name}w{dice.randrange(100)}",
            "value": lambda: dice.choice(["1", "1.0", "true", "null", "'2'", "two", "[3]", "{a: 4}", "{}"]),
            "secret": lambda: f"Zq7{name}Kp{dice.randrange(10**9)}xLm",
            "test": lambda: self._fill(dice.choice(forms.PLAIN_TESTS), name),
            "tricky": lambda: self._fill(dice.choice(forms.TRICKY_TESTS), name),
            "filter": lambda: self._filter(grains["site"])[0],
            "filtered": lambda: self._filtered(grains),
        }

    def _filtered(self, grains: dict) -> str:
        name = self._dice.choice(["id", "site", "osmajorrelease", "roles"])
        call, result = self._filter(grains[name])
        return f"grains.get('{name}', []) | {call} | string == {result!r}"

    def _filter(self, value: object) -> tuple[str, str]:
        """Return the next of Jinja's and Salt's filters that accepts the value, and its result."""
        while True:
            name = next(self._filters)
            for arguments in self._dice.sample(_ARGUMENTS, len(_ARGUMENTS)):
                try:
                    result = _JINJA.from_string(f"{{{{ value | {name}{arguments} }}}}").render(value=value)
                except Exception:
                    continue
                if " at 0x" not in result:
                    return name + arguments, result

    def _deck(self, cards: Sequence[str]) -> Iterator[str]:
        while True:
            yield from self._dice.sample(cards, len(cards))


def _indent(entry: str) -> str:
    own, mark, others = entry.partition("\n--- ")
    return re.sub(r"(?m)^", "  ", own) + mark + others


def _own(entry: str) -> str:
    return f"$dir:\n  first: 1\n{_indent(entry)}"
