import assert from 'node:assert/strict';
import type { PillarAccess } from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  type Estate,
  getAddress,
  isLookupName,
  isService,
  listSecrets,
  type Pillar,
  parseScope,
  toServiceKey,
} from '../estate.ts';
import { listContainedSecrets, viewMinions } from '../merge.ts';
import { splitKey } from '../operations/minions.ts';
import { recordObtained } from '../run.ts';
import { listReaders } from '../users.ts';
import { type Invariant, PATIENCE_MS } from './invariant.ts';

/** `pillar access` waits for the mergers' vitals, so it is asked rarely, and about every secret at once. */
export const accessIsComplete: Invariant =
  (run) =>
  async ({ after, isDue, count }) => {
    if (!isDue(20)) return;
    const check = async (pillar: Pillar) => {
      const address = getAddress(pillar);
      const params = { pid: String(run.stored.get(address)?.pid) };
      const { status, body } = await run.world.send('admin', { route: 'GET /pillars/:pid/access', params });
      assert.equal(status, 200, body.detail);
      const { readers, minions, services, editors }: PillarAccess = body;
      const listed = [
        ...readers.entries,
        ...minions.entries,
        ...services.entries,
        ...editors.entries.filter(({ kind }) => kind === 'pillar_tree'),
      ];
      const expected = [
        ...listReaders(after, pillar).map((user) => `token ${user}`),
        ...listRecipients(after, pillar),
      ];
      const missing = new Set(expected).difference(
        new Set(listed.map(({ kind, name }) => `${kind} ${name}`)),
      );
      assert.deepEqual([...missing], [], `pillar access of ${address} omits ${[...missing]}`);
      for (const { name } of services.entries)
        assert.ok(
          viewMinions(after)[toServiceKey(name)]?.auto.scopes.includes(pillar.scope),
          `pillar access of ${address} names the service ${name}, which lacks its scope`,
        );
      count('access lists');
    };
    await Promise.all(
      Object.values(after.pillars)
        .filter((pillar) => listSecrets(pillar).length > 0)
        .map(check),
    );
  };

/** A minion can ask for each of its scopes separately, so it can obtain an overridden secret too. */
function listRecipients(estate: Estate, pillar: Pillar): string[] {
  const secrets = listSecrets(pillar).map(({ text }) => text);
  return Object.entries(viewMinions(estate)).flatMap(([key, { extras, envs, mergeFor }]) =>
    [...envs.map(mergeFor), ...Object.values(extras)]
      .filter(({ scopes }) => scopes.includes(pillar.scope))
      .flatMap(({ values }) => {
        const names = Object.entries(values)
          .filter(([, value]) => listContainedSecrets(value).some((text) => secrets.includes(text)))
          .map(([name]) => name);
        return [
          ...(names.length > 0 || !pillar.hidden
            ? [isService(key) ? `service ${splitKey(key).id}` : `minion ${key}`]
            : []),
          ...(names.some(isLookupName) ? [`pillar_tree ${splitKey(key).master}`] : []),
        ];
      }),
  );
}

function toSubjectQuery(key: string): Record<string, string> {
  const { master, id } = splitKey(key);
  return isService(key) ? { service: id } : { master, minion_id: id };
}

/** Whoever was given a secret, or wrote it, must have it in `exposure` for as long as a pillar holds it. */
export const exposureIsComplete: Invariant = (run) => {
  const written = new Set<string>();
  return async ({ cause, after, sample, isDue, count }) => {
    const secrets = Object.values(after.pillars).flatMap((pillar) =>
      listSecrets(pillar).map((secret) => ({ ...secret, pillar })),
    );
    for (const { tag, text } of secrets) {
      if (tag === '!secret' && !written.has(text)) recordObtained(run, `user ${cause.user}`, [text]);
      written.add(text);
    }
    if (!isDue(15)) return;
    const holders = [...run.obtained].filter(
      ([holder]) => holder.startsWith('user') || parseScope(holder).id in after.minions,
    );
    for (const [holder, obtained] of sample(holders, 1)) {
      const { kind, id } = parseScope(holder);
      const query: Record<string, string> = kind === 'user' ? { user: id } : toSubjectQuery(id);
      const expected = secrets
        .filter(({ text }) => obtained.has(text))
        .map(({ pillar }) => getAddress(pillar));
      const compare = async () => {
        const listed = new Set<string>();
        for (let page = {}; ;) {
          const { status, body } = await run.world.send('admin', {
            route: 'GET /exposure',
            query: { ...query, ...page },
          });
          assert.equal(status, 200, body.detail);
          for (const { pid, name, why } of body.items) {
            listed.add(pid);
            const wasAnswered = run.answered.has(pid);
            assert.ok(wasAnswered || !why.includes('looked-up'), `${holder} never looked up ${name}`);
          }
          const missing = expected.filter((address) => !listed.has(String(run.stored.get(address)?.pid)));
          if (missing.length === 0) return true;
          assert.ok(body.next_cursor !== null, `the exposure of ${holder} omits ${missing.join(', ')}`);
          page = { cursor: body.next_cursor };
        }
      };
      // The audit log is written shortly after a reveal.
      await waitFor('the audit log', compare, { limitMs: PATIENCE_MS, everyMs: 500 });
      count('exposures');
    }
  };
};
