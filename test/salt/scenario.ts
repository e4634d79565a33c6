import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  breakFile,
  readSaltLogs,
  type Salt,
  type SaltOptions,
  type SaltResult,
  startSalt,
} from '@colonnade/test-support/salt';
import { findSecretLeaks } from '@colonnade/test-support/secret-leaks';
import { waitFor } from '@colonnade/test-support/wait-for';

/** The bridge's address, and the credentials that a Salt master uses for it. */
export type BridgeConnection = {
  redisHost: string;
  redisPort: number;
  username: string;
  password: string;
  token: string;
  master: string;
  bridgeKey: string;
};

export type ApiConnection = { url: string; token: string };

/** A component that can be stopped, and the error codes that a minion then sees. */
export type StoppablePart = { stop(): Promise<void>; restart(): Promise<void>; codes: RegExp };

export const MINION = 'web-1';
export const OTHER_MINION = 'db-1';
/** The values of the minion's secret `db_password` and the other minion's secret `db_root`. */
export const SECRET = 'plaintext-für-web "1"';
export const OTHER_SECRET = 'plaintext-of-db-1-alone';

export type SaltScenario = Salt & {
  /** The file that the state renders the secret into. */
  target: string;
};

/** Starts Salt against a bridge. trace.long.test.ts covers the third installation method, `module_dirs`. */
export async function startSaltScenario(
  { version, install }: Pick<SaltOptions, 'version' | 'install'>,
  bridge: BridgeConnection,
  api: ApiConnection,
): Promise<SaltScenario> {
  const salt = await startSalt({
    version,
    install,
    minion: MINION,
    secrets: { password: bridge.password, token: bridge.token, 'api-token': api.token },
    colonnade: (file) => ({
      master: bridge.master,
      host: bridge.redisHost,
      port: bridge.redisPort,
      username: bridge.username,
      password_file: file('password'),
      token_file: file('token'),
      bridge_key: bridge.bridgeKey,
      breaker: { cooldown_ms: 500 },
      api_url: api.url,
      api_token_file: file('api-token'),
    }),
    states: {
      'top.sls': buildTopFile('colonnade.guard', 'app'),
      'app.sls': appState,
      'exact.sls': exactState,
      'look.sls': "'{{ pillar.motd }}': test.nop\n",
    },
    pillars: {
      'top.sls': buildTopFile('app'),
      // The installed modules must not hide Salt's own pillar.get.
      'app.sls': 'from_files: {{ salt.pillar.get("unset", "here") }}\nnginx:\n  user: www\n  workers: 1\n',
    },
  });
  return { ...salt, target: path.join(salt.dir, 'app.conf') };
}

function buildTopFile(...names: readonly string[]): string {
  return `base:\n  '*':\n${names.map((name) => `    - ${name}\n`).join('')}`;
}

/** This state is deliberately careless: it renders even when its pillar is missing. */
const appState = `
app-config:
  file.managed:
    - name: {{ opts['root_dir'] }}/app.conf
    - contents: {{ pillar.get('db_password', 'rendered without the pillar') | json }}
    - show_changes: False
`;

/** Salt's `contents` would change line endings, so this state decodes each value into its file. */
const exactState = `
{% for name in pillar if name.startswith('exact_') %}
{{ opts['root_dir'] }}/{{ name }}:
  file.decode:
    - encoded_data: {{ pillar[name] | base64_encode | json }}
    - encoding_type: base64
{% endfor %}
`;

/** Checks that the running minion writes each pillar `exact_NAME` to a file with exactly the bytes of `texts[NAME]`. */
export async function checkExactTexts(
  scenario: SaltScenario,
  texts: Readonly<Record<string, string>>,
): Promise<void> {
  const { code, text } = await scenario.salt('state.apply', 'exact');
  assert.equal(code, 0, text);
  for (const [name, expected] of Object.entries(texts))
    assert.equal(await readFile(path.join(scenario.dir, `exact_${name}`), 'utf8'), expected);
}

