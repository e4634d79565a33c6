// What `width` does to the untidy estate. A chapter's steps depend on each other, so their order matters.

export type Step = {
  /** A shell line that starts with a command's name, without `colonnade`. */
  line: string;
  /** What the job must read or change more of in a larger estate. Without it, the step must cost the same in both. */
  needs?: string;
  /** A shell line that runs first, and is not measured. */
  prepare?: string;
  /** Sets variables for later steps, each to its pattern's first group in the output. */
  saves?: Readonly<Record<string, RegExp>>;
  /** Who runs it, if not an admin: the protection's approver, or a member of the team `t07`. */
  user?: 'lead' | 'member';
  /** The expected exit codes, if 0 is not the only one. */
  codes?: readonly number[];
};

const MINION = 'east t07-app1-0.example';
const IN_APP = '--collection t07.app1';
const IN_PROTECTED = '--collection t01.app4';
const LOOKUP = 'svc0/key0 --master east';
const PROPOSE = '--propose --reason Benchmark';
const ID = /"id": ?"([^"]+)"/u;
const PENDING = 9;
const UNHEALTHY = 8;

const needing = (needs: string, ...lines: string[]): Step[] => lines.map((line) => ({ line, needs }));
const propose = (line: string): Step => ({
  line: `${line} ${PROPOSE}`,
  codes: [PENDING],
  saves: { PROPOSAL: /Proposal (\w+)/u },
});
const APPROVE_AND_APPLY: Step = { line: 'proposal approve $PROPOSAL --apply --yes', user: 'lead' };
const HEALTH: Step = { line: 'health', codes: [0, UNHEALTHY] };

/** The files that the steps read. */
export const INPUT_FILES = {
  'secret.txt': 'a new secret',
  'schema.json': '{"type": "object"}',
  'rule.json': '{"field": "minion_id", "op": "glob", "pattern": "t07-app2-*"}',
  'inventory.json':
    '{"hostname": "new", "os": {"name": "Debian", "version": "13"}, "ips": [], "roles": ["app"]}',
  'import.json':
    '{"kind": "pillar", "tgt_type": "collection", "collection_id": "t07.app1", "name": "new", "value": 1}',
  'grains.json': '{"t07-app1-0.example": {"site": "site-0"}}',
  'values.json': '{"version": 1}',
  'returns.json': '{"t07-app1-0.example": {}}',
  'banner/technique.yaml': '{name: Banner, instances: merged}',
  'banner/init.sls': '{{ policy.id }}: test.nop\n',
};

