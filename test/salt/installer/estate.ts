/** Shell lines that give minions with the role `web` a secret. */
export const CREATE_WEB_SECRET = `colonnade collection create web
echo '{field: roles, op: eq, value: web}' >rule.yaml
colonnade collection rule set web --file rule.yaml
printf hunter2 | colonnade pillar create db_password --collection web --secret`;

/** A busy machine can take longer than the default budget. */
export const GENEROUS_BUDGET = 'colonnade:\n  budget_ms: 10000\n';

/** The line that the installer adds to `ext_pillar` in its own file. */
export const GUARD_ENTRY = /^ {2}- stack: \S+\/colonnade-guard\.cfg\n/mu;
