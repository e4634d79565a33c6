// The short scenario, which has every kind of observation.
import { recordHooks } from '../hook-recorder.ts';
import { type Installation, startInstallation } from '../installation.ts';
import {
  eventsProbe,
  pipedHealthProbe,
  probeFiles,
  probeHealth,
  probeMetrics,
  probeRoute,
  probeServedPillar,
  probeStatus,
  probeTokenRow,
  SERVICES,
} from './probes.ts';
import {
  readAsTextAndJson,
  readStep,
  type Scenario,
  type ScenarioStep,
  scriptStep,
  writeStep,
} from './step.ts';

const ESTATE = `{"kind": "collection", "id": "web", "name": "Web servers"}
{"kind": "collection", "id": "db", "name": "Databases"}
{"kind": "minion", "master": "east", "id": "web-1", "collections": ["web"]}
{"kind": "minion", "master": "east", "id": "db-1", "collections": ["db"]}
{"kind": "minion", "master": "east", "id": "bare", "collections": []}
{"kind": "pillar", "tgt_type": "root", "name": "motd", "value": "Grüße"}
{"kind": "pillar", "tgt_type": "collection", "collection_id": "web", "name": "nginx", "value": {"workers": 4, "ratio": 1.0}}
{"kind": "pillar", "tgt_type": "collection", "collection_id": "db", "name": "backup", "value": {"days": [1, 7]}}`;

const addHook = (file: string, lines: string) => `cat > "$HOOKS/${file}" <<'END'
#!/bin/sh
# HOOK_WARN_TIMEOUT = 200 seconds
# HOOK_KILL_TIMEOUT = 300 seconds
${lines}
END
chmod 0755 "$HOOKS/${file}"`;

const generateWithHook = (behavior: string, hook: string, exits: readonly number[]) =>
  scriptStep(
    `generation run, with a hook that ${behavior}`,
    `${addHook('policy-generation-node-ready/10-check', hook)}\nsleep 3 # the first such hook starts a generation of its own\ncolonnade generation run --all --wait --json`,
    { exits },
  );

export const DAILY_WORK: readonly ScenarioStep[] = [
  writeStep('master create east --save east'),
  scriptStep('import', `echo '${ESTATE}' | colonnade import - --format json --yes --json`),
  scriptStep(
    'pillar create',
    "echo '{password: !secret hunter2, connections: !ref nginx:workers}' | colonnade pillar create app --collection web --as yaml --json",
  ),
  writeStep('pillar set nginx --collection web --field workers --value 8'),
  readStep('pillar delete nginx --collection web --yes --json', { exits: [5] }),
  readStep('pillar get nothing --base --json', { exits: [3] }),
  readStep('pillar reveal app --collection web --field password'),
  scriptStep(
    'inventory send',
    `echo '{hostname: web-1.example, os: {name: Debian, version: "13"}}' > inventory.yaml
colonnade inventory send east web-1 --file inventory.yaml`,
  ),
  writeStep('minion set east gone --collection db'),
  writeStep('minion delete east gone --yes'),
  writeStep('token create lead --role viewer --expires-in 300d --save lead'),
  ...readAsTextAndJson('pillar list', 'minion list', 'explain web-1'),
  ...[
    '/masters',
    '/collections',
    '/masters/east/minions/web-1',
    '/masters/west',
    '/keys',
    '/limits',
    '/tokens',
  ].map(probeRoute),
  probeHealth('with nothing wrong'),
  pipedHealthProbe,
  probeStatus(),
];

export const REVIEWS: readonly ScenarioStep[] = [
  writeStep('review enable'),
  readStep('pull estate'),
  probeFiles('estate'),
  readStep('render estate --out rendered'),
  probeFiles('rendered'),
  scriptStep(
    'plan --json, for a refactoring that changes no value',
    `cp -R estate refactored; cd refactored
echo 'name: Databases' > collections/db.yaml
echo '{name: Primaries, parent: db, pillars: {backup: {days: [1, 7]}}}' > collections/primary.yaml
echo 'collections: [primary]' > minions/east/db-1.yaml
colonnade plan . --json`,
  ),
  writeStep('protection set db --collection db --approver lead'),
  writeStep('pillar move backup --collection db --to-collection web --propose --reason Move', { exits: [9] }),
  readStep('proposal list --json | tee proposals.json', { name: 'proposal list --json' }),
  scriptStep(
    'proposal approve',
    'COLONNADE_TOKEN_FILE=lead/token colonnade proposal approve "$(jq -r .items[0].id proposals.json)" --yes --json',
  ),
];

export const MONITORING: readonly ScenarioStep[] = [
  generateWithHook(
    'checks the names of pillars',
    `jq -e 'keys | all(test("^[a-z_]+$"))' "$RUDDER_POLICIES_DIRECTORY_NEW/pillar.json"`,
    [0, 5],
  ),
  generateWithHook('accepts everything', 'true', [0]),
  probeServedPillar('web-1'),
  scriptStep(
    'add a hook that sources a library',
    `printf '#!/bin/sh\\nnotify() { :; }\\n' > "$HOOKS/pillar-changed/common.sh"
${addHook('pillar-changed/20-notify', '. "$(dirname "$0")/common.sh"; notify')}
sleep 3 # pillar-api reuses its survey of the services for this long`,
  ),
  probeHealth('with a library among the hooks', { current: 1, rejected: 0 }),
  scriptStep('remove the library', 'cd "$HOOKS/pillar-changed"; rm common.sh 20-notify; sleep 3'),
  generateWithHook('rejects a minion', '[ "$RUDDER_NODE_ID" != db-1 ]', [5]),
  probeHealth('with a rejected minion', { current: 1, rejected: 1 }),
  ...SERVICES.map(probeMetrics),
  eventsProbe,
];

export const CREDENTIALS: readonly ScenarioStep[] = [
  probeTokenRow('token create ci --role viewer'),
  scriptStep(
    'use a token that was found on the screen by its shape',
    `unset COLONNADE_TOKEN_FILE
COLONNADE_TOKEN=$(grep -oE '[[:alnum:]_.-]{60,}' screen) colonnade master list >/dev/null`,
    { writes: false },
  ),
];

const setRefreshHookMode = (mode: string) =>
  scriptStep(
    `give the refresh hook mode ${mode}`,
    `chmod ${mode} "$HOOKS"/*/50-salt-refresh-pillar; sleep 3`,
  );

export const DISABLED_HOOK: readonly ScenarioStep[] = [
  setRefreshHookMode('644'),
  probeHealth('with the refresh hook disabled'),
  setRefreshHookMode('755'),
];

export const SHORT_SCENARIO: Scenario<Installation> = {
  name: 'short',
  start: startInstallation,
  recordHooks,
  steps: [...DAILY_WORK, ...DISABLED_HOOK, ...CREDENTIALS, ...REVIEWS, ...MONITORING],
};
