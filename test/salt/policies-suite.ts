import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, stat, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { openShell, type Shell } from '@colonnade/test-support/cli/shell';
import { type Salt, type SaltResult, startSalt } from '@colonnade/test-support/salt';
import { enrollMaster } from '@colonnade/test-support/shared-files';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { runPageExamples } from '@colonnade/test-support/transcript';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, stringifyOrdered } from '@colonnade/value';
import { findSaltSkipReason } from './full-stack.ts';

const LONG_WAIT = { limitMs: 90_000, everyMs: 250 };
const read = (...segments: string[]) => readFile(path.resolve(import.meta.dirname, ...segments), 'utf8');

/** @param options.isThorough also sends large and damaged files, which takes minutes */
export async function describePolicies(version: '3006' | '3008', { isThorough = true } = {}): Promise<void> {
  describe(`policies and shared files on Salt ${version}`, {
    skip: await findSaltSkipReason(),
    timeout: 1_200_000,
  }, () => {
    const resources = new AsyncDisposableStack();
    let world: TestStack;
    let salt: Salt;
    let sh: Shell;
    let home: string;
    /** Returns a page's first code block, with its paths redirected to the test's folder. */
    const readExample = async (page: string) =>
      (/^```\w+\n(.*?)^```$/msu.exec(await read('../../docs', page))?.[1] ?? '').replaceAll(
        /\/etc\/(?:\w+\/)?/gu,
        `${home}/`,
      );
    const putPillar = (collection_id: string, name: string, value: object) =>
      createEstateWriter(world.api).pillar({ tgt_type: 'collection', collection_id }, name, fromPlain(value));
    const expectSuccess = async (running: Promise<SaltResult>) => {
      const { code, text } = await running;
      assert.equal(code, 0, text);
      return text;
    };

    before(async () => {
      world = resources.use(
        await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50' }, maxSharedFilesBytes: 2 ** 26 }),
      );
      const cli = resources.use(await createBundledCli(getStackEnv(world)));
      home = cli.dir;
      sh = await openShell(cli);
      const estate = createEstateWriter(world.api);
      const { redisUser: username, redisPassword: password } = await world.addMaster('m1');
      for (const id of ['web', 'shop']) await estate.collection(id);
      await estate.minion('m1', 'web-1', ['web', 'shop']);
      await sh(await readExample('automation/policies.md'));
      const identity = JSON.stringify({
        token: await enrollMaster(world, 'm1'),
        expires_at: Date.now() / 1000 + 900,
      });
      const { host, port } = world.stack.redis;
      const [send = '', receive = ''] = (await readExample('automation/shared-files.md')).split(/^(?=\/)/mu);
      salt = resources.use(
        await startSalt({
          version,
          install: 'folder',
          minion: 'web-1',
          otherMinion: 'ca-1',
          secrets: { password, identity },
          colonnade: (file) => ({
            master: 'm1',
            host,
            port,
            username,
            password_file: file('password'),
            budget_ms: 10_000,
            identity_file: file('identity'),
            api_url: world.stack.api.url,
          }),
          fileRoots: [path.join(home, 'policies')],
          masterOptions: { peer_run: { '.*': ['colonnade_files.relay'] }, fileserver_list_cache_time: 0 },
          states: {
            'top.sls': "base: {'*': [colonnade.guard, colonnade.policies]}",
            'send.sls': send,
            'receive.sls': receive,
            '_modules/bad_transfers.py': await read('bad_transfers.py'),
          },
        }),
      );
    });
    after(() => resources.disposeAsync());

    test("the manual's example writes its files, and a second collection adds to it", async () => {
      await putPillar('shop', 'directive/hours', {
        technique: 'banner/1.0',
        parameters: { line: 'Öffnet: "9" {{ h }}' },
      });
      await putPillar('shop', 'rule/shop', { directives: ['hours'] });
      await expectSuccess(salt.salt('state.apply'));
      assert.equal(await read(home, 'motd'), 'Welcome\nÖffnet: "9" {{ h }}\n');
      assert.equal(await read(home, 'issue'), 'Managed by Salt\n');
    });

    test('policies run in order, a single-instance technique runs once, and compliance reports the results', async () => {
      await sh(`cd policies; for one in A:merged B:merged C:merged D:one; do
        at=techniques/test/\${one%:*}/1; mkdir -p $at; echo "instances: \${one#*:}" > $at/technique.yaml
        printf '%s\n' '{% for one in policy.directives %}' '{{ one.id }} log:' \
          '  cmd.run: [name: "echo {{ one.directive }} >> ${home}/order"]' '{% endfor %}' > $at/init.sls
      done; git add .; git commit -qm more; colonnade technique reload --yes
      echo 'Not loaded' > techniques/system/banner/1.0/resource/header`);
      const rules = { R2: ['C2', 'B1', 'A2'], R1: ['B2', 'A1'], R0: ['C1'], R3: ['D1', 'D2'] };
      for (const [rule, directives] of Object.entries(rules)) {
        await putPillar('web', `rule/${rule}`, { directives });
        for (const id of directives)
          await putPillar('web', `directive/${id}`, {
            technique: `${id[0]}/1`,
            priority: id === 'D2' ? 0 : 5,
          });
      }
      await putPillar('web', 'rule/R', { directives: ['gone'] });
      const run = await salt.salt('state.apply');
      assert.equal((await read(home, 'order')).replaceAll('\n', ' '), 'C1 C2 A1 A2 B2 B1 D2 ', run.text);
      assert.equal(await read(home, 'issue'), 'Managed by Salt\n');
      assert.match(
        await sh('colonnade explain web-1 --master m1'),
        /discarded R3\/D1 .*R3\/D2 has the higher priority/,
      );

      await putPillar('shop', 'directive/A2', { technique: 'A/1', parameters: { changed: true } });
      await waitFor(
        'the generation',
        async () => {
          const { value = null } = await world.api.call('GET', '/masters/m1/minions/web-1/policies');
          return stringifyOrdered(value).includes('"waiting":[]');
        },
        LONG_WAIT,
      );
      await writeFile(path.join(home, 'run.json'), JSON.stringify(run.value));
      const report = await sh('colonnade minion compliance m1 web-1 --returns run.json', 8);
      assert.match(report, /base\/welcome +failed .*lacks the loaded version of .*resource\/header/);
      assert.match(report, /R\/gone +failed .*names the directive gone/);
      assert.match(report, /R1\/A1 +applied.*\nR2\/A2 +missing +it ran with other parameters/);
      assert.match(report, /R3\/D2 +applied.*\nR3\/D1 +discarded/);
    });

    test('a reloaded resource arrives, even from a master that serves generations', async () => {
      await sh(`colonnade master set m1 --serve generation
      cd policies; git commit -qam header; colonnade technique reload --yes`);
      await waitFor(
        'the generation',
        async () => /nothing pending/.test(await sh('colonnade explain web-1 --master m1')),
        LONG_WAIT,
      );
      const { text } = await salt.salt('state.apply');
      assert.equal(await read(home, 'issue'), 'Not loaded\n', text);
    });

    test("the manual's example shares a file between two minions", async () => {
      const content = randomBytes(1000);
      await writeFile(path.join(home, 'web-1.pem'), content);
      await expectSuccess(salt.saltTo('*', 'saltutil.sync_all'));
      await runPageExamples('automation/shared-files.md', {
        cwd: home,
        env: {},
        async adapt(command) {
          const [, minion = '', ...args] = command.split(' ');
          const { code, text } = await salt.saltTo(
            minion,
            ...args,
            '--out=highstate',
            '--no-color',
            '-t',
            '290',
          );
          const folder = minion === 'ca-1' ? '/etc/pki' : '/etc/nginx';
          return { code, output: text.replaceAll(home, folder) };
        },
      });
      assert.ok(content.equals(await readFile(path.join(home, 'site.pem'))));
      assert.equal((await stat(path.join(home, 'site.pem'))).mode & 0o777, 0o600);
    });

    if (!isThorough) return;

    test('a large file arrives once, and neither Salt nor Colonnade keeps a readable copy', async () => {
      // The word's length is a multiple of three, so that its base64 encoding repeats too.
      const word = randomBytes(12).toString('hex');
      // Salt 3008 takes many minutes at the maximum size, so give it a file just large enough to need a second call.
      const content = Buffer.alloc(
        version === '3008' ? 36 * LIMITS.sharedFilePieceBytes : LIMITS.sharedFileBytes,
        word,
      );
      await writeFile(path.join(home, 'web-1.pem'), content);
      for (const changes of [/"file": "shared/, /"changes": {}/]) {
        assert.match(await expectSuccess(salt.saltTo('ca-1', 'state.apply', 'send', '-t', '290')), changes);
        assert.match(await expectSuccess(salt.salt('state.apply', 'receive', '-t', '290')), changes);
      }
      assert.ok(content.equals(await readFile(path.join(home, 'site.pem'))));
      await sh(`grep -rq colonnade-files/1 '${salt.dir}/master/cache/jobs'`);
      const forms = [word, btoa(word), btoa(btoa(word.repeat(3)))].map((form) => `-e '${form}'`).join(' ');
      assert.equal(await sh(`grep -rlsF -D skip ${forms} '${salt.dir}' '${world.stack.dir}' || true`), '');
      assert.ok((await stat(path.join(salt.dir, 'master.out'))).size < LIMITS.sharedFilePieceBytes);
      await truncate(path.join(home, 'web-1.pem'), LIMITS.sharedFileBytes + 1);
      assert.match((await salt.saltTo('ca-1', 'state.apply', 'send')).text, /at most 50 MiB/);
    });

    test('forged, replayed, expired, truncated and misdirected files are refused', async () => {
      const text = await expectSuccess(salt.saltTo('ca-1', 'bad_transfers.run', 'web-1', home, '-t', '290'));
      for (const refusal of [
        /"forged": ".*signature is not from/,
        /"edited": ".*signature is not from/,
        /"unknown": ".*key has not been accepted/,
        /"replayed": ".*was replayed/,
        /"expired": ".*signature has expired/,
        /"truncated": ".*0 of 1 piece arrived/,
        /"misdirected": ".*no such file with this minion/,
        /"damaged": ".*altered in transit/,
      ]) {
        assert.match(text, refusal);
      }
      await assert.rejects(stat(path.join(home, 'damaged')));
    });
  });
}
