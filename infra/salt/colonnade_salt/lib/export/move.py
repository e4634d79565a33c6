"""The steps of ``colonnade.export`` and ``colonnade.compare``, and their reports. Reports never contain values."""

import dataclasses
import itertools
import json
import os
import re
import sys
import time

import salt.utils.minions

from ..api import ApiError, call_api
from ..bridge import ask
from ..errors import ColonnadeError, misconfigured
from ..files import read_private_file
from ..fleet import counted, quantity, read_hosts, say
from ..inventory import facts_of, sent_grains
from ..options import given_options, read_options, required_options
from ..outline import write_path
from ..pillar import environments
from ..redis_client import import_redis
from .cases import survey_grains
from .combinations import IDENTIFYING
from .comparison import compare, differing_names
from .doubts import doubt_includes, doubt_merges
from .earlier import Earlier
from .estate import Estate
from .facts import grains_used
from .frozen_secrets import check_leavers, check_retired_stops, find_secret_targets, list_guarded, match_stored_stops
from .layers import add_proof, doubt_long_stops, find_layers, follow_top, task_of
from .live_pillars import check_live_top, describe_kept, find_live_pillars, mark_live_files
from .lookups import check_lookups
from .markers import ORDER_INFIX
from .master_id import add_master, is_stopped, with_secrets_of
from .migrations import doubt_new_idioms
from .notices import (
    advise_on_new_hosts,
    advise_on_stops,
    find_forgeable,
    find_frozen,
    find_kept_rules,
    find_notices,
    find_unproved,
    list_frozen,
    summarize_stops,
)
from .own_files import rule_own_files
from .own_secrets import find_personal, require_own_secrets
from .plain import find_random, plain_records, remembered_plain
from .plan import Limits, Plan, is_shared_by_name
from .render import find_minions, render_master, render_minions, render_own_id, run_proofs, without_key
from .rules import grains_in, rule_to_store
from .secrecy import Secrecy
from .secret_fields import Pillar
from .shared_secrets import find_copies, share_secrets
from .sources import Sources
from .stops import Stops
from .stored import scope_of
from .targets import keep_targets
from .values import keys_of, matches_any, text_of
from .withholding import withhold
from .wording import describe_refusal, failed, for_terminal, format_warnings, listed, refusals_of, some_of

IMPORT_LIMIT_S = 1800
COMPARE_LIMIT_MS = 10_000
_NO_FILES = "this master has no pillar files in pillar_roots or git_pillar"
_NO_OWN_ID = "the master's own ID is stopped and cannot be exported"
_REFUSALS = {
    401: "the token is wrong or has expired",
    403: "the export needs a token with the role admin",
    404: "check the option master, or register the master with colonnade master create",
}


@dataclasses.dataclass
class Choices:
    """The runner's arguments. Raises ``misconfigured``."""

    keep: list
    skip: list
    cached: bool
    workers: int
    hosts: str = None
    pillarenv: str = None
    secrets: list = None
    secret_files: list = None
    plain: list = None
    apply: bool = False
    replace_secrets: bool = False
    share: bool = True
    restructure: bool = False
    # None keeps the choice of the earlier export.
    partial: bool = None

    def __post_init__(self):
        for field in dataclasses.fields(self):
            value = getattr(self, field.name)
            if field.type is bool and not isinstance(value, bool) and value is not field.default:
                raise misconfigured(f"{field.name} must be True or False")
            if field.type is list:
                globs = value if isinstance(value, list) else [] if value is None else str(value).split(",")
                setattr(self, field.name, [str(glob).strip() for glob in globs])
        self.pillarenv = None if self.pillarenv is None else str(self.pillarenv)
        self.workers = len(os.sched_getaffinity(0)) if self.workers is None else self.workers
        if type(self.workers) is not int or not 1 <= self.workers <= 256:
            raise misconfigured("workers must be a number from 1 to 256")


