import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import type { SaltVersion } from '@colonnade/test-support/salt';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startAsUser } from '../../newcomer/start-as-user.ts';
import { findSaltSkipReason } from '../full-stack.ts';
import { startDaemons } from './daemons.ts';
import { GENEROUS_BUDGET } from './estate.ts';
import { createMasterRoot, type MasterRoot } from './master-root.ts';

type Report = { summary: string } & Partial<
  Record<
    'secrets' | 'not_moved' | 'unsafe_to_rotate' | 'to_review' | 'edited' | 'patch' | 'problems',
    string[]
  >
>;

const GUIDE = path.join(import.meta.dirname, '../../../docs/salt/migrate.md');
const ROTATED = `it's "new" #1: {\\\nsecond line`;
const WEB_PILLAR = {
  db: { password: 'old-Db-pa55', alert: '{{ $labels.job }}' },
  site: { host: 'web-1', api: 'Key old-Ap1-t0ken' },
};
const TREE = {
  'top.sls': "base: {'*': [db], 'web*': [site], 'mail*': [mail]}\n",
  'accounts.yaml': 'api_token: old-Ap1-t0ken\r\n',
  'site.sls': `{% import_yaml 'accounts.yaml' as accounts %}
site:
  host: {{ grains.id }}
  api: {{ 'Key ' ~ accounts.get('api_token') }}
`,
};
const WRITE_GPG_FILES = `mkdir -m 700 var/gpg; export GNUPGHOME=$PWD/var/gpg
gpg --batch --passphrase '' --quick-generate-key master future-default
encrypt() { printf "$1" | gpg --armor --encrypt -r master | sed 's/^./    &/'; }
cat >$1/db.sls <<END
#!yaml|gpg
db:
  password: |
$(encrypt old-Db-pa55)
  alert: '{{ \\$labels.job }}'
END
cat >$1/mail.sls <<END
#!yaml|gpg
dkim: |
$(encrypt 'old-Dk1m\\nkey')
END
gpgconf --kill gpg-agent; chown -R nobody var/gpg`;
const REMOVE_GPG_KEY = 'GNUPGHOME=$PWD/var/gpg gpgconf --kill gpg-agent || true; rm -rf var/gpg';

