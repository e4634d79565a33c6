import { mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { ignoreMissing } from '@colonnade/service-kit/ignore-missing';
import { replaceFile } from '@colonnade/service-kit/replace-file';

/**
 * The files in Rudder's `policy-generation-info` folder, which tell people and hooks what the latest generations did.
 */
export type InfoFilePaths = { nodeIds: string; minions: string; failure: string };

export function getInfoFilePaths(stateDir: string): InfoFilePaths {
  const folder = path.join(stateDir, 'policy-generation-info');
  return {
    nodeIds: path.join(folder, 'last-updated-nodeids'),
    minions: path.join(folder, 'last-updated-minions'),
    failure: path.join(folder, 'last-failure-message'),
  };
}

/** Replaces a file and keeps the previous version as `.old`. Skips fsync, because this runs in every generation. */
async function replaceKeepingOld(file: string, text: string): Promise<void> {
  const options = { mode: 0o644, draft: `${file}.new`, sync: false };
  await mkdir(path.dirname(file), { recursive: true, mode: 0o755 });
  const old = await readFile(file).catch(ignoreMissing);
  if (old !== undefined) await replaceFile(`${file}.old`, old, options);
  await replaceFile(file, text, options);
}

/** Returns a script that defines three bash arrays when sourced. Policy servers come first. */
export function formatNodeIdsScript(
  generation: string,
  servers: readonly string[],
  nodes: readonly string[],
): string {
  const formatArray = (name: string, ids: readonly string[]) =>
    `${name}=(${ids.map(shellQuote).join(' ')})\n`;
  return [
    `# Minions whose policies the generation of ${generation} updated\n`,
    formatArray('RUDDER_UPDATED_POLICY_SERVER_IDS', servers),
    formatArray('RUDDER_UPDATED_NODE_IDS', nodes),
    formatArray('RUDDER_NODE_IDS', [...servers, ...nodes]),
  ].join('');
}

export async function writeNodeIdsScript(files: InfoFilePaths, text: string): Promise<void> {
  await replaceKeepingOld(files.nodeIds, text);
}

/**
 * Writes one `master/minion` line per minion. No escaping is needed, because IDs cannot contain a newline or start with
 * `#`.
 */
export async function writeUpdatedMinions(
  files: InfoFilePaths,
  generation: string,
  minions: readonly string[],
): Promise<void> {
  const head = `# Minions whose policies the generation of ${generation} updated\n`;
  await replaceKeepingOld(files.minions, head + minions.map((minion) => `${minion}\n`).join(''));
}

export async function writeFailureMessage(
  files: InfoFilePaths,
  generation: string,
  message: string,
): Promise<void> {
  await replaceKeepingOld(files.failure, `# The generation of ${generation} failed\n${message}\n`);
}