/** Checks that the master merges files and scopes, decrypts the secret and sets the marker. */
export async function checkShowPillar({ saltRun }: SaltScenario): Promise<void> {
  const { value, text } = await saltRun('pillar.show_pillar', MINION);
  const { colonnade, ...pillar } = requireObject(value, text);
  assert.deepEqual(pillar, {
    db_password: SECRET,
    from_files: 'here',
    motd: 'of the collection',
    nginx: { user: 'www', workers: 4, ratio: 1.0 },
  });
  assert.match(text, /"ratio": 1\.0/, 'a float stays a float');
  const { bridge, clock } = requireObject(colonnade, text);
  assert.equal(bridge, 'ok');
  assert.ok(Number.isInteger(clock));
}

/**
 * Checks that the master gets the same pillar without `bridge_key`, and that the mergers count a plain request only in
 * that case.
 */
export async function checkPlainMatchesSealed(
  scenario: SaltScenario,
  countPlain: () => Promise<number>,
): Promise<void> {
  const show = async () => {
    const { value, text } = await scenario.saltRun('pillar.show_pillar', MINION);
    const { colonnade, ...pillar } = requireObject(value, text);
    assert.equal(requireObject(colonnade, text).bridge, 'ok');
    return pillar;
  };
  const sealed = await show();
  assert.equal(await countPlain(), 0);
  // `salt-run` rereads this file every time it starts, but the running master does not.
  const file = path.join(scenario.dir, 'etc', 'master');
  const original = await readFile(file, 'utf8');
  const config = JSON.parse(original);
  delete config.ext_pillar[0].colonnade.bridge_key;
  await writeFile(file, JSON.stringify(config));
  assert.deepEqual(await show().finally(() => writeFile(file, original)), sealed);
  assert.ok((await countPlain()) > 0);
}

/** Checks that viewing the pillar of a mistyped ID returns only the shared pillars and does not register a minion. */
export async function checkViewDoesNotRegister(
  { saltRun }: SaltScenario,
  listMinions: () => Promise<string[]>,
): Promise<void> {
  const { value, text } = await saltRun('pillar.show_pillar', 'wbe-1');
  const { motd, colonnade } = requireObject(value, text);
  assert.equal(motd, 'of the root', text);
  assert.equal(requireObject(colonnade, text).bridge, 'ok');
  assert.deepEqual(await listMinions(), [OTHER_MINION, MINION]);
}

/** Checks that an orchestration gets the shared pillars and does not register a minion. */
export async function checkOrchestration(
  { saltRun }: SaltScenario,
  listMinions: () => Promise<string[]>,
): Promise<void> {
  const { text } = await saltRun('state.orchestrate', 'look');
  assert.match(text, /"name": "of the root"/u);
  assert.deepEqual(await listMinions(), [OTHER_MINION, MINION]);
}

/** Checks that setting Salt's environment removes no pillars, and that `dev` adds its own. */
export async function checkEnvironments({ saltCall, dir, unmask }: SaltScenario): Promise<void> {
  const check = async (argument: string, added?: string) => {
    const { value, text } = await saltCall('pillar.items', argument, ...unmask);
    const { motd, db_password, stage } = requireObject(requireObject(value, text).local, text);
    assert.deepEqual(
      [motd, db_password, stage],
      ['of the collection', SECRET, added],
      `${argument}: ${text}`,
    );
  };
  await check('pillarenv=base');
  await check('pillarenv=dev', 'of dev');
  const file = path.join(dir, 'etc', 'minion.d', 'environment.conf');
  await mkdir(path.dirname(file), { recursive: true });
  await writeFile(file, 'pillarenv_from_saltenv: true\n');
  await check('saltenv=dev', 'of dev').finally(() => rm(file));
}

