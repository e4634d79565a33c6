"""The names of the secrets that a pillar tree looks up. They match packages/contracts/src/pillars/lookup-names.ts."""

LOOKUP_FUNCTION = "colonnade.secret"
LOOKUP_PILLAR_PREFIX = "colonnade_secret/"
LOOKUP_ENV_SEPARATOR = ";env="

# A secret's name, and the environment of the file that looks it up, if Salt is rendering one of its own.
Lookup = tuple[str, str | None]
