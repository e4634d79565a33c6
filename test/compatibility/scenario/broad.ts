// The short scenario, with the remaining command groups in its middle.
import { status } from './probes.ts';
import { DAILY_WORK, MONITORING, REVIEWS } from './short.ts';
import { read, readBoth, type Step, script, write } from './step.ts';

/** The command groups that no step is named after, and why. */
export const LEFT_OUT: Readonly<Record<string, string>> = {
  adopt: "needs another program's MongoDB",
  backup: 'needs hosts from `deploy`',
  deploy: 'needs hosts',
  doctor: 'needs hosts from `deploy`',
  start: 'creates the installation',
  tls: 'needs Kubernetes',
};

const PILLARS = [
  write(
    'pillar create ntp --base --value \'{"servers": ["a", "b"], "big": 1e30, "exact": 9223372036854775807}\'',
  ),
  write('pillar set ntp --base --field port --value 123 --json'),
  ...readBoth('pillar get ntp --base', 'history ntp --base', 'diff ntp --base', 'pillar impact ntp --base'),
  ...readBoth(
    'pillar reach ntp --base',
    'pillar search --name ntp',
    'pillar used-by nginx',
    'minion diff east web-1',
  ),
  read('pillar get ntp --base --value-only'),
  read('pillar list --csv'),
  read('scope restore base --at "$(colonnade pillar get motd --base --json | jq .clock)" --dry-run --json'),
  write('pillar undo ntp --base --yes'),
  write('pillar rename ntp time --base'),
  write('pillar seal time --base'),
  write('pillar unseal time --base --yes'),
  write('pillar delete time --base --yes'),
  ...readBoth('pillar deleted', 'retention show'),
  read('pillar create motd --base --value again --json', { exits: [5] }),
  read('pillar list --no-such-option', { exits: [2] }),
  read('export --secrets omit --format json'),
  read('changes --since 0 --once --json'),
];

const FLEET = [
  write('master set east --env stage'),
  write('collection create debian --name Debian'),
  script(
    'collection rule set',
    "echo '{field: os.name, op: eq, value: Debian}' > rule.yaml; colonnade collection rule set debian --file rule.yaml --json",
  ),
  read('minion add east bare --collection web --dry-run'),
  write('minion add east bare --collection web'),
  write('minion remove east bare --collection web'),
  ...readBoth('master list', 'master get east', 'collection list', 'collection get debian', 'minion count'),
  ...readBoth(
    'minion get east web-1',
    'minion history east bare',
    'inventory list',
    'inventory get east web-1',
  ),
];

const ACCESS = [
  write("ca create internal --names '*.svc.example'"),
  ...readBoth('whoami', 'limits', 'token list', 'revocation list', 'key list', 'ca list'),
  ...readBoth('exposure --minion east/web-1'),
  script('a write by a viewer', 'COLONNADE_TOKEN_FILE=lead/token colonnade collection create x --json', {
    exits: [4],
  }),
  ...[
    'login --profile lead --url "$url" --token-file lead/token',
    'profile list',
    'logout --profile lead',
  ].map((command) =>
    script(command, `url=$COLONNADE_URL; unset COLONNADE_URL COLONNADE_TOKEN_FILE; colonnade ${command}`),
  ),
];

const AUTOMATION = [
  script(
    'template create',
    `echo '{"type": "object"}' > object.json; colonnade template create deploy --name Deploy --schema object.json`,
  ),
  write('task create deploy --minion east/web-1 --json | tee task.json'),
  write('task state "$(jq -r .id task.json)" cancelled'),
  write('service create shop --type order.placed --save shop'),
  write(`events publish order.placed '{"total": 42}' --key-file shop/key`),
  write("subscription set shop 'shop:order.paid'"),
  ...readBoth(
    'template list',
    'task list',
    'service list',
    "events list 'shop:*'",
    'events dead',
    'hooks list',
  ),
  write('subscription delete shop --yes'),
  ...readBoth('hooks test node-post-acceptance --master east --minion web-1', 'generation status'),
  write('hooks run node-post-acceptance --master east --minion web-1'),
];

const OPERATIONS = [
  status('--json'),
  ...readBoth('audit find --name nginx --writes', 'audit dead'),
  read('audit verify >/dev/null'),
  read('bridge-key new-key >/dev/null'),
  read('bus creds --dir creds >/dev/null; ls creds'),
  read('completion bash | bash -n'),
  read(
    'store copy --from "sqlite://$PWD/.colonnade/data/estate/estate.sqlite" --to "sqlite://$PWD/copy.sqlite" >/dev/null',
  ),
];

const PROPOSAL = '"$(jq -r .items[0].id proposals.json)"';

const GIT = [
  read(`proposal get ${PROPOSAL}`),
  write(`proposal apply ${PROPOSAL} --json`),
  script('schema set', "echo 'type: object' | colonnade schema set nginx --collection web --schema -"),
  write('repository create main --collection web'),
  ...readBoth('schema list', 'protection list', 'repository list', 'review status'),
  script(
    'pull, edit and commit',
    `colonnade pull owned --repository main; cd owned
sed -i 's/workers: 8/workers: 16/' collections/web.yaml
git init --quiet; git add .; git commit --quiet --message 'Add workers'`,
  ),
  ...readBoth('plan owned'),
  read('plan owned --format markdown'),
  read('plan owned --check', { exits: [8] }),
  write('apply owned --json'),
];

const POLICIES = [
  script('set up git', 'git config --global user.name test; git config --global user.email test@example.com'),
  write('technique init --repository policies'),
  script(
    'technique write',
    `mkdir motd; echo '{name: Message, instances: merged}' > motd/technique.yaml; echo '{}' > motd/init.sls
colonnade technique write system/motd/1.0 motd --repository policies`,
  ),
  write('directive create welcome motd/1.0 --collection web'),
  write('rule set base --collection web --directive welcome'),
  ...readBoth('technique list'),
];

export const BROAD: readonly Step[] = [
  DAILY_WORK,
  PILLARS,
  FLEET,
  ACCESS,
  AUTOMATION,
  OPERATIONS,
  POLICIES,
  REVIEWS,
  GIT,
  MONITORING,
].flat();
