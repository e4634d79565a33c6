// The short scenario, which has every kind of observation. Each step continues from the one before.
import {
  events,
  files,
  health,
  http,
  metrics,
  pipedHealth,
  SERVICES,
  servedPillar,
  status,
} from './probes.ts';
import { read, readBoth, type Step, script, write } from './step.ts';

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
  script(
    `generation run, with a hook that ${behavior}`,
    `${addHook('policy-generation-node-ready/10-check', hook)}\ncolonnade generation run --all --wait --json`,
    { exits },
  );

export const DAILY_WORK: readonly Step[] = [
  write('master create east --save east'),
  script('import', `echo '${ESTATE}' | colonnade import - --format json --yes --json`),
  script(
    'pillar create',
    "echo '{password: !secret hunter2, connections: !ref nginx:workers}' | colonnade pillar create app --collection web --as yaml --json",
  ),
  write('pillar set nginx --collection web --field workers --value 8'),
  read('pillar delete nginx --collection web --yes --json', { exits: [5] }),
  read('pillar get nothing --base --json', { exits: [3] }),
  read('pillar reveal app --collection web --field password'),
  script(
    'inventory send',
    `echo '{hostname: web-1.example, os: {name: Debian, version: "13"}}' > inventory.yaml
colonnade inventory send east web-1 --file inventory.yaml`,
  ),
  write('minion set east gone --collection db'),
  write('minion delete east gone --yes'),
  write('token create lead --role viewer --expires-in 300d --save lead'),
  ...readBoth('pillar list', 'minion list', 'explain web-1'),
  ...[
    '/masters',
    '/collections',
    '/masters/east/minions/web-1',
    '/masters/west',
    '/keys',
    '/limits',
    '/tokens',
  ].map(http),
  health('with nothing wrong'),
  pipedHealth,
  status(),
];

export const REVIEWS: readonly Step[] = [
  write('review enable'),
  read('pull estate'),
  files('estate'),
  read('render estate --out rendered'),
  files('rendered'),
  script(
    'plan --json, for a refactoring that changes no value',
    `cp -R estate refactored; cd refactored
echo 'name: Databases' > collections/db.yaml
echo '{name: Primaries, parent: db, pillars: {backup: {days: [1, 7]}}}' > collections/primary.yaml
echo 'collections: [primary]' > minions/east/db-1.yaml
colonnade plan . --json`,
  ),
  write('protection set db --collection db --approver lead'),
  write('pillar move backup --collection db --to-collection web --propose --reason Move', { exits: [9] }),
  read('proposal list --json | tee proposals.json', { name: 'proposal list --json' }),
  script(
    'proposal approve',
    'COLONNADE_TOKEN_FILE=lead/token colonnade proposal approve "$(jq -r .items[0].id proposals.json)" --yes --json',
  ),
];

export const MONITORING: readonly Step[] = [
  generateWithHook(
    'checks the names of pillars',
    `jq -e 'keys | all(test("^[a-z_]+$"))' "$RUDDER_POLICIES_DIRECTORY_NEW/pillar.json"`,
    [0, 5],
  ),
  generateWithHook('accepts everything', 'true', [0]),
  servedPillar('web-1'),
  script(
    'add a hook that sources a library',
    `printf '#!/bin/sh\\nnotify() { :; }\\n' > "$HOOKS/pillar-changed/common.sh"
${addHook('pillar-changed/20-notify', '. "$(dirname "$0")/common.sh"; notify')}
sleep 3 # pillar-api reuses its survey of the services for this long`,
  ),
  health('with a library among the hooks', { current: 1, rejected: 0 }),
  script('remove the library', 'cd "$HOOKS/pillar-changed"; rm common.sh 20-notify; sleep 3'),
  generateWithHook('rejects a minion', '[ "$RUDDER_NODE_ID" != db-1 ]', [5]),
  health('with a rejected minion', { current: 1, rejected: 1 }),
  ...SERVICES.map(metrics),
  events,
];

export const SHORT: readonly Step[] = [...DAILY_WORK, ...REVIEWS, ...MONITORING];
