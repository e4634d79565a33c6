import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '@colonnade/test-support/random';
import type { Value } from '@colonnade/value';
import { fromPlain } from '@colonnade/value';
import {
  ABSENT,
  type RegisterOperation,
  type RunHistory,
  recordViolation,
  type ValueId,
} from '../history.ts';
import {
  buildRegisterValue,
  MEMBERSHIP_KEY,
  parseValueId,
  REGISTERS,
  type Register,
  ROAMER_COLLECTIONS,
  ROAMING_MINION,
} from './estate.ts';
import type { SendRequest, SendResult } from './http.ts';

export type WriterOptions = {
  client: number;
  random: Random;
  send: SendRequest;
  history: RunHistory;
  canary: string;
  /** The pid of each fixed register. */
  fixedPids: ReadonlyMap<string, string>;
  stop: AbortSignal;
  /** The longest pause between two requests. */
  pauseMs?: number | undefined;
};

/** The pillar that a register currently holds. */
type CurrentPillar = { pid: string; etag: string; id: ValueId };
type OkResult = Extract<SendResult, { outcome: 'ok' }>;

const PAUSE_MS = 15;
const RETRIES = 3;

/**
 * Simulates a busy operator who reads, creates, updates, deletes and reveals pillars and moves a minion, in a seeded
 * random order.
 */
export async function runWriter(options: WriterOptions): Promise<void> {
  const { random, stop } = options;
  const actions = createActions(options);
  while (!stop.aborted) {
    if (random.chance(1 / 8)) await actions.move();
    else await actions.touch(random.pick(REGISTERS));
    await delay(1 + random.below(options.pauseMs ?? PAUSE_MS), undefined, { signal: stop }).catch(() => {});
  }
}

