import { writeFile } from 'node:fs/promises';
import { getProgramPath } from '../../packages/service-kit/src/programs.ts';

export { getProgramPath };

/** Returns the CLI file for `node FILE`: the bundle under `npm test`, and the source otherwise. */
export const getCliPath = (): string => getProgramPath('colonnade');

/** Writes a script that runs the CLI when started with `node FILE …`. */
export async function writeCli(file: string): Promise<void> {
  await writeFile(file, `require(${JSON.stringify(getCliPath())});\n`);
}
