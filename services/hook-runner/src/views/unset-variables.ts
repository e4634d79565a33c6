import { open } from 'node:fs/promises';

const SCRIPT_BYTES = 64 * 1024;
const NAMED_MOST = 10;
/** The arrays that the file at `RUDDER_NODE_IDS_PATH` defines. */
const ARRAYS = ['RUDDER_NODE_IDS', 'RUDDER_UPDATED_NODE_IDS', 'RUDDER_UPDATED_POLICY_SERVER_IDS'];

/**
 * Returns a warning for each `RUDDER_…` variable that is used in a hook's first 64 KiB but is neither in `given` nor
 * set by the hook.
 */
export async function warnOfUnsetVariables(file: string, given: readonly string[]): Promise<string[]> {
  const script = (await readScript(file).catch(() => '')).replaceAll(/^[ \t]*#.*$/gmu, '');
  const used = new Set(script.match(/\bRUDDER_\w{1,64}/gu));
  const assigned = script.match(/\bRUDDER_\w{1,64}(?=:?=)/gu) ?? [];
  const known = new Set([...given, ...assigned, ...(used.has('RUDDER_NODE_IDS_PATH') ? ARRAYS : [])]);
  return [...used.difference(known)]
    .slice(0, NAMED_MOST)
    .map((name) =>
      ARRAYS.includes(name) && given.includes('RUDDER_NODE_IDS_PATH')
        ? `${name} is empty until the hook runs: . "$RUDDER_NODE_IDS_PATH"`
        : `${name} is not set for this event`,
    );
}

async function readScript(file: string): Promise<string> {
  await using handle = await open(file);
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(SCRIPT_BYTES), 0, SCRIPT_BYTES, 0);
  return buffer.toString('latin1', 0, bytesRead);
}
