// A running master serves the branches `master` and `stage` through git_pillar's `__env__`. Its minion is in `stage`,
// and a salt-ssh host that has never asked for its pillar is in `uat`, a copy of that branch.
import assert from 'node:assert/strict';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startAsUser } from '../../newcomer/start-as-user.ts';
import { findSaltSkipReason } from '../full-stack.ts';
import { startDaemons } from './daemons.ts';
import { GENEROUS_BUDGET } from './estate.ts';
import { createMasterRoot, type MasterRoot } from './master-root.ts';

const CONFIG = `gpg_keydir: ROOT/var/gpg
ext_pillar:
  - git:
    - __env__ file://ROOT/var/repo
`;
const CREATE_BRANCHES = `export GNUPGHOME=$PWD/../gpg; mkdir -m 700 $GNUPGHOME
gpg --batch --passphrase '' --quick-generate-key master future-default
write() {
  printf '#!yaml|gpg\\n%s:\\n  key: |\\n' $1 >$1.sls
  printf $2 | gpg --armor --encrypt -r master | sed 's/^./    &/' >>$1.sls
  echo '  port: 443' >>$1.sls
}
git init -q -b master
echo "{{ saltenv }}: {'*': [pay, mail]}" >top.sls
write pay old-Production; write mail old-Shared; git add .; git commit -qm Start
git checkout -qb stage; write pay old-Staging; git commit -qam 'Use the sandbox'; git branch uat
gpgconf --kill gpg-agent; chown -R nobody $GNUPGHOME`;
const REMOVE_GPG_KEY = 'GNUPGHOME=$PWD/var/gpg gpgconf --kill gpg-agent || true; rm -rf var/gpg';

const skip = await findSaltSkipReason();

