// The short scenario, with the remaining command groups in its middle.
import type { Installation } from '../installation.ts';
import { probeStatus, probeTokenRow } from './probes.ts';
import { CREDENTIALS, DAILY_WORK, DISABLED_HOOK, MONITORING, REVIEWS, SHORT_SCENARIO } from './short.ts';
import { readAsTextAndJson, readStep, type Scenario, scriptStep, writeStep } from './step.ts';

/** The command groups that no step is named after, and why. */
export const OMITTED_COMMAND_GROUPS: Readonly<Record<string, string>> = {
  adopt: "needs another program's MongoDB",
  start: 'creates the installation',
  tls: 'needs Kubernetes',
};

const PILLARS = [
  writeStep(
    'pillar create ntp --base --value \'{"servers": ["a", "b"], "big": 1e30, "exact": 9223372036854775807}\'',
  ),
  writeStep('pillar set ntp --base --field port --value 123 --json'),
  ...readAsTextAndJson(
    'pillar get ntp --base',
    'history ntp --base',
    'diff ntp --base',
    'pillar impact ntp --base',
  ),
  ...readAsTextAndJson(
    'pillar reach ntp --base',
    'pillar search --name ntp',
    'pillar used-by nginx',
    'minion diff east web-1',
  ),
  readStep('pillar get ntp --base --value-only'),
  readStep('pillar list --csv'),
  readStep(
    'scope restore base --at "$(colonnade pillar get motd --base --json | jq .clock)" --dry-run --json',
  ),
  writeStep('pillar undo ntp --base --yes'),
  writeStep('pillar rename ntp time --base'),
  writeStep('pillar seal time --base --yes'),
  writeStep('pillar unseal time --base --yes'),
  writeStep('pillar delete time --base --yes'),
  ...readAsTextAndJson('pillar deleted', 'retention show'),
  readStep('pillar create motd --base --value again --json', { exits: [5] }),
  readStep('pillar list --no-such-option', { exits: [2] }),
  readStep('export --secrets omit --format json'),
  readStep('changes --since 0 --once --json'),
];

const FLEET = [
  writeStep('master set east --env stage'),
  writeStep('collection create debian --name Debian'),
  scriptStep(
    'collection rule set',
    "echo '{field: os.name, op: eq, value: Debian}' > rule.yaml; colonnade collection rule set debian --file rule.yaml --json",
  ),
  readStep('minion add east bare --collection web --dry-run'),
  scriptStep(
    'POST /explain/preview',
    `curl -fsS -H "Authorization: Bearer $(cat "$COLONNADE_TOKEN_FILE")" -H 'Content-Type: application/json' \\
  "$COLONNADE_URL/explain/preview" -d '{"master": "east", "minion_id": "bare", "collections": ["web"]}'`,
    { writes: false },
  ),
  writeStep('minion add east bare --collection web'),
  writeStep('minion remove east bare --collection web --yes'),
  ...readAsTextAndJson(
    'master list',
    'master get east',
    'collection list',
    'collection get debian',
    'minion count',
    'minion list --not-gone',
  ),
  ...readAsTextAndJson(
    'minion get east web-1',
    'minion history east bare',
    'inventory list',
    'inventory get east web-1',
  ),
];

const ACCESS = [
  writeStep("ca create internal --names '*.svc.example'"),
  ...readAsTextAndJson('whoami', 'limits', 'token list', 'revocation list', 'key list', 'ca list'),
  ...readAsTextAndJson('exposure --minion east/web-1'),
  scriptStep('a write by a viewer', 'COLONNADE_TOKEN_FILE=lead/token colonnade collection create x --json', {
    exits: [4],
  }),
  ...[
    'login --profile lead --url "$url" --token-file lead/token',
    'profile list',
    'logout --profile lead',
  ].map((command) =>
    scriptStep(command, `url=$COLONNADE_URL; unset COLONNADE_URL COLONNADE_TOKEN_FILE; colonnade ${command}`),
  ),
];

const AUTOMATION = [
  scriptStep(
    'template create',
    `echo '{"type": "object"}' > object.json; colonnade template create deploy --name Deploy --schema object.json`,
  ),
  writeStep('task create deploy --minion east/web-1 --json | tee task.json'),
  writeStep('task state "$(jq -r .id task.json)" cancelled'),
  writeStep('service create shop --type order.placed --save shop'),
  writeStep(`events publish order.placed '{"total": 42}' --key-file shop/key`),
  writeStep("subscription set shop 'shop:order.paid'"),
  ...readAsTextAndJson(
    'template list',
    'task list',
    'service list',
    'subscription list',
    "events list 'shop:*'",
    'events dead',
    'hooks list',
  ),
  ...['master enrol east', 'master token create east', 'service enrol shop'].map(probeTokenRow),
  writeStep('subscription delete shop --yes'),
  ...readAsTextAndJson('hooks test node-post-acceptance --master east --minion web-1', 'generation status'),
  writeStep('hooks run node-post-acceptance --master east --minion web-1'),
];

const OPERATIONS = [
  probeStatus('--json'),
  ...readAsTextAndJson('audit find --name nginx --writes', 'audit dead'),
  readStep('audit verify >/dev/null'),
  readStep('bridge-key new-key >/dev/null'),
  readStep('bus creds --dir creds >/dev/null; ls creds'),
  readStep('completion bash | bash -n'),
  readStep(
    'store copy --from "sqlite://$PWD/.colonnade/data/estate/estate.sqlite" --to "sqlite://$PWD/copy.sqlite" >/dev/null',
  ),
];

const PROPOSAL = '"$(jq -r .items[0].id proposals.json)"';

const GIT = [
  readStep(`proposal get ${PROPOSAL}`),
  writeStep(`proposal apply ${PROPOSAL} --json`),
  scriptStep('schema set', "echo 'type: object' | colonnade schema set nginx --collection web --schema -"),
  writeStep('repository create main --collection web'),
  ...readAsTextAndJson('schema list', 'protection list', 'repository list', 'review status'),
  scriptStep(
    'pull, edit and commit',
    `colonnade pull owned --repository main; cd owned
sed -i 's/workers: 8/workers: 16/' collections/web.yaml
git init --quiet; git add .; git commit --quiet --message 'Add workers'`,
  ),
  ...readAsTextAndJson('plan owned'),
  readStep('plan owned --format markdown'),
  readStep('plan owned --check', { exits: [8] }),
  writeStep('apply owned --json'),
];

const POLICIES = [
  scriptStep(
    'set up git',
    'git config --global user.name test; git config --global user.email test@example.com',
  ),
  writeStep('technique init --repository policies'),
  scriptStep(
    'technique write',
    `mkdir motd; echo '{name: Message, instances: merged}' > motd/technique.yaml; echo '{}' > motd/init.sls
colonnade technique write system/motd/1.0 motd --repository policies`,
  ),
  writeStep('directive create welcome motd/1.0 --collection web'),
  writeStep('rule set base --collection web --directive welcome'),
  ...readAsTextAndJson('technique list'),
];

export const BROAD_SCENARIO: Scenario<Installation> = {
  ...SHORT_SCENARIO,
  name: 'broad',
  steps: [
    DAILY_WORK,
    DISABLED_HOOK,
    CREDENTIALS,
    PILLARS,
    FLEET,
    ACCESS,
    AUTOMATION,
    OPERATIONS,
    POLICIES,
    REVIEWS,
    GIT,
    MONITORING,
  ].flat(),
};