/** Checks that the mine, and targeting by grain and by pillar, still work with the documented configuration. */
export async function checkMine({ salt, saltCall, saltRun }: SaltScenario): Promise<void> {
  assert.equal((await salt('mine.send', 'greeting', 'mine_function=test.echo', 'hello')).code, 0);
  await waitFor('the mine', async () => {
    const { value } = await saltCall('mine.get', 'kernel:Linux', 'greeting', 'grain');
    return JSON.stringify(value) === JSON.stringify({ local: { [MINION]: 'hello' } });
  });
  const { value, text } = await saltRun('mine.get', 'motd:of the collection', 'greeting', 'pillar');
  assert.equal(JSON.stringify(value), JSON.stringify({ [MINION]: 'hello' }), text);
}

/** Checks that a state run on the minion writes the secret to the file. */
export async function checkApply(scenario: SaltScenario, apply = scenario.salt): Promise<void> {
  await rm(scenario.target, { force: true });
  const result = await apply('state.apply');
  assert.equal(result.code, 0, result.text);
  assert.ok(existsSync(scenario.target), result.text);
  assert.equal((await readFile(scenario.target, 'utf8')).trim(), SECRET);
}

/** Checks that a run is refused and writes nothing while the component is down, and works again once it is back. */
export async function checkOutage(scenario: SaltScenario, part: StoppablePart): Promise<void> {
  await part.stop();
  try {
    await rm(scenario.target, { force: true });
    // This state has no guard, so it is Salt itself that refuses the run because of the module's error.
    const refused = await scenario.saltCall('state.apply', 'app');
    assert.notEqual(refused.code, 0, refused.text);
    assert.match(refused.text, part.codes);
    assert.ok(!existsSync(scenario.target), 'a file was written without the pillar');
    assertOnlyErrorCodes(refused);
  } finally {
    await part.restart();
  }
  await waitFor('the run to work again', () => checkApply(scenario, scenario.saltCall).then(() => true), {
    limitMs: 180_000,
    everyMs: 500,
  });
}

