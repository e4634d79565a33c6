import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { TourInstallation } from '../installation.ts';
import type { TourStep } from '../run-steps.ts';
import { extractMatch } from '../shell.ts';

const LOG = 'data/audit/audit.log';
const WEBHOOK = 'webhook.log';
/** This annotation is on the last record of a reveal, which comes after those of crypto-kms. */
const LAST_RECORD = 'colonnade/revealed-clock';

export const auditStep: TourStep<TourInstallation> = {
  title: 'The audit trail (audit-sink)',
  async run({ narrator, shell, dir }) {
    narrator.say('Every change and every read of a secret is recorded.');
    await shell.run('colonnade pillar reveal tls_key_passphrase --collection web', 'sample-web-passphrase');
    for (const file of [LOG, WEBHOOK]) {
      const hasArrived = async () => (await readFile(path.join(dir, file), 'utf8')).includes(LAST_RECORD);
      await shell.waitUntil(`the record in ${file}`, hasArrived);
    }
    const output = await shell.run(
      'colonnade audit find --verb reveal',
      'revealed tls_key_passphrase',
      'service:shop',
    );
    const id = extractMatch(output, /^(?!.*service:shop).* ([0-9a-f-]{36}) /mu);

    narrator.say('The webhook received this record, in the format that Kubernetes uses.');
    await shell.run(`grep ${id} ${WEBHOOK} | tail -n 1 | tee record.json`, LAST_RECORD);

    narrator.say(
      'The log file has exactly the same line once, and its hash chain shows that no one has edited it.',
    );
    await shell.run(`grep --count --fixed-strings --line-regexp --file record.json ${LOG}`, /^1$/mu);
    await shell.run('colonnade audit verify', /^first fault +none$/mu);
  },
};