/** Follows the migration guide on a running master. Each test continues from the previous one. */
export async function describeMovingSecrets(
  version: SaltVersion,
  source: 'pillar_roots' | 'git_pillar',
): Promise<void> {
  const skip = await findSaltSkipReason();
  describe(`moving the secrets in ${source} on Salt ${version}`, { skip, timeout: 1_500_000 }, () => {
    const resources = new AsyncDisposableStack();
    const tree = source === 'git_pillar' ? 'var/repo' : 'srv/pillar';
    let colonnade: Awaited<ReturnType<typeof startAsUser>>;
    let master: MasterRoot;
    let adminDir: string;

    async function readGuideCommand(start: string): Promise<string> {
      const lines = (await readFile(GUIDE, 'utf8')).split('\n');
      const command = lines.find((line) => line.startsWith(start));
      assert.ok(command, `the guide lacks ${start}`);
      return command;
    }

    async function moveSecrets(args: string[], expectedCode = 0): Promise<Report> {
      const files = [master.resolvePath('var/api-token'), `review=${master.resolvePath('var/review')}`];
      if (source === 'git_pillar') files.push(`patch=${master.resolvePath('var/patch')}`);
      const command = ['colonnade.move_secrets', ...files, ...args, '--out=json'];
      const { code, value, text } = await master.run('salt-run', ...command);
      assert.equal(code, expectedCode, text);
      assert.doesNotMatch(text, /old-[A-Z]|second line/u);
      return value as Report;
    }

    /** Saves the review as an editor on Windows would. */
    async function answerReview(edit: (text: string) => string = (text) => text): Promise<void> {
      const text = edit(await master.read('var/review')).replaceAll(/^\?/gmu, 'move');
      assert.doesNotMatch(text, /old-[A-Z]/u);
      await master.write('var/review', `\ufeff${text.replaceAll('\n', '\r\n')}`);
    }

    async function publishTree(): Promise<void> {
      if (source !== 'git_pillar') return;
      await master.shell(`cd ${tree}; chown -R root .; git init -q -b master; git add .
git -c user.name=Ann -c user.email=ann@example.com commit -qm Change; chown -R nobody .`);
      const { code, text } = await master.run('salt-run', 'git_pillar.update');
      assert.equal(code, 0, text);
    }

    /** `pillar.items` compiles a new pillar, whereas `pillar.raw` shows the one that the minion holds. */
    async function waitForPillar(read: 'pillar.items' | 'pillar.raw', expected: object): Promise<void> {
      const args = ['--static', '--out=json', 'web-1', read, ...(version === '3008' ? ['unmask=True'] : [])];
      const hasPillar = async () => {
        const { value, text } = await master.run('salt', ...args);
        const { colonnade: _marker, schedule: _schedule, ...pillar } = Object(Object(value)['web-1']);
        assert.deepEqual(pillar, expected, text + (await master.read('salt-master.out')));
        return true;
      };
      await waitFor("web-1's pillar", hasPillar, { limitMs: 240_000, everyMs: 3000 });
    }

    before(async () => {
      adminDir = resources.use(await tempDir('admin')).path;
      colonnade = resources.use(await startAsUser(getCliPath(), adminDir, ['--empty']));
      await colonnade.shell('colonnade master create salt-north --installer join-north');
      await colonnade.shell(await readGuideCommand('colonnade token create'));
      master = resources.use(await createMasterRoot(version));
      await master.shell('install -m 600 -o nobody "$1/migration/token" var/api-token', adminDir);
      const git = source === 'git_pillar' ? 'ext_pillar:\n  - git:\n    - master file://ROOT/var/repo\n' : '';
      await master.write('etc/salt/master', `${master.baseConfig}gpg_keydir: ROOT/var/gpg\n${git}`);
      await master.write('etc/salt/master.d/budget.conf', GENEROUS_BUDGET);
      for (const [name, text] of Object.entries(TREE)) await master.write(`${tree}/${name}`, text);
      resources.defer(async () => void (await master.shell(REMOVE_GPG_KEY)));
      await master.shell(WRITE_GPG_FILES, tree);
      await publishTree();
      await master.install(path.join(adminDir, 'join-north'), '--no-restart');
      resources.use(await startDaemons(master));
      await waitForPillar('pillar.items', WEB_PILLAR);
    });
    after(() => resources.disposeAsync());

    if (isSoakTest)
      test('a preview imports nothing', async () => {
        assert.match((await moveSecrets([])).summary, /^This is a preview.* 1 value needs a review/u);
        assert.doesNotMatch(await colonnade.shell('colonnade export --secrets omit'), /\.secrets/u);
      });

    test('nothing is imported while a guess has no answer', async () => {
      const report = await moveSecrets(['apply=True'], 1);
      assert.deepEqual(report.to_review, ['api_token: accounts.yaml:1']);
      assert.match(String(report.problems), /replace each \? in \S+var\/review with move or keep/u);
      await answerReview((text) => text.replace(/^\? +api_token/mu, '? site/token'));
    });

    if (isSoakTest && source === 'pillar_roots')
      test("nothing is imported if Salt's user can't replace the files", async () => {
        assert.match(String((await moveSecrets(['apply=True'], 1)).problems), /add patch=FILE/u);
        assert.doesNotMatch(await colonnade.shell('colonnade export --secrets omit'), /\.secrets/u);
      });

    test('the runner imports the secrets under the reviewed names', async () => {
      await master.shell(`chown -R nobody ${tree}; chgrp -R nogroup ${tree}; chmod 600 ${tree}/db.sls`);
      const report = await moveSecrets(['apply=True']);
      assert.deepEqual(report.secrets, [
        'db/password: db.sls:3',
        'dkim: mail.sls:2',
        'site/token: accounts.yaml:1',
      ]);
      assert.equal(report.not_moved, undefined);
      assert.equal(report.unsafe_to_rotate, undefined);
      assert.equal((await master.shell(`stat -c '%U %a' ${tree}/db.sls`)).stdout, 'nobody 600\n');
      if (source === 'pillar_roots') return assert.equal(report.edited?.length, 4);
      assert.match(String(report.patch), /your clone/u);
      assert.equal(statSync(master.resolvePath('var/patch')).mode & 0o777, 0o600);
    });

    if (isSoakTest && source === 'git_pillar')
      test('a second run writes the same patch, and leaves a moved secret in its collection', async () => {
        const patch = await master.read('var/patch');
        await colonnade.shell(`colonnade collection create site; colonnade minion add salt-north web-1 --collection site --yes
colonnade pillar move colonnade_secret/site/token --collection salt-north.secrets --to-collection site --force`);
        assert.match((await moveSecrets(['apply=True', 'cached=True'])).summary, /^Imported 0 new/u);
        assert.equal(await master.read('var/patch'), patch);
      });

    test('without the gpg key, the patched tree serves the minion and a new kind of host', async () => {
      if (source === 'git_pillar')
        await master.shell(`cd ${tree}; chown -R root .; git apply ../../var/patch`);
      await publishTree();
      await master.shell(REMOVE_GPG_KEY);
      await waitForPillar('pillar.items', WEB_PILLAR);
      const { colonnade: _, ...pillar } = Object(await master.compilePillar('mail-1', {}));
      assert.deepEqual(pillar, { db: WEB_PILLAR.db, dkim: 'old-Dk1m\nkey' });
    });

    test('a rotated value with quotes and newlines arrives by itself', async () => {
      await writeFile(path.join(adminDir, 'new'), ROTATED);
      await colonnade.shell(`${await readGuideCommand('colonnade secret replace db/')} <new`);
      await waitForPillar('pillar.raw', { ...WEB_PILLAR, db: { ...WEB_PILLAR.db, password: ROTATED } });
    });

    if (isSoakTest)
      test('colonnade.check names a misspelled lookup, and no other', async () => {
        await master.write(
          `${tree}/typo.sls`,
          "db: {{ salt['colonnade.secret']('db/pasword') | yaml_encode }}",
        );
        await publishTree();
        const { text } = await master.run('salt-run', 'colonnade.check');
        assert.deepEqual(text.match(/\S+ looks up '.*?'/gu), ["typo.sls:1 looks up 'db/pasword'"], text);
        await master.shell(`rm ${tree}/typo.sls`);
      });

    if (isSoakTest)
      test('a later run keeps rotations and pillars as they are, and proposes a protected import', async () => {
        const files = {
          'top.sls': "base: {'*': [db, site, verbatim]}\n",
          'legacy.sls': 'db: {password: old-Db-pa55}\npsk: old-P5k-value\n',
          'verbatim.sls':
            '{% set conf %}\npassword: old-C0nf-pass\n{% endset %}\nconf: {{ conf | tojson }}\n',
        };
        for (const [name, text] of Object.entries(files)) await master.write(`${tree}/${name}`, text);
        await publishTree();
        await colonnade.shell(`colonnade collection create web; colonnade minion add salt-north web-1 --collection web --yes
echo other | colonnade pillar create colonnade_secret/psk --collection web --secret --hidden
colonnade token create lead --role viewer --save lead; colonnade review enable
colonnade protection set prod --base --approver lead`);
        await master.shell(`chown -R nobody:nogroup ${tree}`);
        const args = ['apply=True', 'cached=True', 'skip=mail-1', 'secrets=db:password,psk,password'];
        const held = await moveSecrets(args, 1);
        assert.equal(await master.read(`${tree}/legacy.sls`), files['legacy.sls']);
        assert.deepEqual(held.secrets, ['legacy/db/password: legacy.sls:1']);
        assert.deepEqual(listLocations(held.not_moved), ['legacy.sls:2', 'verbatim.sls:2']);
        const approve = /colonnade proposal approve .*/u.exec(String(held.problems));
        assert.ok(approve, String(held.problems));
        await colonnade.shell(`export COLONNADE_TOKEN_FILE=lead/token; ${approve} --yes`);
        assert.match((await moveSecrets(args)).summary, /^Imported 0 new/u);
        const reveal = 'colonnade pillar reveal colonnade_secret/db/password --collection salt-north.secrets';
        assert.match(await colonnade.shell(reveal), /second line/u);
      });

    test('the guide ends by revoking its admin token', async () => {
      const { items } = JSON.parse(await colonnade.shell('colonnade token list --json'));
      const { id } = items.find(({ sub }: { sub: string }) => sub === 'migration');
      await colonnade.shell(`${(await readGuideCommand('colonnade token delete')).replace('ID', id)} --yes`);
      const useToken = 'export COLONNADE_TOKEN_FILE=migration/token; colonnade master list || echo refused';
      await waitFor('the revocation', async () => (await colonnade.shell(useToken)).includes('refused'));
    });
  });
}

function listLocations(lines: string[] = []): string[] {
  return lines.map((line) => line.replace(/: .*/u, ''));
}
