// `node test/examples/main.ts [PATTERN]`: types the examples of every command's help into a terminal, against real servers.
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { MongoClient } from 'mongodb';
import { COMMANDS } from '../../packages/cli/src/index.ts';
import { commandLine } from '../../packages/cli/src/terminal/command-line.ts';
import { bundledCli, environmentOf, privateFile } from '../../packages/cli/test/support.ts';
import { startOidcIssuer } from '../../services/pillar-api/test/oidc-issuer.ts';
import { startWebhook, writeKubeconfig } from '../support/fake-webhook.ts';
import { startReplicaSet } from '../support/replica-set.ts';
import { stackForTests } from '../support/stack.ts';
import { runInTerminal } from '../support/terminal.ts';
import { FILES, resetEstate } from './estate.ts';
import { ENDLESS, NOT_HERE, PREPARATIONS, STAND_INS } from './preparations.ts';

await using cli = await bundledCli();
await using issuer = await startOidcIssuer('colonnade');
await using webhook = await startWebhook();
await using mongo = await startReplicaSet({ members: 1 });
await using saltBox = new MongoClient(mongo.url);
await saltBox.db('saltbox').collection('pillars').insertOne({
  tgt_type: 'root',
  tgt_id: 'root',
  name: 'a',
  pillarenv: 'base',
  value: 1,
  is_secret: false,
  created_by: 'ann',
});
const roles = await privateFile(cli.dir, 'roles.json', '[{"group":"operators","role":"viewer"}]');
await using world = await stackForTests({
  env: {
    ...{ OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: 'colonnade', OIDC_ROLES_FILE: roles },
    ...{ KMS_KEY_PREPUBLISH_S: '0', DELETION_HOOKS: 'off' },
  },
});
const { stack, api } = world;
const programs = {
  colonnade: `exec '${process.execPath}' '${cli.dir}/colonnade.cjs' "$@"`,
  c: 'exec colonnade "$@" --json',
  pass: 'echo secret',
  code: 'for file; do :; done; echo edited > "$file"',
};
for (const [name, text] of Object.entries(programs))
  await writeFile(path.join(cli.dir, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
const [hosts = '', options = ''] = mongo.url.split('/?');
const env = {
  ...{ ...cli.env, ...environmentOf(world), PATH: `${cli.dir}:${process.env.PATH}`, EDITOR: 'code' },
  ...{ URL: stack.api.url, STORE: stack.storePath, MONGO: hosts, MONGO_OPTIONS: `?${options}` },
  WEBHOOK: await writeKubeconfig(cli.dir, { server: webhook.url }),
};

function answersFor(example: string) {
  if (example.startsWith('login')) return [{ expect: '[Tt]oken.*: ', send: `${stack.secrets.adminToken}\r` }];
  if (/^pillar (?:create|replace)/u.test(example))
    return ['Secret: ', 'again: '].map((expect) => ({ expect, send: 'two\r' }));
  return [{ expect: 'Type "yes"', send: 'yes\r' }];
}

/** @returns what went wrong */
async function run(example: string, cwd: string): Promise<string | undefined> {
  const line = STAND_INS.reduce((text, [made, real]) => text.replace(made, real), commandLine(example));
  if (/:\/\/[^"]|[ =]\/\w/u.test(line)) return 'it names a host or a path that has no stand-in';
  for (const [name, text] of Object.entries({ ...FILES, token: stack.secrets.adminToken })) {
    await mkdir(path.dirname(path.join(cwd, name)), { recursive: true });
    await privateFile(cwd, name, `${text}\n`);
  }
  const first = PREPARATIONS.filter(([pattern]) => pattern.test(example)).map(([, lines]) => lines);
  const isEndless = ENDLESS.test(example);
  const script = [
    'cp "$WEBHOOK" webhook.yaml',
    ...first,
    isEndless ? `timeout --foreground 4 ${line}` : line,
  ].join('\n');
  const { code, output } = await runInTerminal(['bash', '-eo', 'pipefail', '-c', script], {
    ...{ cwd, env: { ...env, HOME: cwd, XDG_CONFIG_HOME: cwd }, steps: answersFor(example) },
  });
  return code === (isEndless ? 124 : 0) ? undefined : `exit code ${code}: ${output.slice(-500)}`;
}

const clock = async () => (await api.stream('GET', '/changes?once=true')).text();
const wanted = new RegExp(process.argv[2] ?? '', 'u');
const examples = COMMANDS.flatMap((one) => one.examples.map(([line]) => line)).filter((line) =>
  wanted.test(line),
);
const counts = { passed: 0, failed: 0, skipped: 0 };
let fresh = '';
for (const [index, example] of examples.entries()) {
  if (fresh !== (await clock())) fresh = await resetEstate(api).then(clock);
  const why = NOT_HERE.find(([pattern]) => pattern.test(example))?.[1];
  const remark = why ?? (await run(example, path.join(cli.dir, String(index))));
  const result = why !== undefined ? 'skipped' : remark === undefined ? 'passed' : 'failed';
  counts[result] += 1;
  console.log(`${result}  ${example}${remark === undefined ? '' : `\n  ${remark}`}`);
}
console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
process.exitCode = counts.failed === 0 ? 0 : 1;
