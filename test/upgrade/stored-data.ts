// One data folder passes from a release to this checkout and back. Each test continues from the one before.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type Clock, LINK_CLAIM_PREFIX, openSqliteReader, openSqliteStore } from '@colonnade/estate-store';
import { getCliPath } from '@colonnade/test-support/bundles';
import { type OidcIssuer, startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { skipWithout } from '@colonnade/test-support/servers';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { buildPeopleConfig, signInAs } from '../deploy/oidc-sign-in.ts';
import { startAsUser } from '../newcomer/start-as-user.ts';
import { waitForInstallationId } from './installation-id.ts';
import { requestPillar } from './request-pillar.ts';

/** `as_lead` and `as_master` run a command with an API token, and `as_ann` with the approver's sign-in. */
const PRELUDE = `as_lead() { (export COLONNADE_TOKEN_FILE=lead/token; "$@"); }
as_master() { (export COLONNADE_TOKEN_FILE=master/token; "$@"); }
as_ann() { (unset COLONNADE_TOKEN_FILE; export COLONNADE_TOKEN="$(jq -r '.profiles[].token' ann/colonnade/*.json)"; "$@"); }
commit() { git add estate; git -c user.name=test -c user.email=test@example.com commit --quiet --message "$1"; }`;

const sendInventory = (cli: string, minion: string, site: string, version = '13') =>
  `echo '${JSON.stringify({ hostname: minion, os: { name: 'Debian', version }, properties: { grains: { site } } })}' > inventory.json
as_master ${cli} inventory send east ${minion} --file inventory.json`;

const FILL = `old master create east --save east
old collection create web; old collection create prod
old minion set east web-1.example --collection web
old minion set east db-1.example --collection prod
old ca create internal --names '*.svc.example'
cat > app.yaml <<'END'
workers: 16
connections: !ref app:workers
password: !secret correct horse
admin: !generate {type: password}
tls: !generate {type: certificate, ca: internal, names: [app.svc.example]}
END
old pillar create app --collection web --value-file app.yaml
old pillar create db --collection prod --as yaml --value '{port: 5432}'
for name in note memo; do echo -n 'Open at noon' | old pillar create $name --collection prod --secret; done
old token create token/lead --role viewer --save lead`;

/** Stores the formats that 0.4 introduced. The edge minions join `debian` through its rule. */
const FILL_SINCE_0_4 = `cat > edge.jsonl <<'END'
{"kind": "collection", "id": "edge", "name": "edge"}
{"kind": "collection", "id": "spare", "name": "spare"}
{"kind": "collection", "id": "debian", "name": "debian", "rule": {"all": [${[
  ...['gt', 'ge'].map((op) => `{"field": "os.version", "op": "${op}", "value": "12.9"}`),
  ...['lt', 'le'].map((op) => `{"field": "os.version", "op": "${op}", "value": 14}`),
  '{"not": {"field": "minion_id", "op": "glob", "pattern": "test-*"}}',
].join(', ')}]}}
{"kind": "minion", "master": "east", "id": "edge-1", "collections": []}
{"kind": "minion", "master": "east", "id": "edge-2", "collections": []}
{"kind": "pillar", "tgt_type": "root", "name": "colonnade_merge", "value": {"listen": "deep"}}
{"kind": "pillar", "tgt_type": "root", "name": "listen", "value": {"http": 80, "https": 443}}
END
old import edge.jsonl --yes
old token create token/east --inventories-of east --save master
${sendInventory('old', 'edge-1', 'north')}
${sendInventory('old', 'edge-2', 'south')}
cat > listen.yaml <<'END'
http: !remove
site: !ref colonnade:grains:site
balancer: !text '\${colonnade:grains:site}-lb'
END
old pillar create listen --collection debian --value-file listen.yaml
sed s/app.svc/edge.svc/ app.yaml > edge.yaml
old pillar create app --collection edge --value-file edge.yaml`;

const REVIEW = `old review enable
echo '{type: object, properties: {workers: {type: integer}}}' > schema.yaml
old schema set app --collection web --schema schema.yaml
old repository create main --collection web
git init --quiet .; old pull estate --repository main; commit 'Pull the estate'; old apply estate
old protection set prod --collection prod --approver ann
old pillar unseal note --collection prod --yes --propose --reason Public --json | jq -r .id > unseal || [ $? = 9 ]
as_ann old proposal approve "$(cat unseal)" --yes
old pillar set db --collection prod --field port --value 5433 --propose --reason 'Move the port' || [ $? = 9 ]
old proposal list --json | jq -r '.items[0].id' > proposal
as_ann old proposal approve "$(cat proposal)" --yes`;

/** The approval covers everything that the minion gets: a removed key, grains, a secret and a certificate. */
const REVIEW_SINCE_0_4 = `old protection set edge --collection edge --approver ann
old minion set east edge-2 --collection edge --propose --reason Join --json | jq -r .id > join || [ $? = 9 ]
as_ann old proposal approve "$(cat join)" --yes`;

/** Stores the formats that 0.5 introduced: a rule with `like`, and a default merge strategy. */
const FILL_SINCE_0_5 = `cat > cache.jsonl <<'END'
{"kind": "collection", "id": "cache", "name": "cache", "rule": {"field": "minion_id", "op": "like", "pattern": "CACHE-[0-9]"}}
{"kind": "collection", "id": "vault", "name": "vault"}
{"kind": "minion", "master": "east", "id": "cache-1", "collections": []}
{"kind": "pillar", "tgt_type": "root", "name": "limits", "value": {"files": "many"}}
{"kind": "pillar", "tgt_type": "collection", "collection_id": "cache", "name": "limits", "value": {"memory": "much"}}
END
old import cache.jsonl --yes
old pillar set colonnade_merge --base --value '{"listen": "deep", "*": {"default": "deep"}}'
echo '{db: {pin: !secret open sesame, again: !secret-ref "safe:spare"}, spare: !secret other}' | old pillar create safe --collection vault --as yaml`;

/** An editor may not move secrets, so the proposal stores the move, and the reference that it takes along. */
const REVIEW_SINCE_0_5 = `old token create token/editor --role editor --save editor
old repository create vault --collection vault; old pull vault --repository vault
sed -i 's/ db:/ database:/' vault/collections/vault.yaml
echo 'moved: [{from: "collection vault safe:db", to: "collection vault safe:database"}]' >> vault/estate.yaml
git add vault; commit 'Rename a field'
(export COLONNADE_TOKEN_FILE=editor/token; old apply vault --json) | jq -er .id > move`;

const readState = (cli: string) =>
  `${cli} minion get east cache-1 --json | jq -c '[.state, .last_served_at]'`;

const readListen = (cli: string, minion: string) =>
  `${cli} explain ${minion} --master east | grep ^listen | tr -s ' '`;

/** Reads the secrets, the CA, the schema and the protections, and one secret with a stored sign-in. */
const readAll = (cli: string) => `for field in password admin tls; do
  ${cli} pillar reveal app --collection web --field $field
done
as_ann ${cli} pillar reveal app --collection web --field password
as_lead ${cli} ca list --json | jq -c '.items[] | [.name, .bundle]'
${cli} schema list --json | jq -c '.items[].schema'
${cli} protection list --json | jq -c '.items[] | [.name, .approvers]'`;

const skip = await skipWithout('nats', 'redis');

/** Adds the tests for the data of a release, which must be 0.3 or later. */
export function testStoredData(commit: string): void {
  describe(`a data folder of ${commit}`, { skip, timeout: 900_000 }, () => addTests(commit));
}

function addTests(commit: string): void {
  const isSince04 = commit !== RELEASES['0.3'];
  const isSince05 = isSince04 && commit !== RELEASES['0.4'];
  let state: string;
  let releasedCli: string;
  let beforeLink: Clock;
  let dir: Awaited<ReturnType<typeof tempDir>>;
  let issuer: OidcIssuer;
  let storedData: string;
  let installationId: string;
  const resolvePath = (name: string) => path.join(dir.path, name);
  const storeFile = () => ({ path: resolvePath('.colonnade/data/estate/estate.sqlite') });

  async function start(program: string) {
    const installation = await startAsUser(program, dir.path, ['--empty'], {
      SIGN_IN_FILE: resolvePath('sign-in.json'),
    });
    const old = `old() { '${process.execPath}' '${releasedCli}' "$@"; }`;
    return { ...installation, shell: (lines: string) => installation.shell(`${old}\n${PRELUDE}\n${lines}`) };
  }

  const readInstallationId = ({ shell }: Awaited<ReturnType<typeof start>>) =>
    waitForInstallationId(async () => JSON.parse(await shell('colonnade health --json')));

  /** A minion gets both limits only if the `like` rule matches it and the default strategy merges them. */
  async function assertMerges({ redisPort }: { redisPort: number }, minion: string): Promise<void> {
    const { limits } = Object(await requestPillar(resolvePath('east'), redisPort, minion));
    assert.deepEqual({ ...limits }, { files: 'many', memory: 'much' });
  }

  before(async () => {
    releasedCli = path.join(await installRelease(commit), 'lib/colonnade.cjs');
    dir = await tempDir('stored');
    issuer = await startOidcIssuer('colonnade');
    await writeFile(
      resolvePath('sign-in.json'),
      JSON.stringify({ url: 'http://127.0.0.1', people: buildPeopleConfig(issuer) }),
    );
    await using previous = await start(releasedCli);
    const run = (line: string) => previous.shell(`export XDG_CONFIG_HOME="$PWD/ann"; ${line}`);
    await signInAs({ resolvePath, run }, issuer, 'admin');
    const fill = [FILL, isSince04 && FILL_SINCE_0_4, isSince05 && FILL_SINCE_0_5];
    const review = [REVIEW, isSince04 && REVIEW_SINCE_0_4, isSince05 && REVIEW_SINCE_0_5];
    await previous.shell([...fill, ...review].filter(Boolean).join('\n'));
    if (isSince05) {
      await previous.shell('old generation run --wait');
      await assertMerges(previous, 'cache-1');
      const readIfCurrent = async () =>
        /^\["current","20.*/su.exec(await previous.shell(readState('old')))?.[0];
      state = await waitFor("the minion's state", readIfCurrent, { limitMs: 120_000, everyMs: 1000 });
    }
    storedData = await previous.shell(readAll('old'));
    assert.match(storedData, /correct horse.*BEGIN CERTIFICATE.*correct horse.*integer.*ann/su);
    await using reader = await openSqliteReader(storeFile());
    const emptyQuery = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };
    beforeLink = (await reader.snapshot(emptyQuery)).clock;
    if (isSince04) await previous.shell('old pillar create port --collection spare --ref listen:https');
  });
  after(() => issuer?.stop());
  after(() => dir?.[Symbol.asyncDispose]());

  if (isSince04)
    test("has the release's claims, which refuse only a change that depends on them", async () => {
      await using store = await openSqliteStore(storeFile());
      const write = (name: string) =>
        store.write({
          mutations: [{ kind: 'proposal.delete', id: 'none' }],
          events: [],
          by: 'test',
          atMs: Date.now(),
          basis: { clock: beforeLink, dependsOn: [LINK_CLAIM_PREFIX + name], claims: [] },
        });
      await assert.rejects(write('listen'), { reason: 'raced' });
      await write('db');
    });

  test('opens intact in this version, and the released CLI still works with it', async () => {
    await using current = await start(getCliPath());
    assert.equal(await current.shell(readAll('colonnade')), storedData);
    installationId = await readInstallationId(current);
    await current.shell('colonnade plan estate --check; old health --json');
    if (isSince04) {
      assertListens(await current.shell(readListen('colonnade', 'edge-1')), 'north');
      await current.shell('colonnade proposal apply "$(cat join)"');
      assert.match(
        await current.shell('old explain edge-2 --master east'),
        /^app:password +\*+ +collection edge/mu,
      );
      await assert.rejects(current.shell('as_master colonnade master list'), { code: 4 });
      await current.shell(sendInventory('colonnade', 'edge-1', 'west', '12.9'));
      assert.match(await current.shell(readListen('colonnade', 'edge-1')), /^listen.*\b80\b/mu);
      await current.shell(sendInventory('colonnade', 'edge-1', 'west', '12.10'));
    }
    if (isSince05) {
      assert.equal(await current.shell(readState('colonnade')), state);
      await current.shell('colonnade minion set east cache-2; colonnade proposal apply "$(cat move)"');
      await assertMerges(current, 'cache-2');
    }

    await current.shell('old proposal apply "$(cat proposal)"');
    assert.match(await current.shell('old pillar get db --collection prod'), /5433/u);
    await current.shell('colonnade proposal apply "$(cat unseal)"');
    assert.match(await current.shell('old pillar get note --collection prod'), /Open at noon/u);
    const heldOutput = await current.shell(
      'old pillar set db --collection prod --field port --value 5434 2>&1 || echo "exit $?"',
    );
    assert.match(heldOutput, /--propose.*exit 5/su);
    await current.shell(`old pillar set db --collection prod --field port --value 5434 --propose --reason Again || [ $? = 9 ]
old proposal list --json | jq -r '.items[] | select(.state == "open") | .id' > proposal
old pillar unseal memo --collection prod --yes --propose --reason Public --json | jq -r .id > unseal || [ $? = 9 ]`);

    const planned = await current.shell(`sed -i 's/workers: 16/workers: 32/' estate/collections/web.yaml
commit 'Add workers'; old plan estate; old apply estate`);
    assert.match(planned, /app:connections +16 -> 32/u);
  });

  test('opens in the release again, with what this version wrote', async () => {
    await using previous = await start(releasedCli);
    assert.equal(await previous.shell(readAll('old')), storedData);
    await previous.shell(
      'old plan estate --check; as_ann old proposal approve "$(cat proposal)" --apply --yes',
    );
    assert.match(await previous.shell('old pillar get db --collection prod'), /5434/u);
    if (isSince05) {
      assert.equal(await previous.shell(readState('old')), state);
      await assertMerges(previous, 'cache-2');
      const moved = await previous.shell('old pillar reveal safe --collection vault --field database:pin');
      assert.match(moved, /open sesame/u);
    }
    const unseal = 'as_ann old proposal approve "$(cat unseal)" --apply --yes 2>&1 || echo "exit $?"';
    const output = await previous.shell(unseal);
    if (isSince04) {
      assert.match(await previous.shell('old pillar get memo --collection prod'), /Open at noon/u, output);
      assertListens(await previous.shell(readListen('old', 'edge-1')), 'west');
    } else {
      // Release 0.3 cannot decrypt at apply, so it must not accept the proposal.
      assert.match(output, /412 the estate has changed.*propose again/su);
    }
  });

  soakTest('keeps its ID when it is upgraded again, after the release has rotated the key', async () => {
    {
      await using previous = await start(releasedCli);
      await previous.shell('old key rotate pillars');
    }
    await using current = await start(getCliPath());
    assert.equal(await readInstallationId(current), installationId);
    assert.equal(await current.shell(readAll('colonnade')), storedData);
    await current.shell(
      'colonnade collection create late; echo -n x | colonnade pillar create pin --collection late --secret',
    );
  });
}

function assertListens(explained: string, site: string): void {
  for (const row of ['http (removed)', 'https 443', `site ${site}`, `balancer ${site}-lb`])
    assert.ok(explained.includes(`listen:${row} `), explained);
}
