import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createFaultyHost } from '@colonnade/test-support/faulty-host';

/**
 * Returns the variables that make `colonnade start` run its services at a later date. It doesn't pass NODE_OPTIONS on,
 * so it is made to start them through a script that sets it.
 */
export async function prepareShiftedDate(dir: string, hoursAhead: number): Promise<NodeJS.ProcessEnv> {
  await using host = await createFaultyHost(dir, {});
  await host.setClockAhead(hoursAhead * 3_600_000);
  const variables = ['NODE_OPTIONS', 'FAULTY_CLOCK_FILE'].map((name) => `${name}='${host.env[name]}'`);
  const node = path.join(dir, 'shifted-node');
  await writeFile(node, `#!/bin/sh\nexport ${variables.join(' ')}\nexec '${process.execPath}' "$@"\n`, {
    mode: 0o755,
  });
  await writeFile(`${node}.cjs`, `process.execPath = ${JSON.stringify(node)};\n`);
  return { NODE_OPTIONS: `--require=${JSON.stringify(`${node}.cjs`)}` };
}
