// Backs up the data of `colonnade start`, and proves the backup with a drill. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { createOperator, type Operator } from './operator.ts';
import { startTrial, TRIAL_DATA } from './trial.ts';

const CREATE = `colonnade backup create backup --data ${TRIAL_DATA}`;
const LIST_DATA = `find ${TRIAL_DATA} -type f -exec cksum {} + | sort`;
let operator: Operator;

before(async () => {
  operator = await createOperator();
});
after(() => operator[Symbol.asyncDispose]());

test('a running trial is refused, and an import of foreign secrets points to a backup', async () => {
  await using trial = await startTrial(operator, getCliPath());
  await operator.assertRefused(CREATE, /in use by process \d+; stop "colonnade start" with Ctrl-C/u);
  await assert.rejects(
    trial.shell(
      "sed 's/^name: password$/name: moved/' estate.yaml >moved.yaml; colonnade import moved.yaml -y",
    ),
    { stderr: /cannot be decrypted.*another installation.*restore a backup/su },
  );
});

test('the wrong folder or key is refused, and leaves nothing that blocks the next try', async () => {
  await operator.assertRefused('colonnade backup create backup --data laptop', /not a data folder/u);
  await operator.assertRefused(
    `cp -a ${TRIAL_DATA} other; openssl rand -base64 32 >other/secrets/kms-root-key
colonnade backup create backup --data other`,
    /other\/kms with secrets\/kms-root-key: .*root key/u,
  );
  assert.equal(await operator.run('ls -A . other | grep backup || true'), '');
});

test('the backup changes nothing, has no plain key, and passes a drill after the printed step', async () => {
  const before = await operator.run(LIST_DATA);
  const output = await operator.run(`${CREATE} 2>&1`);
  assert.equal(await operator.run(LIST_DATA), before);
  await operator.run(`! grep -rFf ${TRIAL_DATA}/secrets/kms-root-key backup; ls backup/INBOX*.snapshot`);
  await operator.writeConfig({ hosts: ['a.example'] });
  await operator.assertRefused('colonnade backup drill backup', /trial's root key: mkdir/u);
  const drill = JSON.parse(
    await operator.run(`${/mkdir .*/u.exec(output)}; colonnade backup drill backup --json`),
  );
  assert.ok(drill.decrypted >= 2 && drill.audit_lines > 0, JSON.stringify(drill));
});