def export_estate(opts, token_file, **arguments):
    """Preview the import, and with ``apply`` run it and compare. Raises ``ApiError`` and ``ColonnadeError``."""
    choices = Choices(**arguments)
    options = required_options(opts, "master", "api_url")
    token = read_private_file(str(token_file), "the token file")
    # A wrong option or token should fail now, not after minutes of rendering.
    bridge = _bridge(opts)
    try:
        call_api(options, token, "GET", f"/masters/{options['master']}")
    except ApiError as error:
        advice = f": {_REFUSALS[error.status]}" if error.status in _REFUSALS else ""
        return failed("Nothing was imported.", [f"{error}{advice}"])
    remembered = remembered_plain(options, token)
    sources = Sources(opts)
    if not sources.environments:
        return failed("Nothing was imported.", [_NO_FILES])
    estate, given_keep = _render(opts, sources, choices), choices.keep
    if problems := check_live_top(estate):
        return failed("Nothing was imported.", problems)
    if not estate.errors and (live := find_live_pillars(estate)):
        choices.keep = [*given_keep, *(re.sub(r"[*?[]", r"[\g<0>]", name) for name in sorted(live))]
        estate = _render(opts, sources, choices)
        estate.live = live
    if not estate.errors and not any(estate.pillars.values()):
        advice = "check pillar_roots or git_pillar, top.sls, pillarenv= and keep="
        if estate.live:
            advice = f"{some_of(estate.live)} must stay in Salt, because their files call other systems"
        return failed("Nothing was imported.", [f"the files give no minion a pillar: {advice}"])
    earlier = Earlier(options, token, estate, choices.restructure)
    choices.partial = earlier.is_partial if choices.partial is None else choices.partial
    estate.samples = _samples_of(estate, options) if earlier.names.has_stops else {}
    layers, top_proof = ([], None) if estate.errors else _prove(opts, sources, estate, choices, sent_grains(options))
    if problems := listed(estate.errors) or check_lookups(estate, choices.keep) or _find_unsteady(layers):
        return _secrecy_of(estate, choices).known.masked(failed("Nothing was imported.", problems))
    secrecy = _secrecy_of(estate, choices, layers, earlier.sealed, remembered)
    plan, pillars, doubts = _plan(opts, options, estate, layers, top_proof, earlier, secrecy, choices)
    stops = Stops(plan, estate, earlier.names, choices.partial)
    watched = layers if earlier.names.has_stops else []
    targets, unwatched = find_secret_targets(watched, top_proof, pillars.values(), estate, _nodegroups_of(opts))
    stored_stops = match_stored_stops(layers, targets, plan.master, earlier)
    if earlier.names.has_stops:
        require_own_secrets(stops, layers, plan, pillars.values(), earlier.names)
        stops.add(layers, top_proof, choices.keep)
        stops.require_targets(targets, list_guarded(stored_stops, targets), opts["id"])
        stops.spare_crowded()
        if "inventory_token_file" not in options:
            stops.require_inventory(opts["id"])
        stops.require_order(layers)
    is_stopping = earlier.names.has_stops and not choices.partial
    needs_master = is_stopping and not earlier.is_placed(opts["id"])
    own_id = _render_stopped_master(opts, sources, plan, choices) if needs_master else Estate()
    if own_id.pillars:
        added = add_master(plan, opts["id"], own_id.pillars[opts["id"]])
        secrecy = _secrecy_of(with_secrets_of(estate, own_id), choices, layers, earlier.sealed, remembered)
        of_master = (one for one in _records(estate, plan, options, earlier) if one.get("collection_id") == added.id)
        pillars.update(_mark_pillars(of_master, plan, earlier, secrecy, choices))
    # This comes after the plan, because such a weak guess must not freeze a file or stop a host.
    for one in pillars.values():
        one.mark_doubtful_paths(secrecy, plan.strategies.get(one.name) == "deep_unique")
    # Omit the report, because collection ids repeat the name in a form that masking would miss.
    if names := {one.name for one in pillars.values() if secrecy.known.is_in_key(one.name)}:
        problem = f"{some_of(names)}: the name contains a secret: rename it, or leave it in its file with keep="
        return secrecy.known.masked(failed("Nothing was imported.", [problem]))
    stop_records = list(stops.records()) if earlier.names.has_stops else []
    records = list(_records(estate, plan, options, earlier))
    lines = ((line, one) for line, one in enumerate(records, 1) if one["kind"] == "pillar")
    pillars = {line: pillars[scope_of(one), one["name"]] for line, one in lines}
    grains = _grains_of(plan)
    shared_id = f"{options['master']}.00-shared"
    shared = share_secrets(pillars.values(), earlier.pillars, ("collection", shared_id)) if choices.share else []
    records = [pillars[line].record() if line in pillars else record for line, record in enumerate(records, 1)]
    records.extend([*_shared_records(shared, shared_id, plan, options), *earlier.retiring_records(plan)])
    records.extend(plain_records(options["master"], sorted({*choices.plain, *remembered})))
    records.extend([*stop_records, *earlier.retire_stops(stop_records)])
    send = _importer(options, token, choices.replace_secrets, secrecy.known)
    say(f"checking {quantity(len(records), 'record')}")
    preview = send(records, dry_run="true")
    is_brief = sys.stdout.isatty() and opts.get("output") in (None, "nested")
    found = {**doubts, **find_notices(layers, top_proof, plan, pillars.values(), is_stopping)}
    found.update(find_frozen(estate, plan, is_brief))
    found.update(_risks(plan, pillars.values(), secrecy, options))
    found.update(find_copies(pillars.values(), secrecy.known))
    found.update(earlier.changes(plan, pillars.values()))
    found = {reason: secrecy.known.masked(list(subjects)) for reason, subjects in found.items()}
    warnings = format_warnings(found, is_brief)
    warnings.extend(sources.warnings(estate.minions.values(), describe_kept(estate), choices.skip))
    warnings.extend(f"orchestrations will fail, because {_NO_OWN_ID}: {reason}" for reason in own_id.errors)
    # Salt prints the fields in alphabetical order, and this one must come first.
    report = {"about_new_hosts": summarize_stops(stops.unproved)} if is_stopping else {}
    report.update(_report(plan, preview, estate), **_report_secrets(pillars.values(), shared), warnings=warnings)
    report.update({"looks_random": paths} if (paths := find_random(pillars.values())) else {})
    report["not_proved"] = unproved = find_unproved(layers, top_proof)
    unknown = {"frozen": list_frozen(layers, top_proof), "stops": stops.lines}
    report.update({field: some for field, some in unknown.items() if some})
    if earlier.names.has_stops and (unproved or stops.lines):
        report["new_hosts"] = advise_on_stops(options["master"], choices.partial)
    elif unproved:
        keeps_rules = bool(earlier.of_targets or find_kept_rules(plan))
        report["new_hosts"] = advise_on_new_hosts(unproved, options["master"], keeps_rules)
    own = {line: pillar.problems for line, pillar in pillars.items() if pillar.problems}
    problems = refusals_of(records, preview["problems"], own, secrecy.known.scrubbed)
    if missing := sorted(grains - set(sent_grains(options))):
        problems.append(f"rules need more grains: add {', '.join(missing)} to the option inventory_grains")
    problems.extend(earlier.problems(plan))
    problems.extend(check_leavers(stored_stops, plan, earlier))
    problems.extend(check_retired_stops(stored_stops, targets, plan, earlier, opts["id"]))
    problems.extend(unwatched if is_stopping else ())
    # A misspelled glob would leave secrets readable.
    problems += [f"secrets= matches no field: {glob}" for glob in secrecy.unused() if ":" in glob]
    unmatched = [glob for glob in choices.secret_files if glob not in estate.matched_globs]
    problems += [f"secret_files= matches no file that a minion gets: {glob}" for glob in unmatched]
    if problems:
        report.update(failed("Nothing was imported. Fix the problems that are listed above.", problems))
    elif not choices.apply:
        warnings.extend(_find_strangers(estate, bridge, given_keep, earlier.had_stops))
        report["summary"] = "This is a preview. To import, run it again with apply=True."
    else:
        say("importing")
        send(records, confirm=preview["confirm"])
        earlier.finish(plan, pillars.values(), secrecy.known)
        report.update(_compare(opts, estate, bridge, given_keep), records=_counts(preview, is_done=True))
        report["summary"] = f"Imported. {report['summary']}"
    return secrecy.known.masked(for_terminal(report) if is_brief else report)