function createActions({ client, random, send, history, canary, fixedPids }: WriterOptions) {
  let writeCount = 0;
  const newId = (): ValueId => `w${client}-${++writeCount}`;
  const getCanary = (register: Register) => (register.isSecret ? canary : undefined);

  const recordOperation = (
    key: string,
    result: SendResult,
    change: Pick<RegisterOperation, 'kind' | 'expect' | 'value'>,
    pid?: string,
  ) => {
    // Unlike other refusals, a protection's says nothing about the register's value.
    if (result.outcome === 'refused' && result.isHeld) return;
    const tick = result.outcome === 'ok' ? getTick(result) : undefined;
    history.operations.push({
      client,
      key,
      outcome: result.outcome,
      call: result.call,
      return: result.return,
      auditId: result.auditId,
      ...change,
      ...(pid === undefined ? {} : { pid }),
      ...(tick === undefined ? {} : { tick }),
    });
    if (result.outcome !== 'ok' || change.kind === 'read') return;
    // Only the first stage is guaranteed. A write's final record is retried if it cannot be stored, so a kill can lose
    // it.
    history.auditedRequests.push({
      auditId: result.auditId,
      stages: ['RequestReceived'],
      description: `a write of ${key}`,
    });
  };

  const find = async (register: Register): Promise<CurrentPillar | 'absent' | undefined> => {
    const pid = fixedPids.get(register.key);
    const { tgt_type, ...rest } = register.target;
    const query = fromPlain({ ...(tgt_type === 'minion' ? rest : { tgt_type }), name: register.name });
    const result = await (pid ? send('GET', `/pillars/${pid}`) : send('POST', '/pillars/list', query));
    if (result.outcome !== 'ok') return undefined;
    const pillar = pid ? result.response.value : (result.response.value as { items: Value[] }).items[0];
    const recordRead = (value: ValueId) =>
      recordOperation(register.key, result, { kind: 'read', expect: ABSENT, value });
    if (pillar === undefined) {
      recordRead(ABSENT);
      return 'absent';
    }
    const view = pillar as { pid: string; etag: string; value: Value };
    history.keysByPid.set(view.pid, register.key);
    if (register.isSecret)
      return { pid: view.pid, etag: view.etag, id: history.secretsByPid.get(view.pid) ?? ABSENT };
    const id = parseValueId(view.value, undefined);
    if (id === undefined) {
      recordViolation(history, 'torn value', `a read of ${register.key}`);
      return undefined;
    }
    recordRead(id);
    return { pid: view.pid, etag: view.etag, id };
  };

  const create = async (register: Register): Promise<void> => {
    const id = newId();
    const { target, name, isSecret } = register;
    const body = { ...target, name, value: buildRegisterValue(id, getCanary(register)), is_secret: isSecret };
    const headers: Record<string, string> = random.chance(0.5) ? { 'idempotency-key': randomUUID() } : {};
    let result = await send('POST', '/pillars', body, headers);
    const { call } = result;
    // A retry with the same key returns the first attempt's response, whether or not that response arrived.
    for (let i = 0; i < RETRIES && result.outcome === 'unknown' && headers['idempotency-key']; i++) {
      await delay(50);
      result = await send('POST', '/pillars', body, headers);
    }
    const pid = result.outcome === 'ok' ? (result.response.value as { pid: string }).pid : undefined;
    if (pid !== undefined) {
      history.keysByPid.set(pid, register.key);
      if (isSecret) history.secretsByPid.set(pid, id);
    }
    recordOperation(register.key, { ...result, call }, { kind: 'cas', expect: ABSENT, value: id }, pid);
  };

  const update = async (register: Register, pillar: CurrentPillar): Promise<void> => {
    const id = newId();
    const body = { value: buildRegisterValue(id, undefined) };
    const result = await send('PUT', `/pillars/${pillar.pid}`, body, { 'if-match': pillar.etag });
    recordOperation(register.key, result, { kind: 'cas', expect: pillar.id, value: id }, pillar.pid);
  };

  const remove = async (register: Register, pillar: CurrentPillar): Promise<void> => {
    const result = await send('DELETE', `/pillars/${pillar.pid}`, undefined, { 'if-match': pillar.etag });
    recordOperation(register.key, result, { kind: 'cas', expect: pillar.id, value: ABSENT }, pillar.pid);
  };

  /** Reveals a secret, which is the only way to read its register. */
  const reveal = async (register: Register, pillar: CurrentPillar): Promise<CurrentPillar | undefined> => {
    const result = await send('POST', `/pillars/${pillar.pid}/reveal`);
    if (result.outcome !== 'ok') return undefined;
    history.auditedRequests.push({
      auditId: result.auditId,
      stages: ['RequestReceived', 'ResponseComplete'],
      description: `a reveal of ${register.key}`,
    });
    const id = parseValueId((result.response.value as { value: Value }).value, canary);
    if (id === undefined) {
      recordViolation(history, 'torn value', `a reveal of ${register.key}`);
      return undefined;
    }
    history.secretsByPid.set(pillar.pid, id);
    recordOperation(register.key, result, { kind: 'read', expect: ABSENT, value: id }, pillar.pid);
    return { ...pillar, id };
  };

  return {
    async touch(register: Register): Promise<void> {
      const current = await find(register);
      if (current === undefined) return;
      if (current === 'absent') return create(register);
      if (register.isSecret) {
        const revealed = await reveal(register, current);
        if (revealed !== undefined && random.chance(0.6)) await remove(register, revealed);
      } else if (!register.fixed && random.chance(0.25)) await remove(register, current);
      else if (random.chance(0.8)) await update(register, current);
    },
    /** Moves the roaming minion to another collection. */
    async move(): Promise<void> {
      const [master, minion] = ROAMING_MINION.split('/');
      const route = `/masters/${master}/minions/${minion}`;
      const result = await send('GET', route);
      if (result.outcome !== 'ok') return;
      const current = result.response.value as { collections: string[]; etag: string };
      recordOperation(MEMBERSHIP_KEY, result, {
        kind: 'read',
        expect: ABSENT,
        value: current.collections[0] ?? ABSENT,
      });
      const collection = random.pick(ROAMER_COLLECTIONS);
      const moved = await send('PUT', route, fromPlain({ collections: [collection] }), {
        'if-match': current.etag,
      });
      recordOperation(MEMBERSHIP_KEY, moved, { kind: 'set', expect: ABSENT, value: collection });
    },
  };
}

/** A response includes the clock of the record it returns. A delete returns no record. */
function getTick(result: OkResult): number | undefined {
  const { clock } = (result.response.value ?? {}) as { clock?: bigint };
  return clock === undefined ? undefined : Number(clock);
}