const chapters = {
  reads: [
    'whoami',
    'limits',
    HEALTH,
    'status',
    'explain t07-app1-0.example',
    { line: `pillar list ${IN_APP}`, user: 'member' },
    `pillar get nginx ${IN_APP}`,
    `pillar list ${IN_APP}`,
    'pillar for-target collection t07.app1',
    `pillar impact nginx ${IN_APP}`,
    `pillar reach nginx ${IN_APP}`,
    `pillar access db_password ${IN_APP}`,
    `pillar reveal db_password ${IN_APP}`,
    'pillar deleted',
    `minion get ${MINION}`,
    `minion history ${MINION}`,
    ...needing("its master's lookup secrets", `minion changes ${MINION}`),
    `minion list ${IN_APP}`,
    `inventory get ${MINION}`,
    'collection get t07.app1',
    'master get east',
    'master list',
    'review status',
    'review enable',
    'retention show',
    { line: 'minion list', user: 'member', needs: "the team's minions" },
    ...needing(
      'every minion',
      'minion list',
      'minion count',
      'minion list --search app1-0',
      'inventory list',
    ),
    ...needing('every minion', 'pillar impact base_0 --base', 'pillar reach base_0 --base'),
    ...needing('every minion', 'pillar access vault_0 --base', 'minion delete --unseen 30d --dry-run'),
    ...needing('every collection', 'collection list'),
    ...needing(
      'every pillar',
      'pillar list',
      'pillar search --value nowhere.example',
      'pillar used-by service',
    ),
  ],
  pillars: [
    { line: 'explain t07-app1-0.example --name nginx', saves: { CLOCK: /clock (\d+)/u } },
    `pillar create motd ${IN_APP} --value hello`,
    `pillar set motd ${IN_APP} --value goodbye`,
    `pillar edit motd ${IN_APP} --yes`,
    `history motd ${IN_APP}`,
    `diff motd ${IN_APP}`,
    `minion diff ${MINION}`,
    `pillar undo motd ${IN_APP} --yes`,
    `pillar rename motd banner ${IN_APP}`,
    `pillar move banner ${IN_APP} --to-collection t07.app2`,
    'pillar seal banner --collection t07.app2 --yes',
    'pillar unseal banner --collection t07.app2 --yes',
    'pillar purge-history banner --collection t07.app2 --yes',
    'pillar delete banner --collection t07.app2 --yes',
    'pillar restore banner --collection t07.app2 --yes',
    'pillar purge banner --collection t07.app2 --yes',
    `pillar set service ${IN_APP} --field port --value 8001`,
    'pillar set network --minion t07-app1-0.example --field port --value 8001',
    { line: `pillar set nginx ${IN_APP} --field port --value 8001`, user: 'member' },
    `pillar replace db_password ${IN_APP} --value-file secret.txt --yes`,
    `pillar rotate app ${IN_APP} --field password`,
    'pillar set monitoring --collection monitoring --field port --value 8001',
    HEALTH,
    'scope restore collection:t07.app1 --at $CLOCK --yes',
    `schema set nginx ${IN_APP} --schema schema.json`,
    `schema get nginx ${IN_APP}`,
    'schema list',
    `schema delete nginx ${IN_APP} --yes`,
    'import import.json --format json --yes',
    'changes --since $CLOCK --once',
  ],
  secrets: [
    `secret get ${LOOKUP}`,
    `secret reveal ${LOOKUP}`,
    `secret replace ${LOOKUP} --value-file secret.txt --yes`,
    `secret history ${LOOKUP}`,
    'secret list svc0/',
    'secret create new/key --master east --generate password',
    'secret rotate new/key --master east',
    'secret rename new/key new/name --master east',
    'secret delete new/name --master east --yes',
    'secret restore new/name --master east --yes',
    'secret move new/name --master east --to-collection t07.app1',
    ...needing('every lookup secret', 'secret list'),
    "ca create internal --hosts 'east/*' --names '*.example'",
    'ca list',
    'ca rotate internal',
  ],
  minions: [
    'collection create e1 --parent t07',
    'collection set e1 --name Empty',
    'collection set e1 --parent t08',
    ...needing('every inventory', 'collection rule preview e1 --file rule.json'),
    'collection delete e1 --yes',
    "minion add '*' 't07-app1-*' --collection monitoring --dry-run",
    "minion add '*' 't07-app1-*' --collection monitoring --yes",
    "minion remove '*' 't07-app1-*' --collection monitoring --yes",
    ...needing('half of the minions', "minion add '*' 't0*' --collection monitoring --dry-run"),
    'inventory send east t07-new.example --file inventory.json',
    'minion set east t07-new.example --collection t07.app0.prod',
    'minion rename east t07-new.example t07-newer.example --yes',
    'master create north',
    'master set north --env prod --yes',
    'minion move east t07-newer.example north --force',
    {
      line: 'inventory delete north stray.example --yes',
      prepare: 'colonnade inventory send north stray.example --file inventory.json',
    },
    'minion delete north t07-newer.example --yes',
    'master enrol north',
    { line: 'master token create north --json', saves: { JTI: /"jti": ?"([^"]+)"/u } },
    'master token delete north $JTI --yes',
    'master delete north --yes',
  ],
  access: [
    { line: 'token create ann --role editor --json', saves: { ID } },
    'token list',
    'token delete $ID --yes',
    { line: 'revocation create --user ann --json', saves: { ID } },
    'revocation list',
    'revocation delete $ID --yes',
    'login --url $COLONNADE_URL --token-file $COLONNADE_TOKEN_FILE',
    'logout',
    'protection set shop --collection t08.app0 --approver lead',
    'protection get shop',
    'protection list',
    propose('protection trust shop bootstrap-admin'),
    'proposal close $PROPOSAL --yes',
    propose('protection delete shop --yes'),
    APPROVE_AND_APPLY,
    propose(`pillar set nginx ${IN_PROTECTED} --field port --value 8001`),
    'proposal list',
    'proposal get $PROPOSAL',
    { line: 'proposal approve $PROPOSAL --yes', user: 'lead' },
    'proposal apply $PROPOSAL --yes',
    `pillar set nginx ${IN_PROTECTED} --field port --value 8002 --emergency --reason Benchmark`,
    { line: 'proposal list --limit 1 --json', saves: { PROPOSAL: ID } },
    { line: 'proposal acknowledge $PROPOSAL --yes', user: 'lead' },
  ],
  services: [
    'service create shop --type order.placed --save shop',
    'service set shop --collection t07.app2 --yes',
    'service get shop',
    { line: 'service enrol shop --json', saves: { ID } },
    'service unenrol shop $ID --yes',
    "subscription set shop 'shop:*' --yes",
    'events publish order.placed {} --key-file shop/key',
    'events receive --key-file shop/key',
    "events list 'shop:*'",
    'events dead --subscriber shop',
    'events replay shop',
    'events discard shop --type shop:order.placed --yes',
    'subscription get shop',
    'subscription delete shop --yes',
    'service delete shop --yes',
    ...needing('every service', 'service list', 'subscription list', 'events dead'),
  ],
  tasks: [
    'template create deploy --name Deploy --schema schema.json',
    'template set deploy --name Release',
    'template get deploy',
    'template list',
    'template defaults deploy --values values.json',
    { line: `task create deploy ${IN_APP} --values values.json --json`, saves: { ID } },
    'task get $ID',
    'task list',
    'task token $ID',
    'task state $ID running',
    'task state $ID succeeded',
    'task delete $ID --yes',
    'template delete deploy --yes',
    'hooks list',
    'hooks test node-post-acceptance --master east --minion t07-app1-0.example',
    'hooks run node-post-acceptance --master east --minion t07-app1-0.example',
    'hooks history --limit 20',
    'generation status',
    { line: 'generation list --limit 1 --json', saves: { ID } },
    'generation get $ID',
  ],
  audit: [
    'audit list --limit 50',
    'audit find --since $STARTED --writes',
    'audit tail --once',
    'audit dead',
    ...needing('the whole log', 'audit verify', 'audit find --user nobody'),
    ...needing(
      'the whole log',
      'exposure --minion east/t07-app1-0.example',
      `exposure --secret db_password ${IN_APP}`,
    ),
  ],
  git: [
    ...needing('every record', 'export --output-file estate.yaml', 'import estate.yaml --dry-run'),
    ...needing('every record', 'pull estate --repository main'),
    {
      line: 'plan estate',
      needs: 'every record',
      prepare: `sed -i 's/port: 8000/port: 8003/' estate/collections/t08.app2.yaml
        git -C estate init -q; git -C estate add .; git -C estate commit -qm 'Change a port'`,
    },
    ...needing('every record', 'apply estate --yes'),
    ...needing(
      'every record',
      'render estate --out pillar --master east --minion t07-app1-0.example --grains grains.json',
    ),
    'repository get main',
    'repository list',
    'repository delete main --yes',
    'repository create app --collection t08.app1',
    'repository set app --collection t08.app2 --yes',
    'pull app --repository app',
    {
      line: 'plan app',
      prepare: `sed -i 's/port: 8003/port: 8004/' app/collections/t08.app2.yaml
        git -C app init -q; git -C app add .; git -C app commit -qm 'Change a port'`,
    },
    'apply app --yes',
    'repository trust app --ci estate --may plan',
    'repository untrust app --ci estate',
  ],
  base: [
    { ...propose('pillar set base_0 --base --field port --value 8001'), needs: 'every minion' },
    { ...APPROVE_AND_APPLY, needs: 'every minion' },
    { ...HEALTH, needs: 'every minion' },
    ...needing('every minion', 'generation run --wait'),
  ],
  policies: [
    // The protection would hold a new membership rule, and a technique too.
    propose('protection delete prod --yes'),
    APPROVE_AND_APPLY,
    ...needing('every inventory', 'collection rule set monitoring --file rule.json --yes'),
    'collection rule delete monitoring --yes',
    {
      line: 'technique write system/banner/1.0 banner --repository policies --yes',
      prepare: 'colonnade technique init --repository policies',
    },
    {
      line: 'technique reload --repository policies --yes',
      prepare: `cd policies; cp -r techniques/system/banner techniques/system/notice
        git add .; git commit -qm 'Add a technique'`,
    },
    'technique list',
    `directive create welcome banner/1.0 ${IN_APP} --parameters values.json`,
    `rule set welcome ${IN_APP} --directive welcome --yes`,
    { line: `minion compliance ${MINION} --returns returns.json`, codes: [UNHEALTHY] },
    'technique delete notice/1.0 --repository policies --yes',
  ],
  keys: [
    ...needing('every secret', 'key list', 'key rewrap pillars --wait', 'key rotate pillars'),
    ...needing('every version', 'retention run --yes'),
  ],
} satisfies Record<string, (string | Step)[]>;