def compare_estate(opts, **arguments):
    """Compare each minion's pillar from the files with its pillar from Colonnade. Raises ``ColonnadeError``."""
    choices, bridge = Choices(**arguments), _bridge(opts)
    sources = Sources(opts)
    if not sources.environments:
        return failed("Nothing was compared.", [f"{_NO_FILES}: if you have switched, stop running colonnade.compare"])
    # Any pillar may be a whole secret, so a rendering error must not quote its keys.
    estate = _render(opts, sources, dataclasses.replace(choices, secrets=["*"]))
    if estate.errors:
        report = failed("Nothing was compared.", listed(estate.errors))
    else:
        estate.live = find_live_pillars(estate)
        report = _compare(opts, estate, bridge, choices.keep)
    return _secrecy_of(estate, choices).known.masked(report) if "problems" in report else report


def _secrecy_of(estate, choices, layers=(), sealed=(), remembered=()):
    made_up = (tuple(pair) for layer in layers for pair in layer.proof.get("samples", ()))
    values = itertools.chain(estate.values(), made_up)
    return Secrecy(estate, choices.secrets, choices.plain, values, sealed, remembered)


def _render(opts, sources, choices):
    hosts = {} if choices.hosts is None else read_hosts(choices.hosts, lambda one: not matches_any(one, choices.skip))
    minions = {host: without_key(host, grains) for host, grains in hosts.items()}
    minions.update(find_minions(opts, choices.skip, choices.cached))
    if not minions:
        raise misconfigured("there are no accepted minions, or skip= excludes them all: see salt-key --list accepted")
    estate = Estate()
    render_minions(estate, opts, sources, minions, choices)
    if not estate.errors and not matches_any(opts["id"], choices.skip):
        render_master(estate, opts, sources, choices)
    return estate


