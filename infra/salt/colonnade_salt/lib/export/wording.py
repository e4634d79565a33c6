"""Formats the export's problems and warnings. Warnings are shortened only for a terminal."""

from collections.abc import Callable, Collection, Iterable

_LONGEST_LIST, _MOST_NAMED = 120, 10
_HINT = "some lists are shortened: to see them in full, run the preview with --out=json or redirect it to a file"


def format_warnings(found: dict[str, Iterable[str]], is_brief: bool) -> list[str]:
    """Return a line for each reason that has subjects. Mask secrets first, because shortening can split one."""
    found = {reason: sorted(subjects) for reason, subjects in found.items() if subjects}
    full = [_line(reason, subjects, ", ".join) for reason, subjects in found.items()]
    brief = [_line(reason, subjects, _shortened) for reason, subjects in found.items()]
    return [*brief, _HINT] if is_brief and brief != full else full


def for_terminal(report: dict) -> dict:
    """Count the collections, and give each unproved file one line."""

    def line(one: dict) -> str:
        return f"{'' if one['env'] == 'base' else one['env'] + '/'}{one['file']}:{one['line']}: {one['reason']}"

    brief = {
        **report,
        "collections": f"{len(report['collections'])}, which --out=json lists",
        "not_proved": list(map(line, report["not_proved"])),
    }
    if files := report.get("frozen"):
        brief["frozen"] = f"these keep today's values even if grains change, so consider keep=: {', '.join(files)}"
    if paths := report.get("looks_random"):
        brief["looks_random"] = f"readable, but look random: name each in secrets= or plain=: {', '.join(paths)}"
    return {field: value for field, value in brief.items() if value}


def refusals_of(records: list[dict], refused: list[dict], own: dict[int, list[str]], scrubbed: Callable) -> list[str]:
    """Describe the refused records. The export's ``own`` problems, by line, are more specific than pillar-api's."""
    by_line, with_secrets = dict(own), set()
    for one in (one for one in refused if one["line"] not in own):
        if one["code"] == "secret_immutable":
            with_secrets.add(records[one["line"] - 1]["name"])
        else:
            by_line[one["line"]] = [scrubbed(one["detail"])]
    problems = [f"{_describe(records[line - 1])}: {one}" for line, found in sorted(by_line.items()) for one in found]
    if with_secrets:
        advice = "to overwrite them, add replace_secrets=True"
        problems.append(f"secrets already exist in {some_of(with_secrets)}: {advice}")
    return problems


def describe_refusal(problem: dict) -> str:
    """Return pillar-api's explanation. For a held write, replace its advice, which only other clients can follow."""
    detail = str(problem.get("detail", ""))
    if problem.get("reason") != "held":
        return detail
    return (
        f"{detail.partition('. Nothing was written')[0]}, and the export cannot create a proposal. Either make the "
        "change with the colonnade command and --propose, or have an admin propose colonnade protection delete, "
        "export once that is applied, and then set the protection again"
    )


def failed(summary: str, problems: list[str]) -> dict:
    """Return a report that makes salt-run exit with 1."""
    return {"problems": problems, "summary": summary, "retcode": 1}


def listed(minions_by_reason: dict[str, list[str]]) -> list[str]:
    return [f"{some_of(minions)}: {reason}" for reason, minions in minions_by_reason.items()]


def some_of(names: Collection[str]) -> str:
    more = len(names) - _MOST_NAMED
    return ", ".join(sorted(names)[:_MOST_NAMED]) + (f" and {more} more" if more > 0 else "")


def _describe(record: dict) -> str:
    fields = ("kind", "id", "collection_id", "minion_id", "name")
    return " ".join(record[field] for field in fields if field in record)


def _line(reason: str, subjects: list[str], join: Callable) -> str:
    """A reason that ends in an argument, such as ``keep=``, is followed by a value that can be copied."""
    return reason + ",".join(subjects) if reason.endswith("=") else f"{reason}: {join(subjects)}"


def _shortened(subjects: list[str]) -> str:
    """Drop the end of a long list."""
    shown = []
    for subject in subjects:
        if shown and len(", ".join([*shown, subject])) > _LONGEST_LIST:
            return f"{', '.join(shown)} and {len(subjects) - len(shown)} more"
        shown.append(subject)
    return ", ".join(shown)