export const CHAPTERS: Readonly<Record<string, readonly Step[]>> = Object.fromEntries(
  Object.entries(chapters).map(([name, steps]) => [
    name,
    steps.map((step) => (typeof step === 'string' ? { line: step } : step)),
  ]),
);

/** Runs last, and only on SQLite, because it copies the folder of a stopped installation. */
export const BACKUP_STEP: Step = { line: 'backup create backup --data $DATA', needs: 'every record' };

/** The commands without a step, by reason. A first word stands for its whole group. */
export const EXEMPT_COMMANDS: Readonly<Record<string, readonly string[]>> = {
  'does not use a server': [
    'audit policy',
    'backup verify',
    'bridge-key',
    'bus',
    'completion',
    'master module',
    'profile',
    'technique check',
    'technique init',
  ],
  'needs the hosts of a deployment': ['backup drill', 'backup restore', 'backup run', 'deploy', 'doctor'],
  'needs a Kubernetes cluster': ['audit import', 'service trust', 'tls'],
  'needs a webhook': ['audit replay', 'subscription rotate-secret', 'subscription secret'],
  'needs a failed hook': ['events retry-hooks'],
  'needs a key version that takes a minute to become active': [
    'key destroy',
    'key min-version',
    'key undestroy',
  ],
  'creates an installation': ['adopt', 'start', 'store copy'],
};