def _samples_of(estate: Estate, options: dict) -> dict[str, str]:
    names = [name for name in sent_grains(options) if name not in IDENTIFYING]
    picked = ((minion, {name: one[name] for name in names if name in one}) for minion, one in estate.grains.items())
    return {minion: sys.intern(json.dumps(grains, default=str)) for minion, grains in picked}


def _prove(opts, sources, estate, choices, sent):
    """Return the layers with their proofs, and the proof of the top file."""
    strategy = _strategy_of(opts)
    survey = survey_grains(list(estate.grains.values()), sent, has_stops=bool(estate.samples))
    how = {"survey": survey, "strategy": strategy}, choices
    [top_proof] = _run_proofs(estate, opts, [task_of(estate)], *how)
    if estate.errors:
        return [], None
    if estate.samples:
        doubt_long_stops(top_proof)
    if reason := _doubt_master(opts, sources, estate):
        top_proof["doubt"] = 1, reason
    elif "doubt" in top_proof:
        follow_top(top_proof, estate, choices.partial)
    layers = find_layers(estate, top_proof, _nodegroups_of(opts), sent)
    proofs = _run_proofs(estate, opts, [task_of(estate, layer) for layer in layers], *how)
    if estate.errors:
        return [], None
    for layer, proof in zip(layers, proofs, strict=True):
        add_proof(layer, proof, estate, strategy)
    mark_live_files(layers, estate)
    rule_own_files(layers, estate, strategy)
    doubt_merges(layers, estate, strategy)
    return layers, top_proof


def _run_proofs(estate: Estate, *arguments: object) -> list[dict]:
    proofs = run_proofs(estate, *arguments)
    if not estate.samples:
        doubt_new_idioms(proofs)
    return proofs


def _nodegroups_of(opts: dict) -> dict[str, list[str]]:
    groups = opts.get("nodegroups") or {}
    return {name: _words_of(salt.utils.minions.nodegroup_comp(name, groups)) for name in groups}


def _words_of(group):
    return group.split() if isinstance(group, str) else list(map(str, group))


def _doubt_master(opts, sources, estate):
    """Return the reason, if the master's settings make every file unproved."""
    strategy, renderer = opts["pillar_source_merging_strategy"], opts["renderer"]
    if strategy == "smart":
        strategy = "aggregate" if "yamlex" in renderer else "recurse"
    if strategy not in ("recurse", "overwrite"):
        return f"the master merges with the strategy {strategy}"
    minions = [minion for minion in estate.minions.values() if minion["id"] != opts["id"]]
    if sources.has_several_environments and len({one["pillarenv"] for one in minions}) > 1:
        return "the minions have different pillarenvs, which no rule can test"
    if sources.is_dynamic and len({one["saltenv"] for one in minions if not one["pillarenv"]}) > 1:
        return "the minions have different saltenvs, which no rule can test"
    if opts.get("env_order") and len({env for env, *_ in estate.targets}) > 1:
        return "the master reorders its environments with env_order"
    return None


def _find_unsteady(layers):
    """Find values such as random numbers or the time, which changed when a proof rendered the first member again."""
    pairs = ((next(iter(one.members.values())), one.proof.get("values")) for one in layers if one.members)
    names = {name for first, again in pairs if again is not None for name, _ in differing_names(first, again)}
    return [f"{name} changes with each rendering: leave it in its file with keep={name}" for name in sorted(names)]