describe('moving the secrets of two branches', { skip, timeout: 1_500_000 }, () => {
  const resources = new AsyncDisposableStack();
  let colonnade: Awaited<ReturnType<typeof startAsUser>>;
  let master: MasterRoot;
  let adminDir: string;

  async function changeRepository(script: string): Promise<void> {
    await master.shell(`mkdir -p var/repo; cd var/repo; chown -R root .
git() { command git -c user.name=Ann -c user.email=ann@example.com "$@"; }
${script}
git checkout -q master; chown -R nobody .`);
    const { code, text } = await master.run('salt-run', 'git_pillar.update');
    assert.equal(code, 0, text);
  }

  async function moveSecrets(expectedCode: number, ...args: string[]): Promise<Record<string, string[]>> {
    const command = ['colonnade.move_secrets', master.resolvePath('var/api-token'), ...args, '--out=json'];
    const { code, value, text } = await master.run('salt-run', ...command);
    assert.equal(code, expectedCode, text);
    assert.doesNotMatch(text, /old-[A-Z]/u);
    return Object(value);
  }

  async function askMinion(...args: string[]) {
    const { value } = await master.run('salt', '--static', '--out=json', 'web-1', ...args, 'unmask=True');
    const { pay, mail, _errors: errors } = Object(Object(value)['web-1']);
    return { pay: pay?.key, mail: mail?.key, hasFailed: errors !== undefined };
  }

  /** `pillar.items` compiles a new pillar, whereas `pillar.raw` shows the one that the minion holds. */
  async function waitForKey(pay: string, ...args: string[]): Promise<void> {
    const hasKey = async () => {
      const expected = { pay, mail: 'old-Shared', hasFailed: false };
      assert.deepEqual(await askMinion(...args), expected, await master.read('salt-master.out'));
      return true;
    };
    await waitFor(`the key ${pay}`, hasKey, { limitMs: 240_000, everyMs: 3000 });
  }

  before(async () => {
    adminDir = resources.use(await tempDir('admin')).path;
    colonnade = resources.use(await startAsUser(getCliPath(), adminDir, ['--empty']));
    await colonnade.shell(`colonnade master create north --installer join-north
colonnade token create migration --role admin --save migration`);
    master = resources.use(await createMasterRoot());
    await master.shell('install -m 600 -o nobody "$1/migration/token" var/api-token', adminDir);
    await master.write('etc/salt/master', master.baseConfig + CONFIG);
    await master.write('etc/salt/master.d/budget.conf', GENEROUS_BUDGET);
    await master.write('minion/minion.d/env.conf', 'pillarenv: stage\n');
    resources.defer(async () => void (await master.shell(REMOVE_GPG_KEY)));
    await changeRepository(CREATE_BRANCHES);
    await master.install(path.join(adminDir, 'join-north'), '--no-restart');
    resources.use(await startDaemons(master));
    await waitForKey('old-Staging', 'pillar.items');
  });
  after(() => resources.disposeAsync());

  test('gpg blocks move without a review, unless listing an environment would deliver a pillar', async () => {
    await master.write('var/hosts', '{"ssh-1": {"os": "Debian"}}');
    const args = [
      `patch=${master.resolvePath('var/patch')}`,
      `hosts=${master.resolvePath('var/hosts')}`,
      'pillarenv=uat',
      'apply=True',
    ];
    await colonnade.shell(
      'colonnade master create south --env stage; colonnade pillar create motd --env stage --value Hello',
    );
    assert.match(String((await moveSecrets(1, ...args)).problems), /environment stage.* would gain motd/u);
    await colonnade.shell(`colonnade pillar delete motd --env stage --yes; colonnade collection create south-pay
printf old-South | colonnade secret create pay/key --collection south-pay`);

    const report = await moveSecrets(0, ...args);
    assert.deepEqual(report.secrets, [
      'mail/key: mail.sls:3, uat/mail.sls:3, stage/mail.sls:3',
      'pay/key: pay.sls:3, uat/pay.sls:3, stage/pay.sls:3',
    ]);
    assert.deepEqual(report.environments, [
      'pay/key: stage has its own value',
      'pay/key: uat follows the value of stage',
      'the master north gains these environments: stage, uat',
    ]);
    assert.match(String(report.patch?.[2]), /for stage, run: git apply \S+patch\.3$/u);
    assert.match(String(report.warnings), /only the branches of base, uat, stage were read/u);
  });

  test("another master's secret with the same name is left alone", async () => {
    assert.match(
      await colonnade.shell('colonnade secret reveal pay/key --collection south-pay'),
      /old-South/u,
    );
  });

  test('the patched branches are identical, and a merge leaves each environment its value', async () => {
    await changeRepository(`git apply ../patch; git commit -qam 'Look secrets up'
git checkout -q uat; git apply ../patch.2; git commit -qam 'Look secrets up'
git checkout -q stage; git apply ../patch.3; git commit -qam 'Look secrets up'; git diff --exit-code master stage
echo '  retries: 3' >>pay.sls; git commit -qam Retry
git checkout -q master; git merge --no-edit stage; git branch feature stage`);
    await master.shell(REMOVE_GPG_KEY);
    await waitForKey('old-Staging', 'pillar.items');
    await waitForKey('old-Production', 'pillar.items', 'pillarenv=base');
  });

  test('a rotation in one environment leaves the other alone', async () => {
    await master.run('salt', 'web-1', 'saltutil.refresh_pillar', 'wait=True');
    await colonnade.shell(
      'printf new-Staging | colonnade secret replace pay/key --env stage --collection north.secrets',
    );
    await waitForKey('new-Staging', 'pillar.raw');
    await waitForKey('old-Production', 'pillar.items', 'pillarenv=base');
    await colonnade.shell(
      'printf new-Production | colonnade secret replace pay/key --collection north.secrets',
    );
    await waitForKey('new-Production', 'pillar.items', 'pillarenv=base');
    await waitForKey('new-Staging', 'pillar.items');
    await waitForKey('new-Staging', 'pillar.items', 'pillarenv=uat');
  });

  test("a new branch gets no environment's value, but does get a name that has only one", async () => {
    const withPay = await askMinion('pillar.items', 'pillarenv=feature');
    assert.deepEqual([withPay.pay, withPay.hasFailed], [undefined, true]);
    await changeRepository(
      `git checkout -q feature; echo 'pay: {key: none}' >pay.sls; git commit -qam 'Pay nobody'`,
    );
    await waitForKey('none', 'pillar.items', 'pillarenv=feature');
  });

  soakTest('a second master moves its own secret with a name that the first has narrowed', async () => {
    await colonnade.shell(`colonnade collection create north-db; colonnade minion add north web-1 --collection north-db
printf old-North | colonnade secret create db/password --collection north-db
colonnade master create east --installer join-east`);
    await using east = await createMasterRoot();
    await east.shell('install -m 600 -o nobody "$1/migration/token" var/api-token', adminDir);
    await east.write('etc/salt/master.d/budget.conf', GENEROUS_BUDGET);
    await east.write('srv/pillar/top.sls', "base: {'*': [db]}");
    await east.write('srv/pillar/db.sls', 'db:\n  password: old-East-1234\n');
    await east.write('var/hosts', '{"db-1": {"os": "Debian"}}');
    await east.shell('chown -R nobody: srv');
    await east.install(path.join(adminDir, 'join-east'), '--no-restart');
    const command = [
      'colonnade.move_secrets',
      east.resolvePath('var/api-token'),
      `hosts=${east.resolvePath('var/hosts')}`,
      `review=${east.resolvePath('var/review')}`,
    ];
    await east.run('salt-run', ...command);
    await east.shell("sed -i 's/^?/move/' var/review");
    const { code, text } = await east.run('salt-run', ...command, 'apply=True');
    assert.equal(code, 0, text);
    assert.match(await east.read('srv/pillar/db.sls'), /colonnade\.secret'\]\('db\/password'\)/u);
    assert.equal(Object(await east.compilePillar('db-1', {})).db.password, 'old-East-1234');
    assert.match(
      await colonnade.shell('colonnade secret reveal db/password --collection north-db'),
      /old-North/u,
    );
  });
});
