"""Converts the files that earlier releases left on a master to today's formats. The export has its own migrations."""

from typing import Any

Fields = dict[str, Any]


def migrate_receipt(stored: Fields) -> Fields:
    """Up to 0.6.0, ``installed.json`` didn't name the installation."""
    return {"installation_id": "", **stored}


def migrate_identity(stored: Fields) -> Fields:
    """The first engines saved no time since boot, so the wall clock is used. Up to 0.5.0, hosts had no key."""
    life = float(stored["expires_at"]) - float(stored["issued_at"])
    return {"life": life, "boot_id": None, "received_boot": 0, "key": None, **stored}


def parse_inventory_note(note: str) -> tuple[str, str]:
    """Return our digest of the facts, and pillar-api's. Up to 0.5.0, a note had only ours."""
    ours, _, theirs = note.partition(" ")
    return ours, theirs
