import { createBusRoute } from '@colonnade/bus';
import { hooksRunVetoEvent } from '@colonnade/contracts';
import type { ApiWorld } from '@colonnade/test-support/pillar-api/harness';

/** Answers in place of hook-runner, and returns a list that gains the subject of each run of the deletion hooks. */
export async function serveFakeHooks({ bus }: ApiWorld): Promise<string[]> {
  const subjects: string[] = [];
  const run = createBusRoute(hooksRunVetoEvent, async ({ subject }) => {
    subjects.push(subject);
    return { status: 'ok' as const, results: [], not_run: [] };
  });
  await (await bus.connectAs('hook-runner')).serve(
    { name: 'hook-runner', version: '0.0.0', description: 'test' },
    [run],
  );
  return subjects;
}