def _plan(opts, options, estate, layers, top_proof, earlier, secrecy, choices):
    """Return the plan, its pillars by scope and name, and warnings if it keeps per-target collections."""
    # A secret cannot hold a reference, and only a plan shows what is secret.
    limits = Limits(unreferred={()} if earlier.of_targets else set(), without_exceptions=earlier.replaced_whole)
    _keep_named_members(layers, earlier.names, options["master"])
    while True:
        plan, doubts = Plan(estate, options["master"], _strategy_of(opts), limits, earlier.names), {}
        if earlier.of_targets:
            doubts = keep_targets(plan, estate, layers, earlier)
        else:
            plan.add_layers(layers, is_top_proved="doubt" not in top_proof)
        plan.add_merge_options(earlier.default_strategy)
        pillars = _mark_pillars(_records(estate, plan, options, earlier), plan, earlier, secrecy, choices)
        clashes = {path for pillar in pillars.values() for path in pillar.secret_references()}
        stricter = Limits(
            limits.unreferred | clashes,
            # A minion can ask for a single collection, so removing a secret from its pillar would not hide it.
            limits.without_exceptions | {one.name for one in pillars.values() if one.reasons} & plan.excepted,
            limits.personal | find_personal(layers if earlier.names.has_stops else [], plan, pillars, estate),
        )
        is_outdated = withhold(layers, top_proof, plan, pillars.values(), estate)
        if stricter == limits and not is_outdated:
            return plan, pillars, doubts
        limits = stricter


def _mark_pillars(records, plan, earlier, secrecy, choices):
    """Return the pillars among the records, by scope and name, with their secrets marked."""
    pillars = {}
    for record in (one for one in records if one["kind"] == "pillar"):
        place = scope_of(record), record["name"]
        pillars[place] = pillar = Pillar(record, earlier.stored(plan, *place))
        is_order = record.get("collection_id", "").startswith(plan.master + ORDER_INFIX)
        pillar.is_placeholder = is_order and earlier.names.has_stops
        pillar.mark(secrecy, plan.strategies.get(pillar.name) == "deep_unique", choices.restructure)
    return pillars


def _render_stopped_master(opts, sources, plan, choices):
    """Return an estate with only the master's own ID, or its error. It is empty unless a stop applies to that ID."""
    master_id, rendered = opts["id"], Estate()
    if master_id not in plan.own and not matches_any(master_id, choices.skip) and is_stopped(plan, master_id):
        rendered.add(*render_own_id(opts, sources, choices))
    problems = check_lookups(rendered, choices.keep)
    return Estate(errors={problem: [master_id] for problem in problems}) if problems else rendered


def _keep_named_members(layers, names, master):
    """A file whose members an outdated estate lists by name gets its rule only with ``restructure``."""
    for layer in (one for one in layers if names.is_outdated and one.rule and not one.is_own):
        earlier = names.of_file(master, layer.label)
        if not any(map(names.rules.get, earlier)) and (earlier or is_shared_by_name(layer, names, master)):
            layer.distrust("keeps its earlier members until restructure=True")
    doubt_includes(layers)


def _grains_of(plan):
    of_rules = {grain for one in plan.collections.values() if one.rule for grain in grains_in(one.rule)}
    return of_rules | {path[0] for one in plan.collections.values() for path in grains_used([*one.pillars.values()])}


def _strategy_of(opts):
    if opts.get("pillar_source_merging_strategy") == "overwrite":
        return "whole"
    return "deep_unique" if opts.get("pillar_merge_lists") else "deep"


def _records(estate, plan, options, earlier):
    def pillars(values, **target):
        return ({"kind": "pillar", **target, "name": name, "value": value} for name, value in values.items())

    master, with_inventories = options["master"], bool(_grains_of(plan))
    for one in plan.collections.values():
        rule = rule_to_store(one.rule, earlier.names.rules.get(one.id))
        yield {"kind": "collection", "id": one.id, "name": one.name, "rule": rule}
        yield from pillars(one.pillars, tgt_type="collection", collection_id=one.id)
    for minion, own in plan.own.items():
        yield {"kind": "minion", "master": master, "id": minion, "collections": earlier.named(plan, minion)}
        if with_inventories:
            facts = facts_of(estate.minions[minion]["grains"], options)
            yield {"kind": "inventory", "master": master, "minion_id": minion, "facts": facts}
        yield from pillars(own, tgt_type="minion", master=master, minion_id=minion)


def _shared_records(shared, collection_id, plan, options):
    if any(one.scope[0] == "collection" for one in shared):
        yield {"kind": "collection", "id": collection_id, "name": "Shared secrets", "rule": plan.of_master}
    for one in shared:
        kind, scope = one.scope
        target = {"collection_id": scope} if kind == "collection" else {"master": options["master"], "minion_id": scope}
        content = {"name": one.name, "outline": {"!secret": one.scalar}, "hidden": True}
        yield {"kind": "pillar", "tgt_type": kind, **target, **content}


