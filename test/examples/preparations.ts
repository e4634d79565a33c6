// The setup that each example assumes, as bash lines in which `c` is `colonnade --json`.

/** The made-up IDs, hosts and paths in the examples, and their replacements in the tests. */
export const SUBSTITUTIONS: readonly (readonly [RegExp, string])[] = [
  // Other examples leave deleted values of this name in several scopes.
  [/restore pay\/key/u, 'restore old/key'],
  [/0198f2d4-[\w-]+|0my5sy05jf91|5f1c9b7e02d4a683(?= --yes)|(?<=generation get )\S+/gu, '"$ID"'],
  [/(?<=--(?:clock|to|at|since) )42\b|(?<=--from )12\b/gu, '"$(c pillar get motd --root | jq .clock)"'],
  [/(?<=--number )17/gu, '"$ID"'],
  [/(?<=retry-hooks )17/gu, '1'],
  [/https:\/\/cluster\.example/gu, '"$ISSUER"'],
  [/https:\/\/cmdb\.example/gu, '"$SUBSCRIBER"'],
  [/--from-seq \d+ --to-seq \d+/gu, '--from-seq 1 --to-seq 2'],
  [/https:\/\/pillars\.example:8080|http:\/\/127\.0\.0\.1:8080/gu, '"$URL"'],
  [/mongodb:\/\/db-1:27017\/(\w+)/gu, '"$MONGO/$1$MONGO_OPTIONS"'],
  [/\/var\/lib\/colonnade\/estate\.sqlite/gu, '"$STORE"'],
  [/\/var\/lib\/colonnade/gu, '"$PWD"'],
  [/\/srv\//gu, '"$PWD"/srv/'],
  [/(?<=--log |--event )audit\.log/gu, '"$COLONNADE_AUDIT_LOG"'],
];

const LOGIN =
  'unset COLONNADE_URL COLONNADE_TOKEN_FILE; c login --profile test --url "$URL" --token-file token';
const DELETE_MINION = 'c minion delete salt-east shop-1.example -y';
const CLEAR_SHOP = `${DELETE_MINION}; for p in vhosts db_password tls_key db; do c pillar delete $p --collection shop -y; done`;
const SET_DEFAULTS = 'c template defaults deploy --values values.yaml';
const DELETE_TASKS = `for t in $(c task list | jq -r '.items[].id'); do c task state $t cancelled || :; c task delete $t -y; done`;
const DELETE_REPOSITORIES = `for r in $(c repository list | jq -r '.items[].id'); do c repository delete $r -y; done`;
const PROTECT = 'c protection set prod --collection prod --approver lead --approver deputy';
const buildProtectedWrite = (flag: string) =>
  `c pillar create ntp --collection prod --value one --${flag} --reason Why`;
const NEWEST_PROPOSAL = `ID=$(c proposal list | jq -r '.items[0].id')`;
const AS_LEAD = 'COLONNADE_TOKEN_FILE=lead/token';
const subscribe = (service: string) => `c subscription set ${service} 'pillar.*' --webhook "$SUBSCRIBER"`;
const retryUntil = (line: string) => `until ${line}; do sleep 0.2; done`;

/** Every line whose pattern matches runs before the example. */
export const PREPARATIONS: readonly (readonly [RegExp, string])[] = [
  [/^audit replay/u, 'cp "$WEBHOOK" webhook.yaml'],
  [/^audit import/u, 'cp "$INGEST" webhook.yaml'],
  [/^events .*billing|^subscription (?:delete|get)/u, subscribe('billing')],
  [/^subscription (?:rotate-)?secret/u, subscribe('cmdb')],
  [
    /^events (?:publish|receive)/u,
    'c service delete shop -y; c service create shop --type order.placed --save shop',
  ],
  [/^events receive/u, "c subscription set shop 'shop:*'; c events publish order.placed --key-file shop/key"],
  [/^events discard/u, 'c pillar set motd --root --value two'],
  [/^events discard/u, retryUntil(`ID=$(c events dead --subscriber billing | jq -er '.items[0].number')`)],
  [/minion compliance/u, `c minion set salt-east web-1; ${retryUntil('c minion diff salt-east web-1')}`],
  [/^status --expect/u, retryUntil('c tls status common-tls')],
  [/^collection create shop /u, `${CLEAR_SHOP}; c collection delete shop -y`],
  [/^collection create shop-east/u, 'c collection delete shop-east -y'],
  [/^collection rule delete/u, 'c collection rule set debian --file rule.yaml'],
  [/completion/u, 'mkdir -p ~/.zfunc ~/.config/fish/completions'],
  [/--output-file/u, 'rm estate.yaml tls.key'],
  [/^generation get/u, retryUntil(`ID=$(c generation list | jq -er '.items[0].id')`)],
  [/^(?:history|pillar \w+) 0198/u, 'ID=$(c pillar get motd --root | jq -r .pid)'],
  [/^inventory delete/u, `${DELETE_MINION}; c inventory send salt-east shop-1.example --file inventory.yaml`],
  [/^key min-version pillars/u, 'c key rotate pillars; c key rewrap pillars --wait'],
  [/^key min-version identity/u, 'c key rotate identity'],
  [/login/u, 'unset COLONNADE_URL COLONNADE_TOKEN_FILE'],
  [/^(?:logout|profile)/u, LOGIN],
  [/^master create salt-east/u, `${DELETE_MINION}; c master delete salt-east -y`],
  [/^master create salt-west/u, 'c master delete salt-west -y'],
  [
    /^master token delete/u,
    `c master token create salt-east; ID=$(c master get salt-east | jq -r '.token_ids[0]')`,
  ],
  [/^minion diff|node-ready --master/u, retryUntil('c minion diff salt-east shop-1.example')],
  [/pillar create motd/u, 'c pillar delete motd --root -y'],
  [/pillar create vhosts/u, 'c pillar delete vhosts --collection shop -y'],
  [/pillar create db_password/u, 'c pillar delete db_password --collection shop -y'],
  [
    /postgres --collection shop/u,
    "echo '{port: 5432, user: shop, password: !secret one}' | c pillar create postgres --collection shop --as yaml",
  ],
  [
    /unseal db .*--except/u,
    "echo '{user: shop, password: one}' | c pillar replace db --collection shop --as yaml",
  ],
  [/motd --collection shop/u, 'c pillar create motd --collection shop --value one'],
  [/old_motd/u, 'c pillar rename motd old_motd --root; c pillar delete old_motd --root -y'],
  [/^pillar seal/u, 'c pillar unseal db_password --collection shop -y'],
  [/^pillar rotate/u, 'c pillar create cache --root --generate password'],
  [/^ca rotate/u, `c ca create internal --names '*.svc.example' || :`],
  [/^(?:repository|pull|plan|apply)/u, DELETE_REPOSITORIES],
  [/^(?:repository (?!create)|pull|plan|apply)/u, 'c repository create main --env staging'],
  [/^repository untrust/u, 'c repository trust main --ci estate-plan --may plan'],
  [/^(?:pull|plan|apply)/u, 'rm -rf estate; c pull estate --repository main'],
  [/^(?:plan|apply)/u, "mkdir -p estate/envs; echo 'pillars: {}' > estate/envs/staging.yaml"],
  [/^apply/u, 'git -C estate init -q; git -C estate add -A; git -C estate commit -qm Begin'],
  [/^(?:protection|proposal)/u, 'c collection create prod; c token create lead --role viewer --save lead'],
  [/^(?:protection (?!set)|proposal)/u, PROTECT],
  [/^proposal (?:get|approve|apply|close)/u, `${buildProtectedWrite('propose')} || :; ${NEWEST_PROPOSAL}`],
  [/^proposal acknowledge/u, `${buildProtectedWrite('emergency')}; ${NEWEST_PROPOSAL}`],
  [/^proposal apply/u, `${AS_LEAD} c proposal approve $ID -y`],
  [/^proposal (?:approve|acknowledge)/u, `export ${AS_LEAD}`],
  [
    /^pillar reveal --proposal/u,
    `echo one | c pillar create pin --root --secret --propose --reason Why || :; ${NEWEST_PROPOSAL}`,
  ],
  [/^exposure --user ada/u, 'c token create ada --role viewer'],
  [/^exposure --secret tls_key_/u, 'echo one | c pillar create tls_key_passphrase --collection web --secret'],
  [/^explain --service/u, 'c service set shop --collection web'],
  [/^service set .*web-shop/u, 'c collection create web-shop'],
  [/^render estate/u, 'c pull estate'],
  [
    /^render .*--gpg/u,
    `for m in $(c master list | jq -r '.items[].id' | grep -vx salt-east); do c master delete $m -y; done`,
  ],
  [/^render .*--gpg/u, 'mkdir -m 700 gpg; export GNUPGHOME="$PWD/gpg"'],
  [/^render .*--gpg/u, "trap 'gpgconf --kill gpg-agent' EXIT"],
  [/^render .*--gpg/u, "gpg --batch --passphrase '' --quick-generate-key salt-master future-default"],
  [/^revocation delete/u, 'ID=$(c revocation create --user bob | jq -r .id)'],
  [/^schema (?:get|list|delete)/u, "echo 'type: string' | c schema set timezone --root --schema -"],
  [/^secret /u, 'c master set salt-east --env stage -y; echo one | c secret create pay/key --collection web'],
  [/^secret (?!create)/u, 'echo two | c secret create pay/key --env stage'],
  [/^secret create db/u, 'echo one | c secret create db/password --collection web'],
  [/^secret restore/u, 'echo one | c secret create old/key --collection web'],
  [
    /^secret restore/u,
    'echo two | c secret create old/key --env stage; c secret delete old/key --env stage -y',
  ],
  [/^secret rotate/u, 'c secret create cache/password --collection web --generate password'],
  [/^service create/u, 'c service delete shop -y'],
  [/^service unenrol/u, `c service enrol shop; ID=$(c service get shop | jq -r '.enrolment_ids[0]')`],
  [/^task \w+ 0198/u, 'ID=$(c task create deploy --minion salt-east/shop-1.example | jq -r .id)'],
  [/^task (?:token|state \S+ succeeded)/u, 'c task state $ID running'],
  [/^task delete/u, 'c task state $ID cancelled'],
  [/--(?:remove|default) version/u, SET_DEFAULTS],
  [/^template (?:create|delete)/u, DELETE_TASKS],
  [/^template create/u, 'c template delete deploy -y'],
  [/^(?:technique (?!init)|directive|rule)/u, 'c technique init --repository srv/policies'],
  [
    /^(?:technique (?!init|write)|directive|rule)/u,
    'c technique write system/motd/1.0 motd --repository srv/policies',
  ],
  [/^rule set/u, 'c directive create welcome motd/1.0 --root'],
  [/^token delete/u, 'ID=$(c token create old --role viewer | jq -r .id)'],
];

/** Examples that run until Ctrl-C. */
export const RUNS_UNTIL_INTERRUPTED = /^(?:colonnade )?(?:changes|audit tail)(?!.*--once)/u;

/** Stand-ins for the other programs that the examples call, as sh lines. */
export const STUB_PROGRAMS: Readonly<Record<string, string>> = {
  c: 'exec colonnade "$@" --json',
  pass: 'echo secret',
  code: 'for file; do :; done; echo edited > "$file"',
  salt: `printf '{"%s": {}}' "$1"`,
};
