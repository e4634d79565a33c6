import { readFile } from 'node:fs/promises';
import path from 'node:path';

/** The sources of the services, and of the packages that run inside them. */
const SERVICE_CODE =
  /^(?:services\/[^/]+|packages\/(?:audit|audit-webhook|bus|estate-store|identity|keyring|service-kit))\/src\/.*(?<!\.test)\.ts$/;
const HANDWRITTEN_LOOP = /\bsetInterval\(|\bwhile \(![\w.?]*\.aborted\)/;

/** The service kit itself, and loops that are tuned for speed. */
const ALLOWED = [
  'packages/service-kit/src/jobs/',
  'packages/service-kit/src/run-service.ts',
  'packages/bus/src/consume.ts',
  'packages/bus/src/consume-window.ts',
  'packages/estate-store/src/mongo/write-queue.ts',
  'services/pillar-merger/src/bridge/read-loop.ts',
  'services/tls-rotator/src/kube/reflector.ts',
];

/** Finds loops and repeating timers in services that should be jobs instead. */
export async function checkLoops(root: string, files: readonly string[]): Promise<string[]> {
  const problems: string[] = [];
  for (const file of files) {
    if (!SERVICE_CODE.test(file) || ALLOWED.some((prefix) => file.startsWith(prefix))) continue;
    const lines = (await readFile(path.join(root, file), 'utf8')).split('\n');
    for (const [index, line] of lines.entries()) {
      if (HANDWRITTEN_LOOP.test(line))
        problems.push(`${file}:${index + 1}: make this a job in the service's jobs.ts`);
    }
  }
  return problems;
}
