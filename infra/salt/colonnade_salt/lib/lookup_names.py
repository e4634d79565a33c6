"""The names of the secrets that a pillar tree looks up. They match packages/contracts/src/pillars/lookup-names.ts."""

LOOKUP_FUNCTION = "colonnade.secret"
LOOKUP_PILLAR_PREFIX = "colonnade_secret/"
