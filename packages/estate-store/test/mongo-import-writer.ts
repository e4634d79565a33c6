import { openMongoStore } from '@colonnade/estate-store';

/** A process that stages and applies an import, but kills itself before the commit. */
const { options, rows } = JSON.parse(process.env.COLONNADE_TEST_IMPORT ?? '{}');
let isApplying = false;
const store = await openMongoStore({
  ...options,
  onCommand({ commandName }) {
    if (isApplying && commandName === 'commitTransaction') process.kill(process.pid, 'SIGKILL');
  },
});
const root = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
for (let start = 0; start < rows; start += 100) {
  await store.stageImport(
    'killed',
    Array.from({ length: 100 }, (_, n) => ({
      kind: 'pillar.create',
      record: { ...root, pid: `k${start + n}`, name: `k${start + n}`, value: 1n, isSecret: false },
    })),
  );
}
isApplying = true;
await store.applyImport('killed', { changes: rows, by: 'ada', atMs: 1, events: [] });
await store[Symbol.asyncDispose]();
