// One data folder passes from the last release to this checkout and back. Each test continues from the one before.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type OidcIssuer, startOidcIssuer } from '../../services/pillar-api/test/oidc-issuer.ts';
import { peopleOf, signInAs } from '../deploy/people.ts';
import { startAsUser } from '../newcomer/start-as-user.ts';
import { cliProgram } from '../support/bundles.ts';
import { skipWithout } from '../support/servers.ts';
import { tempDir } from '../support/temp.ts';
import { installRelease, RELEASES } from './release.ts';

const released = path.join(await installRelease(RELEASES['0.3']), 'lib/colonnade.cjs');

/** Shell functions: `old` is the released CLI, `as_lead` runs a command with an API token, and `as_ann` with the approver's sign-in. */
const PRELUDE = `old() { '${process.execPath}' '${released}' "$@"; }
as_lead() { (export COLONNADE_TOKEN_FILE=lead/token; "$@"); }
as_ann() { (unset COLONNADE_TOKEN_FILE; export COLONNADE_TOKEN="$(jq -r '.profiles[].token' ann/colonnade/*.json)"; "$@"); }
commit() { git add estate; git -c user.name=test -c user.email=test@example.com commit --quiet --message "$1"; }`;

const FILL = `old master create east >/dev/null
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
old token create token/lead --role viewer --save lead
old review enable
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

/** Reads the secrets, the CA, the schema and the protection that `FILL` stored, and one secret with a stored sign-in. */
const readAll = (cli: string) => `for field in password admin tls; do
  ${cli} pillar reveal app --collection web --field $field
done
as_ann ${cli} pillar reveal app --collection web --field password
as_lead ${cli} ca list --json | jq -c '.items[] | [.name, .bundle]'
${cli} schema list --json | jq -c '.items[].schema'
${cli} protection list --json | jq -c '.items[] | [.name, .approvers]'`;

describe(`a data folder of ${RELEASES['0.3']}`, {
  skip: await skipWithout('nats', 'redis'),
  timeout: 900_000,
}, () => {
  let dir: Awaited<ReturnType<typeof tempDir>>;
  let issuer: OidcIssuer;
  let stored: string;
  const at = (name: string) => path.join(dir.path, name);

  async function start(program: string) {
    const started = await startAsUser(program, dir.path, ['--empty'], { SIGN_IN_FILE: at('sign-in.json') });
    return { ...started, shell: (lines: string) => started.shell(`${PRELUDE}\n${lines}`) };
  }

  before(async () => {
    dir = await tempDir('stored');
    issuer = await startOidcIssuer('colonnade');
    await writeFile(
      at('sign-in.json'),
      JSON.stringify({ url: 'http://127.0.0.1', people: peopleOf(issuer) }),
    );
    await using earlier = await start(released);
    const run = (line: string) => earlier.shell(`export XDG_CONFIG_HOME="$PWD/ann"; ${line}`);
    await signInAs({ at, run }, issuer, 'admin');
    await earlier.shell(FILL);
    stored = await earlier.shell(readAll('old'));
    assert.match(stored, /correct horse.*BEGIN CERTIFICATE.*correct horse.*integer.*ann/su);
  });
  after(() => issuer?.stop());
  after(() => dir?.[Symbol.asyncDispose]());

  test('opens intact in this version, and the released CLI still works with it', async () => {
    await using current = await start(cliProgram());
    assert.equal(await current.shell(readAll('colonnade')), stored);
    await current.shell('colonnade plan estate --check; old health --json');

    await current.shell('old proposal apply "$(cat proposal)"');
    assert.match(await current.shell('old pillar get db --collection prod'), /5433/u);
    await current.shell('colonnade proposal apply "$(cat unseal)"');
    assert.match(await current.shell('old pillar get note --collection prod'), /Open at noon/u);
    const held = await current.shell(
      'old pillar set db --collection prod --field port --value 5434 2>&1 || echo "exit $?"',
    );
    assert.match(held, /--propose.*exit 5/su);
    await current.shell(`old pillar set db --collection prod --field port --value 5434 --propose --reason Again || [ $? = 9 ]
old proposal list --json | jq -r '.items[] | select(.state == "open") | .id' > proposal
old pillar unseal memo --collection prod --yes --propose --reason Public --json | jq -r .id > unseal || [ $? = 9 ]`);

    const planned = await current.shell(`sed -i 's/workers: 16/workers: 32/' estate/collections/web.yaml
commit 'Add workers'; old plan estate; old apply estate`);
    assert.match(planned, /app:connections +16 -> 32/u);
  });

  test('opens in the release again, with what this version wrote', async () => {
    await using earlier = await start(released);
    assert.equal(await earlier.shell(readAll('old')), stored);
    await earlier.shell(
      'old plan estate --check; as_ann old proposal approve "$(cat proposal)" --apply --yes',
    );
    assert.match(await earlier.shell('old pillar get db --collection prod'), /5434/u);
    // The release cannot decrypt at apply, so it must not accept the proposal.
    const unseal = 'as_ann old proposal approve "$(cat unseal)" --apply --yes 2>&1 || echo "exit $?"';
    assert.match(await earlier.shell(unseal), /412 the estate has changed.*propose again/su);
  });
});
