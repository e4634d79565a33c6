import path from 'node:path';
import { ensureVenv, readRequirements } from '../support/python.ts';

/** A Python with the libraries that Salt.Box uses: FastStream and `cryptography`. @returns its path */
export async function ensureSaltBoxPython(): Promise<string> {
  return ensureVenv('salt-box', await readRequirements(path.join(import.meta.dirname, 'requirements.txt')));
}
