import { generateKeyPairSync, type KeyObject, randomUUID } from 'node:crypto';
import path from 'node:path';
import {
  encode,
  TASK_BUCKET_HEARTBEAT_SUBJECT,
  taskStateSubject,
  WORKLOAD_AUDIENCE,
  WORKLOAD_TOKEN_TYP,
  zTaskBucketHeartbeat,
  zTaskLivenessEntry,
} from '@colonnade/contracts';
import { type EstateStore, openSqliteStore } from '@colonnade/estate-store';
import { createLiveTaskCache, createWorkloadVerifier } from '@colonnade/identity';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jwtVerify, SignJWT } from 'jose';
import { startJob } from '../../../packages/service-kit/src/jobs/index.ts';
import { type BenchFigure, withRatioGoal } from '../figure.ts';
import { interleaveCalls } from '../measure.ts';

const ISSUER = 'https://colonnade.example';
const TASK = '0198f2d4-1c57';
const TASKS = 10_000;

/** More tokens than a verifier caches, so that every one is a cache miss. */
const TOKENS = 4000;

/** The time to verify a token and its state, for new tokens and for a repeated one. */
export const identityFigure: BenchFigure = {
  name: 'identity',
  about:
    'task identities verified per second (signature and state), compared with bare jose in the same process',
  async measure({ repeats, trialMs }) {
    await using resources = new AsyncDisposableStack();
    const { path: dir } = resources.use(await tempDir('bench-identity'));
    const store = resources.use(await openSqliteStore({ path: path.join(dir, 'estate.sqlite') }));
    await createTask(store);
    const { publicKey, privateKey } = generateKeyPairSync('ed25519');
    const keys = { getIssuer: async () => ISSUER, find: async () => ({ alg: 'EdDSA', publicKey }) as const };
    const verify = createWorkloadVerifier({ keys, audience: WORKLOAD_AUDIENCE });
    const view = resources.use(await openTaskView());
    const tokens = await Promise.all(Array.from({ length: TOKENS }, () => sign(privateKey)));
    let index = 0;
    const nextToken = () => {
      index = (index + 1) % TOKENS;
      return tokens[index] ?? '';
    };
    const [repeatedToken = ''] = tokens;
    const rules = {
      algorithms: ['EdDSA'],
      issuer: ISSUER,
      audience: WORKLOAD_AUDIENCE,
      typ: WORKLOAD_TOKEN_TYP,
    };
    const rates = await interleaveCalls(repeats, trialMs, {
      bare: () => jwtVerify(nextToken(), publicKey, rules),
      view: async () => view.requireLive((await verify(nextToken())).sub.slice('task:'.length)),
      store: async () => assertTaskActive(store, (await verify(nextToken())).sub),
      again: async () => assertTaskActive(store, (await verify(repeatedToken)).sub),
    });
    const row = { unit: 'tokens/s', better: 'higher', floor: rates.bare } as const;
    const floorIs = 'jose checking only the signature and the RFC 7519 claims';
    return [
      ['verify, the state by a view of 10,000 tasks', rates.view] as const,
      ['verify, the state by the estate (SQLite)', rates.store] as const,
      ['the same, of a token that came before', rates.again] as const,
    ].map(([what, ours]) => withRatioGoal({ ...row, floorIs, what, ours }, { atLeast: 0.7 }));
  },
};

async function assertTaskActive(store: Pick<EstateStore, 'getTask'>, sub: string): Promise<void> {
  const task = await store.getTask(sub.slice('task:'.length));
  if (task?.state !== 'created') throw new Error('the task is not active');
}

function sign(privateKey: KeyObject): Promise<string> {
  return new SignJWT({ colonnade: { kind: 'task', task: TASK, template: 'deploy', owner: 'ann' } })
    .setProtectedHeader({ alg: 'EdDSA', kid: 'k', typ: WORKLOAD_TOKEN_TYP })
    .setIssuer(ISSUER)
    .setSubject(`task:${TASK}`)
    .setAudience(WORKLOAD_AUDIENCE)
    .setIssuedAt()
    .setNotBefore('-5s')
    .setExpirationTime('15m')
    .setJti(randomUUID())
    .sign(privateKey);
}

/** Opens a task view like the one in crypto-kms, backed by a simulated bucket with a heartbeat. */
async function openTaskView() {
  const payload = encode(zTaskLivenessEntry, { v: 1, live: true, expires_at_ms: null });
  const tasks = Array.from({ length: TASKS }, (_, index) => (index === 0 ? TASK : `task-${index}`));
  const entries = tasks.map((id, index) => ({ subject: taskStateSubject(id), seq: index + 1, payload }));
  let seq = TASKS;
  const read = async (afterSeq: number) => {
    seq += 1;
    const heartbeat = {
      subject: TASK_BUCKET_HEARTBEAT_SUBJECT,
      seq,
      payload: encode(zTaskBucketHeartbeat, { v: 1, count: seq }),
    };
    return [...entries.slice(afterSeq), heartbeat];
  };
  const taskView = createLiveTaskCache({ read });
  const view = { ...taskView, ...startJob({ everyMs: 500, run: taskView.refresh }) };
  await waitFor('the view', () =>
    view.requireLive(TASK).then(
      () => true,
      () => false,
    ),
  );
  return view;
}

async function createTask(store: Awaited<ReturnType<typeof openSqliteStore>>): Promise<void> {
  const minions = [{ master: 'm1', id: 'web-1' }];
  const master = { id: 'm1', envs: [], tokenIds: [], onUnknownMinion: 'register' } as const;
  const minion = { master: 'm1', id: 'web-1', collections: [], registeredBy: 'bench' };
  await store.write({
    by: 'bench',
    atMs: Date.now(),
    events: [],
    mutations: [
      { kind: 'master.put', expect: 'absent', record: master },
      { kind: 'minion.put', expect: 'absent', record: minion },
      { kind: 'template.put', expect: 'absent', record: { id: 'deploy', name: 'deploy', schema: true } },
      {
        kind: 'task.create',
        record: { id: TASK, templateId: 'deploy', minions, collections: [], expiresAtMs: undefined },
      },
    ],
  });
}