/** Asserts that Salt reports only the error code, without any address or library message. */
function assertOnlyErrorCodes({ text }: SaltResult): void {
  const messages = [...text.matchAll(/Failed to load ext_pillar colonnade: ([^"\n]*)/g)].map(
    ([, message]) => message,
  );
  assert.ok(messages.length > 0, text);
  for (const message of messages) assert.match(String(message), /^COLONNADE_[A-Z_]+$/);
}

/**
 * Salt skips a module that it cannot import and reports success, which is why the guard exists. This check breaks the
 * module between two runs of the same master, as a failed upgrade would.
 */
export async function checkGuard(scenario: SaltScenario): Promise<void> {
  const restore = await breakFile(scenario.moduleFile, 'import a_module_that_is_not_there\n');
  try {
    const unguarded = await scenario.saltCall('state.apply', 'app');
    assert.equal(unguarded.code, 0, 'Salt refuses by itself: then the guard is not needed any more');
    assert.equal((await readFile(scenario.target, 'utf8')).trim(), 'rendered without the pillar');
    await rm(scenario.target);
    const guarded = await scenario.saltCall('state.apply');
    assert.notEqual(guarded.code, 0, guarded.text);
    assert.match(guarded.text, /the pillar did not come from Colonnade/);
    assert.ok(!existsSync(scenario.target), 'the guard came too late');
  } finally {
    await restore();
  }
  const guardTest = await scenario.saltCall('state.apply', 'pillar={"colonnade": {"bridge": "no"}}');
  assert.match(guardTest.text, /the pillar did not come from Colonnade/);
  await checkApply(scenario, scenario.saltCall);
}

/** Checks that a minion that requests another minion's scope gets nothing from it. */
export async function checkForeignScope(scenario: SaltScenario, master: string): Promise<void> {
  const scope = `minion_id:${OTHER_MINION};master:${master}`;
  const { value, text } = await scenario.saltCall('pillar.items', `pillarenv=${scope}`, ...scenario.unmask);
  const { local } = requireObject(value, text);
  assert.deepEqual(findSecretLeaks('the answer', Buffer.from(text), [OTHER_SECRET]), []);
  assert.ok(!('db_root' in requireObject(local, text)), text);
  assert.match(text, /COLONNADE_FORBIDDEN/);
}

/** Checks that the runner names the source of every key without showing any secret. */
export async function checkExplain({ saltRun }: SaltScenario): Promise<void> {
  const { value, text } = await saltRun('colonnade.explain', MINION);
  const { keys, errors } = requireObject(value, text) as {
    keys: Record<string, KeyExplanation>;
    errors?: unknown;
  };
  assert.equal(errors, undefined, text);
  assert.deepEqual(findSecretLeaks('the explanation', Buffer.from(text), [SECRET, OTHER_SECRET]), []);
  const sources = Object.fromEntries(Object.entries(keys).map(([name, { from }]) => [name, from]));
  assert.deepEqual(sources, {
    db_password: ['colonnade'],
    from_files: ['sls'],
    motd: ['colonnade'],
    nginx: ['sls', 'colonnade'],
  });
  assert.equal(keys.db_password?.value, '*******');
  assert.equal(keys.db_password?.winner?.tgt_type, 'minion');
  assert.equal(keys.motd?.value, 'of the collection');
  assert.equal(keys.motd?.winner?.tgt_type, 'collection');
  assert.deepEqual(
    keys.motd?.overrode?.map(({ tgt_type }) => tgt_type),
    ['root'],
  );
  assert.deepEqual(keys.nginx?.merged, { sls: ['nginx:user'], colonnade: ['nginx:workers', 'nginx:ratio'] });
  const singleKey = await saltRun('colonnade.explain', MINION, 'key=motd');
  const explanation = requireObject(singleKey.value, singleKey.text);
  assert.deepEqual(Object.keys(requireObject(explanation.keys, singleKey.text)), ['motd']);
  // Salt uses the outputter named in the result, unless --out overrides it.
  const tree = await saltRun(
    'colonnade.explain',
    MINION,
    'key=motd',
    `--out=${String(explanation.outputter)}`,
  );
  assert.match(tree.text, /└─ motd = "of the collection"\n +├─ from colonnade\n +├─ won {2}collection:web /u);
}

/** Checks that the export renders the files with the running minion's grains. */
export async function checkExportPreview({ saltRun, dir, moduleFile }: SaltScenario): Promise<void> {
  const { value, text } = await saltRun('colonnade.export', path.join(dir, 'secrets', 'api-token'));
  if (moduleFile.includes('extmods')) return assert.match(text, /single files cannot export/);
  const { collections } = requireObject(value, text);
  assert.equal(requireObject(collections, text)['m1.sls.app'], 'minions: 1; pillars: from_files, nginx');
}

/** Checks that when the pillar cannot be compiled, the runner says so and still lists the scopes. */
export async function checkExplainDuringOutage(
  { saltRun }: SaltScenario,
  part: StoppablePart,
): Promise<void> {
  await part.stop();
  try {
    const { code, value, text } = await saltRun('colonnade.explain', MINION);
    const { errors, clock } = requireObject(value, text);
    assert.notEqual(code, 0, 'the runner ended as if all were well');
    assert.match(String(errors), part.codes);
    assert.ok(Number.isInteger(clock), text);
  } finally {
    await part.restart();
  }
}

type KeyExplanation = {
  value: unknown;
  from: string[];
  merged?: Record<string, string[]>;
  winner?: { tgt_type: string };
  overrode?: { tgt_type: string }[];
};

/** Checks that the logs of Salt's daemons contain no secrets. */
export async function checkLogs(scenario: SaltScenario, secrets: readonly string[]): Promise<void> {
  assert.deepEqual(findSecretLeaks("Salt's logs", Buffer.from(await readSaltLogs(scenario)), secrets), []);
}

function requireObject(value: unknown, text: string): Record<string, unknown> {
  assert.ok(typeof value === 'object' && value !== null && !Array.isArray(value), text);
  return value as Record<string, unknown>;
}