def _importer(options, token, replace_secrets, known):
    how = {"headers": {"Content-Type": "application/x-ndjson"}, "timeout_s": IMPORT_LIMIT_S}

    def send(records, **query):
        body = "".join(f"{text_of(record)}\n" for record in records).encode()
        query["replace_secrets"] = text_of(replace_secrets)
        try:
            return call_api(options, token, "POST", "/import", body, query=query, **how)
        except ApiError as error:
            detail = known.scrubbed(describe_refusal(error.problem))
            advice = detail or "salt-run colonnade.compare shows what Colonnade has now"
            raise ApiError(f"{error}: {advice}", error.status, {"detail": detail}) from None

    return send


def _report(plan, preview, estate):
    def line(one):
        return f"minions: {len(one.members)}; pillars: {', '.join(one.pillars or one.stops)}"

    kept = describe_kept(estate)
    return {
        "collections": {one.id: line(one) for _, one in sorted(plan.collections.items())},
        "records": _counts(preview, is_done=False),
        **({"kept": kept} if kept else {}),
    }


def _counts(preview, is_done):
    words = {} if is_done else {"created": "to create", "updated": "to update"}
    counts = {kind: one for kind, one in preview["counts"].items() if any(one.values())}
    return {kind: ", ".join(f"{n} {words.get(what, what)}" for what, n in one.items()) for kind, one in counts.items()}


def _report_secrets(pillars, shared):
    def line(one):
        paths = {write_path(keys_of(path)) for _, path in one.places}
        return f"in {' '.join(one.scope)}, for {len(one.places)} places: {some_of(paths)}"

    reasons, lines = {}, {}
    for pillar in pillars:
        reasons.setdefault(pillar.name, set()).update(pillar.reasons)
    for one in shared:
        lines.setdefault(one.name, []).append(line(one))
    return {
        "secrets": {name: some_of(found) for name, found in reasons.items() if found},
        "shared": {name: "; ".join(found) for name, found in lines.items()},
    }


def _risks(plan, pillars, secrecy, options):
    by_grains = {one.id for one in plan.collections.values() if one.pillars and one.rule and grains_in(one.rule)}
    referring = {name for one in plan.collections.values() for name, value in one.pillars.items() if grains_used(value)}
    return {
        **find_forgeable(by_grains, pillars),
        "without the option inventory_token_file, new minions cannot join": (
            [] if "inventory_token_file" in options else by_grains
        ),
        "without the option inventory_token_file, a new minion gets an error, because grains are used in": (
            [] if "inventory_token_file" in options else referring
        ),
        "plain= leaves these readable although they seem to hold a secret": {
            write_path(path) for one in pillars for path in one.exempted
        },
        "secrets= matches no pillar": [glob for glob in secrecy.unused() if ":" not in glob],
    }


def _bridge(opts):
    """Return a function that fetches a minion's pillar as the external pillar does, without registering it."""
    conf = {**read_options(opts, (), given_options(opts)), "budget_ms": COMPARE_LIMIT_MS, "register": False}
    conf["event"] = "master_compare_pillar_data"
    redis = import_redis()

    def pillar_of(minion):
        envs = environments(minion["pillarenv"] or opts.get("pillarenv"), conf["pillarenv"])
        return ask(redis, conf, minion["id"], envs, time.monotonic() + COMPARE_LIMIT_MS / 1000)["pillar"]

    return pillar_of


def _find_strangers(estate, bridge, keep, may_be_stopped):
    """Warn about pillars that Colonnade already has for these minions, but the files do not."""
    names = set()
    for minion, wanted in counted("looked up", estate.pillars.items(), len(estate.pillars)):
        try:
            names.update(name for name in bridge(estate.minions[minion]) if name not in wanted)
        except ColonnadeError as error:
            # The import places a minion that an earlier export has stopped.
            if error.code != "unknown_minion" and not (may_be_stopped and error.code == "bad_request"):
                yield f"Colonnade returned no pillar for {minion}, so the comparison will fail: {error}: {error.detail}"
                return
    if strangers := [name for name in names if not matches_any(name, keep)]:
        yield f"only Colonnade has these pillars, so the comparison will fail: {some_of(strangers)}"


def _compare(opts, estate, bridge, keep):
    minions = counted("compared", estate.pillars, len(estate.pillars))
    return compare(opts, given_options(opts), estate, bridge, keep, minions)
